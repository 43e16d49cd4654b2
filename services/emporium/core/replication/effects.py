"""The input events and output effects of a step of the consensus core.

A step receives a batch of events, the monotonic time and the wall clock, and returns `Effects`. The
driver must apply the effects in the order that the fields of `Effects` document.

The classes that most steps create are structs, which are created several times faster than
dataclasses.
"""

import dataclasses
import math
from dataclasses import dataclass
from typing import Any

from msgspec import Struct, field

from emporium.core.replication.heartbeats.vital_signs import Vitals
from emporium.core.replication.messages import Entry, Envelope, Heartbeat, Snapshot
from emporium.core.replication.snapshots.proofs import RowProof
from emporium.core.replication.snapshots.rows import INDEXED, Row
from emporium.core.replication.wire import NEWEST_MESSAGE_VERSION

# --- stable storage ---


@dataclass(frozen=True, slots=True)
class VotedFor:
    """The persisted vote, at most one per epoch (PROTOCOL 1.3). It is (0, -1) initially."""

    epoch: int = 0
    candidate: int = -1


@dataclass(frozen=True, slots=True)
class Durable:
    """The contents of the journal at startup. A new journal has no entries, and no `bootstrap`."""

    incarnation: str
    voted_for: VotedFor = VotedFor()
    bootstrap: Entry | None = None
    snapshot: Snapshot | None = None
    entries: tuple[Entry, ...] = ()  # all retained entries, in order; some may precede the snapshot
    fence: int = 1  # the feature level of the journal's format
    committed: tuple[int, str] | None = None  # the last `Effects.committed`, or an earlier one
    proofs: tuple[RowProof, ...] = ()  # evidence of committed rows: the last `Effects.proofs`


class Persist(Struct):
    """One transaction on stable storage, which is written in this order.

    1. The vote and the bootstrap entry.
    2. Truncation, which deletes every entry ≥ `truncate_from`.
    3. Keys for the row index. Their rows may follow in a much later transaction.
    4. Rows, each of which replaces any row with the same number.
    5. The snapshot with its new sections, which replaces the previous snapshot.
    6. Compaction, which deletes every entry ≤ `compact_to`.
    7. New log entries.
    """

    voted_for: VotedFor | None = None
    bootstrap: Entry | None = None
    truncate_from: int | None = None
    keys: list[tuple[int, int]] = field(default_factory=list)  # (hash of the key, row's number)
    rows: list[Row] = field(default_factory=list)
    snapshot: Snapshot | None = None  # its text (`head`) excludes the sections
    sections: dict[str, str] = field(default_factory=dict)  # new snapshot sections, by name
    compact_to: int | None = None
    entries: list[Entry] = field(default_factory=list)
    fence: int | None = None  # raise the journal's format to this feature level
    # For rows whose index keys are written separately: how many secondary keys, such as a customer
    # id, each row has, by row number. The count is stored with the row's checksum.
    secondary_counts: dict[int, int] = field(default_factory=dict)

    @property
    def fetched(self) -> bool:
        """Whether the transaction has only index keys and rows whose keys were written separately.

        Such a transaction needs no sync. No snapshot depends on these rows yet, so after a crash
        they can be fetched again, or recreated from the log.
        """
        return (
            not self.entries
            and bool(self.keys or self.rows)
            and {row.key for row in self.rows} <= {INDEXED}
            and self
            == Persist(keys=self.keys, rows=self.rows, secondary_counts=self.secondary_counts)
        )


# --- events: what goes into a step ---


@dataclass(slots=True)
class Received:
    """A message from another replica of the group. `arrived` is its arrival time in ms, which is
    set only if the message was deferred to a later step."""

    envelope: Envelope
    arrived: float = dataclasses.field(default=math.inf, compare=False)


class Propose(Struct, frozen=True):
    """The service proposes `command` (JSON text). An `Answer` with its correlation id follows.
    `keys` are the cache keys that it will invalidate, if the service already knows them."""

    correlation_id: object
    command: str
    keys: tuple[str, ...] = ()


class Read(Struct, frozen=True):
    """The service wants to read at `level` (local, primary or linearizable). An `Answer` with its
    correlation id follows when it may look at the state."""

    correlation_id: object
    level: str


@dataclass(slots=True)
class Persisted:
    """The last `Persist` is on stable storage. `took_ms` is None if no sync was timed."""

    took_ms: float | None = dataclasses.field(default=None, compare=False)


class Connected(Struct, frozen=True):
    """The connection to a peer was re-established. Earlier messages to it may have been lost."""

    replica: int


class Lost(Struct, frozen=True):
    """The connection to a peer ended. Only a probe can show that it is dead (PROTOCOL 2.3)."""

    replica: int


class Probed(Struct, frozen=True):
    """The result of a new connection attempt. `refused` means that the peer's process is dead."""

    replica: int
    refused: bool


class FromLeaseHolder(Struct, frozen=True):
    """A message from a cache or frontend that holds or requests a lease to serve cached items:
    `Renew`, `Invalidated` or `ReturnLease`."""

    message: object


class ShutDown(Struct, frozen=True):
    """The process received SIGTERM. A leader transfers to any eligible replica (PROTOCOL 2.4)."""


class Nominated(Struct, frozen=True):
    """A frontend that has observed `epoch` proposes `replica` as the next leader. This is a hint:
    the group's mode decides whether to use it."""

    replica: int
    epoch: int


class Request(Struct, frozen=True):
    """A request to the role's service, from an internal connection, another role or an HTTP route.
    `deadline` is on the receiver's clock, in ms."""

    correlation_id: object
    payload: Any
    deadline: float


class LevelRequest(Struct, frozen=True):
    """A request to raise the feature level (`RaiseLevel`). `supported` maps the name of each
    connected process to the highest level that it supports. `absent` names the processes outside
    the group that should be connected, but are not."""

    correlation_id: object
    level: int
    dry_run: bool
    supported: dict[str, int]
    absent: tuple[str, ...] = ()


class CallReply(Struct, frozen=True):
    """The response to a `Call`. `payload` is None after a lost connection or a timeout."""

    correlation_id: object
    payload: object


class Pushed(Struct, frozen=True):
    """One-way messages from replica `replica` of another group."""

    role: str
    replica: int
    messages: tuple[Any, ...]


class Seen(Struct, frozen=True):
    """A heartbeat of a replica of another group, which speaks this message `version`."""

    heartbeat: Heartbeat
    version: int = NEWEST_MESSAGE_VERSION


class Reported(Struct, frozen=True):
    """A replica's or frontend's report on its links and disk, which arrived at `received` (ms)."""

    vitals: Vitals
    received: float


# --- results that the core returns to the service ---

DONE, READY, NOT_LEADER, UNKNOWN, OVERLOADED, UNAVAILABLE, TOO_LARGE = (
    "done",
    "ready",
    "not_leader",
    "unknown",
    "overloaded",
    "unavailable",
    "too_large",
)


class Answer(Struct, frozen=True):
    """The result of a `Propose` or `Read`.

    A proposal gets DONE with the state machine's result in `fact`, or UNKNOWN if it may still be
    committed. NOT_LEADER, OVERLOADED and TOO_LARGE mean that it was certainly not appended. A read
    gets READY (the service may read the state now), NOT_LEADER, OVERLOADED or UNAVAILABLE.

    `index` is the applied index of the result. The reply waits until that index is visible, which
    means that no cache can still serve older data.
    """

    correlation_id: object
    status: str
    index: int = 0
    fact: object = None


# --- effects: what comes out of a step ---


class Call(Struct, frozen=True):
    """A request of the service to replica `replica` of `role`; answered by a `CallReply`."""

    role: str
    replica: int
    correlation_id: object
    payload: object
    deadline: float


class Reply(Struct, frozen=True):
    """The response to a `Request`. `timings` has the time spent in each downstream tier, in ms."""

    correlation_id: object
    payload: object
    timings: tuple[tuple[str, float], ...] = ()


@dataclass(frozen=True, slots=True)
class Event:
    """An event to write to the process log and to count in the metrics. `name` is from a small,
    documented set."""

    name: str
    detail: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class EntriesMissed(Event):
    """While this replica was away, it missed the entries `first` to `last` of `leader`."""

    leader: int
    first: int
    last: int


class Effects(Struct):
    """The output of a step. The driver applies the fields in the numbered order."""

    # 1. Only `Append` messages, which may be sent before the local write is synced (PROTOCOL 1.3).
    send_early: list[tuple[int, object]] = field(default_factory=list)
    # 2. (lease holder, message) pairs. No such message depends on this step's transaction.
    to_holders: list[tuple[str, object]] = field(default_factory=list)
    persist: Persist | None = None  # 3. write to stable storage, then step with `Persisted`
    send: list[tuple[int, object]] = field(default_factory=list)  # 4. to replicas of the group
    probe: list[int] = field(default_factory=list)  # 5. peers to probe with a new connection
    heartbeat: Heartbeat | None = None  # 6. to every peer and every stream
    calls: list[Call] = field(default_factory=list)  # 7. to another group
    # 7. One-way messages to another group, by role and id. They may be lost.
    pushes: dict[tuple[str, int], list[object]] = field(default_factory=dict)
    replies: list[Reply] = field(default_factory=list)  # 8. to requests
    activity: list[object] = field(default_factory=list)  # 9. records for the activity log
    events: list[Event] = field(default_factory=list)  # 10. for the process log and the metrics
    vitals: Vitals | None = None  # before 3, so that a slow disk does not delay sending them
    # After 4: the index and chain hash of the last committed entry, for the durability marker.
    # They need no sync.
    committed: tuple[int, str] | None = None
    proofs: tuple[RowProof, ...] | None = None  # with 3: replace the stored row proofs with these
