"""How a group forms, and how its voters change."""
