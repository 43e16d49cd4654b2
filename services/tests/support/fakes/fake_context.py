"""A port in the hands of a test: what the service says lies in lists, what it sees is set by hand.

`Replica` goes one step further: a group of one, whose log is a list. The test decides when
proposals commit, when reads are confirmed and when a leadership ends.
"""

from dataclasses import dataclass, field
from typing import Any, Protocol

from emporium.core.node.node import GroupMember, Service, Timed
from emporium.core.replication.effects import (
    DONE,
    READY,
    UNKNOWN,
    Answer,
    Call,
    CallReply,
    Pushed,
    Request,
    Seen,
)
from emporium.core.replication.messages import Heartbeat
from emporium.core.replication.snapshots.proofs import HasProofs, Proofs
from emporium.core.replication.state_machine import Outcome
from emporium.core.replication.wire import NEWEST_MESSAGE_VERSION
from emporium.editions.activity import line_of


class Machine(Protocol):
    """The part of a state machine that a log needs."""

    stamp: int

    def apply(self, index: int, command: str) -> Outcome:
        """Apply one command."""


@dataclass(frozen=True, slots=True)
class Said:
    """A reply of the service."""

    correlation_id: object
    payload: Any
    index: int
    timings: tuple[tuple[str, float], ...]


@dataclass(frozen=True, slots=True)
class Sent:
    """A message to a replica of another group."""

    role: str
    replica: int
    message: Any
    index: int


@dataclass(slots=True)
class FakeContext(Timed, GroupMember, HasProofs):
    """`replication.node.Port` as plain fields and lists."""

    now: float = 1_000.0
    clock: int = 1_700_000_000_000
    replica: int = 0
    group: str = "group"
    epoch: int = 1
    leading: bool = True
    leader: int = 0
    applied: int = 2
    visible_index: int = 1_000_000
    stopwatch: Any = float
    wall_ahead_ms: int = 0  # of `clock`
    proofs: Proofs = field(default_factory=Proofs)
    proposed: list[tuple[object, str]] = field(default_factory=list)
    early_keys: list[tuple[str, ...]] = field(default_factory=list)  # of each proposal
    reads: list[tuple[object, str]] = field(default_factory=list)
    said: list[Said] = field(default_factory=list)
    calls: list[Call] = field(default_factory=list)
    pushes: list[Sent] = field(default_factory=list)
    activity: list[str] = field(default_factory=list)
    events: list[str] = field(default_factory=list)

    def propose(self, correlation_id: object, command: str, keys: tuple[str, ...] = ()) -> None:
        """Keep the proposal."""
        self.early_keys.append(keys)
        self.proposed.append((correlation_id, command))

    def read(self, correlation_id: object, level: str) -> None:
        """Keep the read."""
        self.reads.append((correlation_id, level))

    def reply(
        self,
        correlation_id: object,
        payload: object,
        index: int = 0,
        timings: tuple[tuple[str, float], ...] = (),
    ) -> None:
        """Keep the reply."""
        self.said.append(Said(correlation_id, payload, index, timings))

    def call(
        self, role: str, replica: int, correlation_id: object, payload: object, deadline: float
    ) -> None:
        """Keep the call."""
        self.calls.append(Call(role, replica, correlation_id, payload, deadline))

    def push(self, role: str, replica: int, message: object, index: int = 0) -> None:
        """Keep the message."""
        self.pushes.append(Sent(role, replica, message, index))

    def log_activity(self, fact: object) -> None:
        """Keep the bookstore's line."""
        self.activity.append(line_of(fact))

    def report(self, name: str, detail: str = "") -> None:
        """Keep the note."""
        assert name != "request_failed" or getattr(self, "expects_bugs", False), detail
        self.events.append(f"{name} {detail}")

    def take_said(self) -> list[Said]:
        """The replies since the last look."""
        said, self.said = self.said, []
        return said

    def take_pushes(self) -> list[Sent]:
        """The messages to other groups since the last look."""
        pushes, self.pushes = self.pushes, []
        return pushes

    def step_down(self, why: str) -> None:
        """Ignored: a test sets `leading` itself."""

    def wall_clocks(self, **_) -> tuple[int, dict[int, int]]:
        """Those of a sole voter."""
        wall = self.clock + self.wall_ahead_ms
        return wall, {self.replica: wall}

    def take_calls(self) -> list[Call]:
        """The calls since the last look."""
        calls, self.calls = self.calls, []
        return calls


class Replica:
    """A group of one: port, service, state machine, and a log that the test commits."""

    catalog_version = NEWEST_MESSAGE_VERSION

    def __init__(
        self, machine: Machine, service: Service, context: FakeContext | None = None
    ) -> None:
        self.context = context or FakeContext()
        self.machine = machine
        self.service = service
        self.log: list[str] = []

    def ask(
        self, payload: object, correlation_id: object = "t", within_ms: float = 5_000.0
    ) -> None:
        """A request comes in, and a tick follows."""
        self.service.request(
            self.context, Request(correlation_id, payload, self.context.now + within_ms)
        )
        self.service.tick(self.context)

    def commit(self) -> None:
        """Commit and apply every proposal, then tick; again until nothing is proposed."""
        while self.context.proposed:
            proposed, self.context.proposed = self.context.proposed, []
            for correlation_id, command in proposed:
                self.log.append(command)
                self.context.applied += 1
                outcome = self.machine.apply(self.context.applied, command)
                for fact in outcome.activity:
                    self.context.log_activity(fact)
                answer = Answer(correlation_id, DONE, self.context.applied, outcome.fact)
                self.service.answered(self.context, answer)
            self.service.tick(self.context)

    def refuse(self, status: str = UNKNOWN) -> None:
        """Answer every proposal without appending it."""
        proposed, self.context.proposed = self.context.proposed, []
        for correlation_id, _ in proposed:
            self.service.answered(self.context, Answer(correlation_id, status))
        self.service.tick(self.context)

    def confirm(self, status: str = READY) -> None:
        """Answer every read."""
        reads, self.context.reads = self.context.reads, []
        for correlation_id, _ in reads:
            self.service.answered(
                self.context, Answer(correlation_id, status, self.context.applied)
            )
        self.service.tick(self.context)

    def hear(self, call: Call, payload: object) -> None:
        """The answer to a call comes in."""
        self.service.called(self.context, CallReply(call.correlation_id, payload))
        self.service.tick(self.context)

    def receive(self, *messages: object, role: str = "catalog", replica: int = 0) -> None:
        """Messages of a replica of another group come in."""
        self.service.pushed(self.context, Pushed(role, replica, messages))
        self.service.tick(self.context)

    def see(self, heartbeat: Heartbeat) -> None:
        """A heartbeat of another group comes in."""
        self.service.seen(self.context, Seen(heartbeat, self.catalog_version))
        self.service.tick(self.context)

    def wait(self, ms: float) -> None:
        """Time passes."""
        self.context.now += ms
        self.context.clock += int(ms)
        self.service.tick(self.context)


def heartbeat(**changes: Any) -> Heartbeat:
    """A heartbeat of the catalog's leader, with `changes`."""
    fields: dict[str, Any] = {
        "role": "catalog",
        "replica": 0,
        "incarnation": "a",
        "epoch": 1,
        "commit": 2,
        "last_index": 2,
        "voter": True,
        "caught_up": True,
        "leading": True,
        "transferring": False,
        "shutting_down": False,
        "reaches_majority": True,
        "clock": 1_700_000_000_000,
        "stamp": 1_700_000_000_000,
        "group": "catalog-group",
    }
    return Heartbeat(**{**fields, **changes})
