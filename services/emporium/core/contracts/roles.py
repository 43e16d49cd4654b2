"""The roles of a store."""

ROLES = ("frontend", "cache", "catalog", "order")
GROUPS = ("catalog", "order")
"""The roles that are replicated, each as one group."""
MIN_REPLICAS = 3
"""The smallest group that survives the loss of a replica."""
