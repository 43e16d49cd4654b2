"""The roles of a store."""

ROLES = ("frontend", "cache", "catalog", "order")
GROUPS = ("catalog", "order")
"""The roles that are replicated, each as one group."""
