"""Leader election, its policy in each mode, and leadership transfer."""
