"""Defines the plan of `group force-new`, which is first reported and then executed."""

from dataclasses import dataclass, field

from emporium.admin.inspect.replay import ReplayedState, ReplicaLog
from emporium.admin.recovery.recovered_state import Additions
from emporium.admin.recovery.survivors import defect
from emporium.admin.recovery.unmerged import Unmerged
from emporium.local.folder import StoreFolder


@dataclass(frozen=True)
class ForceNewPlan:
    """Describes how the group of `role` would be replaced. `chosen` is the journal from which the
    new group starts."""

    folder: StoreFolder
    role: str
    logs: tuple[ReplicaLog, ...]  # the journals of all the group's replicas, in id order
    chosen: ReplicaLog
    state: ReplayedState  # the state of `chosen`, plus the rows recovered from other disks
    other: ReplayedState | None  # the other group's state; None if it has lost its majority
    additions: Additions = field(default_factory=Additions)
    other_is_empty: bool = False  # the other group has no journal left
    electable: bool = False  # the group has a majority, but its ledger lacks orders
    # `chosen` has no journal, only the initial state written by an earlier restore or `force-new`.
    placed: bool = False
    conflict: str = ""  # how the disks contradict each other, even if both groups have a majority
    with_orders: bool = False  # the order group is replaced along with the catalog
    unmerged: tuple[Unmerged, ...] = ()
    # Journals that cannot vote but may show what was committed, such as quarantined journals.
    # Unreadable ones are included.
    evidence: tuple[ReplicaLog, ...] = ()
    # Replicas whose disks were rolled back, so that their data belongs to an earlier group that an
    # operator has since replaced.
    outdated: tuple[str, ...] = ()

    @property
    def missing(self) -> list[str]:
        """The replicas without a usable journal, each with the reason."""
        return [f"{log.name}: {defect(log)}" for log in self.logs if defect(log)]

    @property
    def contradicts(self) -> bool:
        """Whether the order group has ledger rows that the catalog lacks."""
        if self.other is None:
            return False
        both = (self.state, self.other)
        catalog, order = both if self.role == "catalog" else both[::-1]
        return not catalog.has_sales(order.sales.length, order.sales.chain)
