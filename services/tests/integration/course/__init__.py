"""The course designs, and the commands that start them."""
