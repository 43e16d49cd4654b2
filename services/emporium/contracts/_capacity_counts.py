"""The capacities in an audit."""

from __future__ import annotations

from typing import ClassVar

from emporium.contracts._attributes import OCCUPANCY_LEVEL
from emporium.contracts.audit_requests import ItemCountsPage


class CapacityCountsPage(ItemCountsPage, frozen=True):
    """A page with the capacity and the occupied units of each item that has a capacity."""

    min_level: ClassVar[int] = OCCUPANCY_LEVEL
    capacities: dict[str, tuple[int, int]]
