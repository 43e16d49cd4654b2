"""The cache role, which serves item reads under a lease."""
