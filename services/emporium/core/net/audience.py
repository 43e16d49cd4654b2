"""Decides which processes outside a replica's group get its heartbeats."""

from emporium.core.replication.messages import Heartbeat


def needs_heartbeat(role: str, heartbeat: Heartbeat) -> bool:
    """Whether a process of `role` gets this heartbeat from outside its own group. Caches and order
    replicas follow only the catalog's leader, and recognize its successor by the higher epoch."""
    if role in ("cache", "order"):
        return heartbeat.leading and heartbeat.role == "catalog"
    return role != heartbeat.role
