"""The roles of a store."""

from __future__ import annotations

ROLES = ("frontend", "cache", "catalog", "order")
GROUPS = ("catalog", "order")
"""The roles that are replicated, each as one group."""
