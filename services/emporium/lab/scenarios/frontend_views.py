"""Reads the cluster as one frontend sees it."""

from collections.abc import Mapping
from typing import Any

from emporium.lab.workload.store import Store


def view_of(frontend: str) -> Mapping[str, Any]:
    """The `/v1/cluster` document of the frontend at this URL. Raises StoreError."""
    with Store([frontend]) as store:
        return store.get("/v1/cluster")


def reaches(view: Mapping[str, Any], role: str, replica: int) -> bool:
    """Whether the frontend has a working link of its own to a replica."""
    return any(
        (row["role"], row["id"]) == (role, replica) and row["healthy"] for row in view["replicas"]
    )
