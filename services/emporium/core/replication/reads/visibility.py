"""The interface between the consensus core and the lease manager (PROTOCOL 4.3).

Processes outside the group cache its state. The manager invalidates their cache entries, and raises
`ReplicaState.visible_index` once no cache can contradict the state. The core tells the manager when
a leadership begins and ends, which entries were applied, and when to try to raise that index.
"""

from collections.abc import Callable
from typing import Protocol

from emporium.core.replication.messages import TimeoutNow
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.reads.rounds import Rounds
from emporium.core.replication.state import ReplicaState


class Visibility(Protocol):
    """Decides up to which log index the state may be revealed to clients."""

    def begin(self, request: TimeoutNow | None) -> None:
        """Start managing leases, because this replica has become the leader. `request` is the
        previous leader's transfer request, if any."""

    def end(self) -> None:
        """Forget all lease sessions, because this replica no longer leads."""

    def proposed(self, index: int, keys: tuple[str, ...]) -> None:
        """Handle a newly appended entry. `keys` has every cache key that it may invalidate.

        The command may still be rejected when it is applied, or never be committed. Index 0 means
        that nothing was appended.
        """

    def applied(self, index: int, keys: tuple[str, ...]) -> None:
        """Handle an applied entry that invalidates `keys`."""

    def on_message(self, message: object) -> None:
        """Handle a message from a lease holder."""

    def advance(self) -> None:
        """Raise the visible index as far as possible."""

    def table(self) -> tuple[tuple[str, float], ...]:
        """Each holder's remaining lease in ms, for a leadership transfer."""

    def wake_at(self) -> float:
        """When `advance` is next due."""


MakeVisibility = Callable[[ReplicaState, Outbox, Rounds], Visibility]
"""Creates a replica's lease manager. The manager sends its messages through the `Outbox`. Before it
grants a lease, it uses `Rounds` to have a majority confirm that this replica still leads."""
