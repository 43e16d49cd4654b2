"""The schemas of `/v1/cluster` and its history, which `cluster_document.py` assembles.

Class names, docstrings and descriptions are published in the OpenAPI document. The HTTP tests
validate every response against it.
"""

from typing import Annotated, Any, Literal

from msgspec import UNSET, Meta, Struct, UnsetType, field

from emporium.core.contracts.health.kinds import SEVERITIES, SEVERITY
from emporium.core.replication.election.causes import CAUSES
from emporium.roles.frontend.api.bodies.responses import Conclusion

Timestamp = Annotated[int, Meta(description="Unix time in ms")]
Object = dict[str, Any]

_HALTS = "`untrusted_journal`, `conflicting_history`, `unfinished_restore` or empty"


class FaultInForce(Struct):
    """An active fault. `from` is the other end of a cut or delay, or null for all processes."""

    kind: Literal["paused", "dead", "cut", "delay", "slow-disk"]
    peer: str | None = field(name="from")
    ms: Annotated[float | None, Meta(description="The latency that a delay or slow disk adds")]


class LogSummary(Struct):
    """A replica's log. `runs` lists its most recent epochs as [first index, epoch]."""

    last: int
    commit: int
    runs: list[list[int]]


class Takeover(Struct):
    """When and why a leader took over."""

    epoch: int
    previous: Annotated[int, Meta(description="The id of the former leader, or -1")]
    cause: Annotated[str, Meta(description=f"One of {', '.join(CAUSES)}; more may be added")]
    at: Timestamp


class Replica(Struct):
    """A replica or a cache. The optional fields appear after a replica's first heartbeat.
    A replica is `healthy` if it sent a heartbeat within the failure timeout, and a cache while it
    is connected."""

    role: str
    id: int
    address: str
    healthy: bool
    leading: bool
    last_heartbeat_ms: Annotated[float | None, Meta(description="The age of the last heartbeat")]
    faults: list[FaultInForce]
    serving: bool | UnsetType = UNSET
    leader: Annotated[int | None, Meta(description="The id of its leader")] | UnsetType = UNSET
    epoch: int | UnsetType = UNSET
    voter: bool | UnsetType = UNSET
    caught_up: bool | UnsetType = UNSET
    transferring: bool | UnsetType = UNSET
    shutting_down: bool | UnsetType = UNSET
    chosen: Annotated[bool, Meta(description="An operator made it the leader")] | UnsetType = UNSET
    reaches_majority: bool | UnsetType = UNSET
    commit_index: int | UnsetType = UNSET
    lag: int | UnsetType = UNSET
    log: LogSummary | UnsetType = UNSET
    incarnation: str | UnsetType = UNSET
    group: str | UnsetType = UNSET
    diverged: Annotated[bool, Meta(description="It differs from its group")] | UnsetType = UNSET
    ledger_mismatch: (
        Annotated[bool, Meta(description="Its orders contradict the catalog")] | UnsetType
    ) = UNSET
    disk_free_bytes: Annotated[int, Meta(description="Available on its volume")] | UnsetType = UNSET
    disk_size_bytes: int | UnsetType = UNSET
    clock_offset_seconds: (
        Annotated[float, Meta(description="Wall clock minus cluster time; 0 except on a leader")]
        | UnsetType
    ) = UNSET
    _overfull_items: (
        Annotated[int, Meta(description="Items with more `uncounted_units` than stock")] | UnsetType
    ) = field(default=UNSET, name="overfull_items")
    _archive_lag_seconds: (
        Annotated[float, Meta(description="On the catalog's leader, if the store has an archive")]
        | UnsetType
    ) = field(default=UNSET, name="archive_lag_seconds")
    _archive_lag_rows: int | UnsetType = field(default=UNSET, name="archive_lag_rows")
    _archive_problem: (
        Annotated[str, Meta(description="What is wrong with the archive, or empty")] | UnsetType
    ) = field(default=UNSET, name="archive_problem")
    _archive_verified_at: (
        Annotated[int | None, Meta(description="Unix time in ms; null if not verified yet")]
        | UnsetType
    ) = field(default=UNSET, name="archive_verified_at")
    _halted: Annotated[str, Meta(description=_HALTS)] | UnsetType = field(
        default=UNSET, name="halted"
    )
    _halted_reason: Annotated[str, Meta(description="Why it has halted")] | UnsetType = field(
        default=UNSET, name="halted_reason"
    )
    _starting: (
        Annotated[str, Meta(description="What it does before it sends heartbeats")] | UnsetType
    ) = field(default=UNSET, name="starting")
    _can_commit: Annotated[bool | None, Meta(description="Null unless it leads")] | UnsetType = (
        field(default=UNSET, name="can_commit")
    )
    _stalled: (
        Annotated[bool, Meta(description="It lacks entries or a leader, without progress")]
        | UnsetType
    ) = field(default=UNSET, name="stalled")
    _unlinked: (
        Annotated[bool, Meta(description="It leads, but is not linked to the other group")]
        | UnsetType
    ) = field(default=UNSET, name="unlinked")
    _group_voters: (
        Annotated[int, Meta(description="The number of voters in its log")] | UnsetType
    ) = field(default=UNSET, name="group_voters")
    _missing_orders: (
        Annotated[str, Meta(description="The replica or history with rows that it lacks, or empty")]
        | UnsetType
    ) = field(default=UNSET, name="missing_orders")
    _leader_change: Takeover | UnsetType = field(default=UNSET, name="leader_change")


class Frontend(Struct):
    """A frontend. Autoscaled frontends are listed only while they run."""

    id: int
    address: str
    healthy: bool
    self: Annotated[bool, Meta(description="Whether it served this response")]
    viewers: Annotated[int, Meta(description="The number of its open event streams")]
    faults: list[FaultInForce]


class Sales(Struct):
    """The store's throughput over the last 3 s, and its purchase latency over the last 10 s.
    `stopped_since` is the start of the current write downtime, or null."""

    purchases_per_second: float
    reads_per_second: float
    p50_ms: float | None
    p99_ms: float | None
    stopped_since: Timestamp | None


class CheckResults(Struct):
    """The results of the continuous checks. All fields are null before the first check. Each
    frontend checks the purchases that it acknowledged, so `lost` is the sum over all frontends, and
    `at` comes from the frontend that checked least recently. An old `at` means that the checks
    cannot run."""

    lost: Annotated[int | None, Meta(description="Acknowledged purchases without an order")]
    double: Annotated[int | None, Meta(description="Idempotency keys with two orders")]
    oversold: Annotated[int | None, Meta(description="Items whose sales exceed their stock")]
    replicas_equal: Conclusion
    at: Timestamp | None


class AvailableControls(Struct):
    """The fault actions that this store supports. `kubectl` is the command that deletes a pod,
    with {role} and {id} as placeholders."""

    by: Literal["supervisor", "replicas"]
    actions: list[str]
    token: Annotated[bool, Meta(description="Whether the operator token is required")]
    kubectl: str | None
    enabled: Annotated[bool, Meta(description="Whether fault, load and scenario routes exist")]


class Access(Struct):
    """The restrictions on callers without a token."""

    ordering_needs_token: Annotated[bool, Meta(description="Ordering requires the sell token")]
    orders_private: Annotated[bool, Meta(description="Reading an order requires a key or token")]


class LastingFault(Struct):
    """A problem of the store. Later releases may add kinds, so act on `severity`.
    A link is reported only while both of its ends are known to run, so a process that has lost all
    its links appears as unhealthy instead."""

    kind: Annotated[str, Meta(extra_json_schema={"enum": list(SEVERITY)})]
    processes: Annotated[list[str], Meta(description="A link's ends, processes, or a group")]
    ms: Annotated[int | None, Meta(description="The round-trip or sync time, or null")]
    text: Annotated[str, Meta(description="A description for people, which may change")]
    severity: Annotated[str, Meta(extra_json_schema={"enum": list(SEVERITIES)})] | UnsetType = UNSET
    remedy: Annotated[str, Meta(description="What an operator should do")] | UnsetType = UNSET


class ClusterHealth(Struct):
    """Whether orders can succeed through this frontend. A store that sells despite `problems` is
    degraded. If this frontend reaches a leader only `via` a follower, that leader may appear as
    unhealthy. If the order group's orders contradict the catalog's ledger, the only problem
    reported is `cannot_sell`."""

    selling: bool
    reason: Annotated[str, Meta(description="Why no order can succeed; empty while selling")]
    problems: list[LastingFault]
    via: Annotated[
        Object, Meta(description="By role, the follower's id that relays to the leader, or null")
    ]


class Cluster(Struct):
    """The state of the cluster as one frontend sees it."""

    store: Annotated[
        str | None,
        Meta(description="The store's id, or null until it is known. A restore changes it"),
    ]
    replicas: list[Replica]
    frontends: list[Frontend]
    leaders: Annotated[Object, Meta(description="The leader's id and epoch by role, or null")]
    health: ClusterHealth
    nominated: Annotated[Object, Meta(description="The nominated id by role, in mode `leader`")]
    modes: Annotated[Object, Meta(description="The election mode by role")]
    feature_level: Annotated[int | None, Meta(description="Null if the catalog is unreachable")]
    edition: str
    sides: Annotated[list[str], Meta(description="The allowed values of a purchase's `side`")]
    currency: Annotated[str, Meta(description="The currency symbol, which may be empty")]
    request_timeout_ms: Annotated[int, Meta(description="Includes simulated storage latency")]
    sales: Sales
    checks: CheckResults
    load: Annotated[Object | None, Meta(description="The load generator's `clients`, or null")]
    controls: AvailableControls
    access: Access
    seen_by: Annotated[Object, Meta(description="This frontend's id and cache mode")]
    at: Annotated[str, Meta(description="This frontend's wall clock time")]
    price_decimals: Annotated[
        int, Meta(description="A price of 1250 means 12.50 with 2 decimal places, and 1250 with 0")
    ] = 2


class Change(Struct):
    """A cluster event. `id` is -1 if it concerns a whole role, or if there is no leader. `what` is
    `leader`, `silent`, `healthy`, `voter`, `learner`, `caught_up`, `behind`, `transferring`,
    `shutting_down`, `chosen`, `nominated`, `route`, `upgrade`, `outage`, `recovery` or a fault
    action. `route` means that the leader is unchanged, but the frontend named in `detail` now sends
    the leader's requests to replica `id`. `upgrade` means that the replica's deployment revision
    (`EMPORIUM_REVISION`) has changed. `outage` and `recovery` have the role `store`, and enclose a
    period in which it could not sell."""

    number: int
    at: Timestamp
    what: str
    role: str
    id: int
    epoch: int
    detail: str | None


class Second(Struct):
    """The requests of one second. `unknown` counts purchases with an unknown outcome."""

    at: Timestamp
    purchases: int
    refused: int
    unknown: int
    reads: int
    p50_ms: float | None
    p99_ms: float | None


class Downtime(Struct):
    """A period of write downtime: the store could not sell for 450 ms or more, or purchases were
    waiting and none was accepted or rejected. The shortest wait that counts is three typical
    purchase latencies, but at least 200 ms and at most 1 s."""

    start: Timestamp = field(name="from")
    to: Timestamp


class History(Struct):
    """The last ten minutes. The first `changes` describe the state at `from`.
    The longest-running frontend keeps the history, and the others copy it."""

    start: Timestamp = field(name="from")
    to: Timestamp
    changes: list[Change]
    seconds: list[Second]
    gaps: list[Downtime]
