"""Commands that manage items and orders."""
