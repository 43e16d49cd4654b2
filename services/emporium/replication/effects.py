"""What goes into a step and what comes out of it.

A step takes a batch of events, the time and the wall clock, and gives `Effects`. The order of the
fields of `Effects` is the order in which the driver must apply them.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from typing import Any

from emporium.replication._proofs import RowProof
from emporium.replication.messages import Entry, Envelope, Heartbeat, Snapshot
from emporium.replication.rows import INDEXED, Row
from emporium.replication.vital_signs import Vitals

# --- stable storage ---


@dataclass(frozen=True, slots=True)
class VotedFor:
    """The persisted vote: one candidate in each epoch (PROTOCOL 1.3). (0, -1) before the first."""

    epoch: int = 0
    candidate: int = -1


@dataclass(frozen=True, slots=True)
class Durable:
    """What the journal holds at the start. A fresh journal: no bootstrap entry, no entry."""

    incarnation: str
    voted_for: VotedFor = VotedFor()
    bootstrap: Entry | None = None
    snapshot: Snapshot | None = None
    entries: tuple[Entry, ...] = ()  # those after the snapshot that are kept, in order
    fence: int = 1  # the feature level of the journal's format
    committed: tuple[int, str] | None = None  # the last `Effects.committed`, or an earlier one
    proofs: tuple[RowProof, ...] = ()  # the last `Effects.proofs`


@dataclass(slots=True)
class Persist:
    """One transaction on stable storage, done in this order: vote, bootstrap entry, truncation
    (delete every entry ≥ truncate_from), keys (for the index of the rows, long before these), rows
    (each replaces the one of its number), snapshot with the new ones of its sections (replaces the
    older one), compaction (delete every entry ≤ compact_to), entries."""

    voted_for: VotedFor | None = None
    bootstrap: Entry | None = None
    truncate_from: int | None = None
    keys: list[tuple[int, int]] = field(default_factory=list)  # (hash of the key, row's number)
    rows: list[Row] = field(default_factory=list)
    snapshot: Snapshot | None = None  # its head is without the sections
    sections: dict[str, str] = field(default_factory=dict)  # by name: those that the disk lacks
    compact_to: int | None = None
    entries: list[Entry] = field(default_factory=list)
    fence: int | None = None  # raise the journal's format to this feature level
    secondary_counts: dict[int, int] = field(default_factory=dict)  # of INDEXED rows, by number

    @property
    def fetched(self) -> bool:
        """Whether it has only keys and indexed rows, which no snapshot counts yet. They need no
        sync, because they can be fetched or applied again."""
        return (
            not self.entries
            and bool(self.keys or self.rows)
            and {row.key for row in self.rows} <= {INDEXED}
            and self
            == Persist(keys=self.keys, rows=self.rows, secondary_counts=self.secondary_counts)
        )


# --- events: what goes into a step ---


@dataclass(frozen=True, slots=True)
class Received:
    """A message from another replica of the group. `arrived` (ms) is set if it had to wait for a
    later step."""

    envelope: Envelope
    arrived: float = field(default=math.inf, compare=False)


@dataclass(frozen=True, slots=True)
class Propose:
    """The service proposes `command` (JSON text). An `Answer` with its correlation id follows.
    `keys`: the copies that it will make old, where the service knows them already."""

    correlation_id: object
    command: str
    keys: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Read:
    """The service wants to read at `level` (local, primary or linearizable). An `Answer` with its
    correlation id follows when it may look at the state."""

    correlation_id: object
    level: str


@dataclass(frozen=True, slots=True)
class Persisted:
    """The last `Persist` is on stable storage. `took_ms` is None if no sync was timed."""

    took_ms: float | None = field(default=None, compare=False)


@dataclass(frozen=True, slots=True)
class Connected:
    """There is a connection to a peer again: what was sent to it before may be lost."""

    replica: int


@dataclass(frozen=True, slots=True)
class Lost:
    """The connection to a peer was reset or ended: a reason to probe, no proof (PROTOCOL 2.3)."""

    replica: int


@dataclass(frozen=True, slots=True)
class Probed:
    """The result of a fresh connect: refused means that the process is dead."""

    replica: int
    refused: bool


@dataclass(frozen=True, slots=True)
class FromLeaseHolder:
    """A holder's message: `Renew`, `Invalidated` or `ReturnLease`."""

    message: object


@dataclass(frozen=True, slots=True)
class ShutDown:
    """SIGTERM: give the leadership to any replica that can take it (PROTOCOL 2.4)."""


@dataclass(frozen=True, slots=True)
class Nominated:
    """A frontend that has observed `epoch` proposes `replica` as the next leader. This is a hint:
    the mode of the group decides what it is worth."""

    replica: int
    epoch: int


@dataclass(frozen=True, slots=True)
class Request:
    """A request to the role's service: over a stream, from another role or from HTTP.
    `deadline` is on the receiver's clock, in ms."""

    correlation_id: object
    payload: Any
    deadline: float


@dataclass(frozen=True, slots=True)
class LevelRequest:
    """A `RaiseLevel` request. `supported` maps each connected process to its newest level."""

    correlation_id: object
    level: int
    dry_run: bool
    supported: dict[str, int]


@dataclass(frozen=True, slots=True)
class CallReply:
    """The answer to a `Call` of the service. `payload` is None when the call can't be answered any
    more (the connection was lost, the time is over)."""

    correlation_id: object
    payload: object


@dataclass(frozen=True, slots=True)
class Pushed:
    """Messages that replica `replica` of another group has sent without waiting for an answer."""

    role: str
    replica: int
    messages: tuple[Any, ...]


@dataclass(frozen=True, slots=True)
class Seen:
    """A heartbeat of a replica of another group."""

    heartbeat: Heartbeat


@dataclass(frozen=True, slots=True)
class Reported:
    """The vitals of a replica or frontend, which arrived at `received` (ms)."""

    vitals: Vitals
    received: float


# --- answers of the core to the service ---

DONE, READY, NOT_LEADER, UNKNOWN, OVERLOADED, UNAVAILABLE, TOO_LARGE = (
    "done",
    "ready",
    "not_leader",
    "unknown",
    "overloaded",
    "unavailable",
    "too_large",
)


@dataclass(frozen=True, slots=True)
class Answer:
    """To a proposal: DONE with the fact, NOT_LEADER (surely not appended), OVERLOADED or
    TOO_LARGE (neither) or UNKNOWN. To a read: READY (look at the state now), NOT_LEADER,
    UNAVAILABLE.
    `index` is the applied index to which it belongs: a reply leaves when that is visible."""

    correlation_id: object
    status: str
    index: int = 0
    fact: object = None


# --- effects: what comes out of a step ---


@dataclass(frozen=True, slots=True)
class Call:
    """A request of the service to replica `replica` of `role`; answered by a `CallReply`."""

    role: str
    replica: int
    correlation_id: object
    payload: object
    deadline: float


@dataclass(frozen=True, slots=True)
class Reply:
    """The answer to a `Request`. `timings` has the ms that each tier behind this one took."""

    correlation_id: object
    payload: object
    timings: tuple[tuple[str, float], ...] = ()


@dataclass(frozen=True, slots=True)
class Event:
    """A line for the log and a count for the metrics. `name` is one of a documented few."""

    name: str
    detail: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class EntriesMissed(Event):
    """While this replica was away, it missed the entries `first` to `last` of `leader`."""

    leader: int
    first: int
    last: int


@dataclass(slots=True)
class Effects:
    """Apply in the order of the fields."""

    send_early: list[tuple[int, object]] = field(default_factory=list)  # 1. Append only: may leave
    #                                          while this replica still syncs (PROTOCOL 1.3)
    to_holders: list[tuple[str, object]] = field(default_factory=list)  # 2. (holder, message):
    #                                          none depends on this step's transaction
    persist: Persist | None = None  #            3. on stable storage; then step(Persisted())
    send: list[tuple[int, object]] = field(default_factory=list)  # 4. to replicas of the group
    probe: list[int] = field(default_factory=list)  # 5. fresh connects to make
    heartbeat: Heartbeat | None = None  #        6. to every peer and every stream
    activity: list[object] = field(default_factory=list)  # 7. facts for the activity log
    calls: list[Call] = field(default_factory=list)  # 8. to another group
    pushes: dict[tuple[str, int], list[object]] = field(default_factory=dict)  # 8. the same,
    #                                          without an answer, by role and id; they may be lost
    replies: list[Reply] = field(default_factory=list)  # 9. to requests
    events: list[Event] = field(default_factory=list)  # 10. for the log and the metrics
    vitals: Vitals | None = None  # out of order: before 3, so that a slow disk does not delay them
    committed: tuple[int, str] | None = None  # after 4: the index and chain hash of the last
    #                                          applied entry, for the durability marker; no sync
    proofs: tuple[RowProof, ...] | None = None  # with 3: they replace the stored proofs
