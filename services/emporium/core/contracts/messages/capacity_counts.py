"""The audit response that includes the items' capacities."""

from typing import ClassVar

from emporium.core.contracts.messages.audit_requests import ItemCountsPage
from emporium.core.contracts.rules.attributes import OCCUPANCY_LEVEL


class CapacityCountsPage(ItemCountsPage, frozen=True):
    """A page with the capacity and the occupied units of each item that has a capacity."""

    min_level: ClassVar[int] = OCCUPANCY_LEVEL
    capacities: dict[str, tuple[int, int]]
