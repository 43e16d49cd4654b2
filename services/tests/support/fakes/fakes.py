"""What stands behind the HTTP adapters in these tests: a connection manager, a replica, a
supervisor."""

from collections.abc import Callable, Mapping
from typing import Any, cast

from msgspec.structs import replace

from emporium.core.contracts.messages.fault_requests import InvalidFaultError
from emporium.core.leases.holder import LeaseHolder
from emporium.core.node.replica import ReplicaHandle
from emporium.core.ops import errors
from emporium.core.replication.messages import Granted, Heartbeat

Rule = Callable[[str, int, object], object]


def heartbeat(role: str, replica: int, **changed: Any) -> Heartbeat:
    """A heartbeat of a healthy replica; replica 0 leads."""
    plain = Heartbeat(
        role=role,
        replica=replica,
        incarnation=f"i{replica}",
        epoch=1,
        commit=5,
        last_index=5,
        voter=True,
        caught_up=True,
        leading=replica == 0,
        transferring=False,
        shutting_down=False,
        reaches_majority=True,
        clock=0,
        stamp=0,
        group="g",
    )
    return replace(plain, **changed)


class FakeSupervisor:
    """That of `emporium up`: it remembers."""

    def __init__(self) -> None:
        self.clients = 0
        self.done: list[tuple[str, Mapping[str, object]]] = []

    def act(self, path: str, wanted: Mapping[str, object]) -> None:
        """Do everything."""
        self.done.append((path, wanted))


class FakePending:
    """A call that is answered when it is waited for; `None` from the rule: never."""

    def __init__(self, rule: Rule, role: str, replica: int, payload: object) -> None:
        self._call = (role, replica, payload)
        self._rule = rule
        self.abandoned = False

    def abandon(self) -> None:
        """Let `wait` raise."""
        self.abandoned = True

    def wait(self, timeout_ms: float) -> tuple[object, dict[str, float]]:
        """The rule's answer, or the error that it raises."""
        answer = self._rule(*self._call)
        if self.abandoned:
            raise errors.Abandoned
        if answer is None:
            raise errors.TimedOut(f"no answer within {timeout_ms:.0f} ms")
        return answer, {self._call[0]: 0.1}


class FakeConnections:
    """The connection manager as frontends and holders see it. `rule` answers; `sent` are the
    messages."""

    def __init__(self, rule: Rule) -> None:
        self.rule = rule
        self.sent: list[tuple[str, int, object]] = []
        self.calls: list[tuple[str, int, object]] = []
        self.held: list[Callable[[], None]] | None = None
        self.heartbeat_callbacks: list[Callable[[Heartbeat], None]] = []
        self.message: list[Callable[[str, int, object], None]] = []
        self.disconnect: list[Callable[[str, int], None]] = []

    def call(
        self, role: str, replica: int, payload: object, timeout_ms: float, done: Any = None
    ) -> FakePending:
        """Answered by the rule. `done` is called at once, or kept in `held` if that is a list."""
        del timeout_ms
        self.calls.append((role, replica, payload))
        if done is not None:
            if self.held is None:
                done()
            else:
                self.held.append(done)
        return FakePending(self.rule, role, replica, payload)

    def connected(self, role: str, replica: int) -> bool:
        """Always."""
        del role, replica
        return True

    def send(self, role: str, replica: int, message: object) -> bool:
        """Remembered."""
        self.sent.append((role, replica, message))
        return True

    def on_heartbeat(self, callback: Callable[[Heartbeat], None]) -> None:
        """For `beat`."""
        self.heartbeat_callbacks.append(callback)

    def on_message(self, callback: Callable[[str, int, object], None]) -> None:
        """For `tell`."""
        self.message.append(callback)

    def on_disconnect(self, callback: Callable[[str, int], None]) -> None:
        """For `lose`."""
        self.disconnect.append(callback)

    def heartbeat(self, role: str, replica: int, **changed: Any) -> None:
        """A heartbeat comes in."""
        for heard in self.heartbeat_callbacks:
            heard(heartbeat(role, replica, **changed))

    def heartbeat_all(self) -> None:
        """Three replicas of both groups are there."""
        for role in ("catalog", "order"):
            for replica in range(3):
                self.heartbeat(role, replica)

    def tell(self, replica: int, message: object) -> None:
        """A catalog replica's message comes in."""
        for told in self.message:
            told("catalog", replica, message)


class FakeFaults:
    """A fault table that remembers."""

    def __init__(self) -> None:
        self.rules: list[dict[str, object]] = []

    def set_from_json(self, document: object) -> None:
        """Take it, with one rule of the real one."""
        assert isinstance(document, dict)
        if document.get("loss", 0) > 1:
            raise InvalidFaultError("loss", "must be between 0 and 1")
        self.rules.append(document)

    def clear(self) -> None:
        """Forget."""
        self.rules.clear()

    def describe(self) -> list[dict[str, object]]:
        """All of them."""
        return list(self.rules)


class FakeReplica:
    """A replica behind its adapter."""

    def __init__(self, rule: Rule, role: str = "catalog") -> None:
        self.rule = rule
        self.role = role
        self.up = True
        self.recovers = True
        self.starting = ""
        self.faults = FakeFaults()
        self.activity: list[object] = []

    def ask(
        self, payload: object, timeout_ms: float, request_id: str = ""
    ) -> tuple[object, dict[str, float]]:
        """The rule's answer; failures as errors."""
        del timeout_ms
        if not self.up:
            raise errors.NotServing("this replica is shut down")
        answer = self.rule(self.role, 0, payload)
        if answer is None:
            raise errors.OutcomeUnknown(request_id) if request_id else errors.TimedOut("late")
        failure = errors.of_failure(answer)
        if failure is not None:
            raise failure
        return answer, {self.role: 0.5}

    def change_voters(
        self, replica: int, timeout_ms: float, *, voter: bool
    ) -> tuple[list[int], bool]:
        """As the real one reads the rule's answer."""
        real = cast("ReplicaHandle", self)
        return ReplicaHandle.change_voters(real, replica, timeout_ms, voter=voter)

    def status(self) -> dict[str, object]:
        """A few fields."""
        return {"role": self.role, "replica": 0, "up": self.up, "serving": self.up}

    def log_activity(self, fact: object) -> None:
        """Remembered."""
        self.activity.append(fact)

    def require_started(self) -> None:
        """As the real one."""
        ReplicaHandle.require_started(cast("ReplicaHandle", self))

    def shutdown(self) -> None:
        """Down."""
        self.up = False

    def recover(self, timeout_ms: float) -> None:
        """Up, if it recovers."""
        if not self.recovers:
            raise errors.NotServing(f"not serving again after {timeout_ms:.0f} ms")
        self.up = True


def give_lease(
    holder: LeaseHolder, now: float, session: str = "1-0-1", minimum_index: int = 1
) -> None:
    """Bring a holder to a long lease from catalog-0."""
    holder.tick(now, 0)
    holder.receive(0, Granted(session, 1, minimum_index, 0.0, now), now)
    holder.receive(0, Granted(session, 1, minimum_index, 1e9, now), now)
