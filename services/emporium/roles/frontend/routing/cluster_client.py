"""Sends a frontend's calls to replicas, and gives thread-safe access to its cluster view.

A call is abandoned as soon as the view shows that no response will come: the replica's heartbeats
have stopped (it is *silent*) or, for a write, the leader has changed (PROTOCOL 3.5). A paused
process keeps its connections open, so calls to it would otherwise occupy every frontend until their
deadlines.
"""

import threading
from collections.abc import Callable
from typing import Protocol

from msgspec import Struct

from emporium.core.contracts.health.stopped_groups import StoppedGroups
from emporium.core.ops import errors
from emporium.core.ops.clock import SYSTEM, Clock
from emporium.core.ops.coroutines import Wakeup, on_loop, run_blocking
from emporium.core.ops.lifecycle import PROCESS
from emporium.core.ops.telemetry import logs
from emporium.core.ops.ticker import Ticker
from emporium.core.replication.heartbeats.vital_signs import Vitals
from emporium.core.replication.messages import Heartbeat
from emporium.roles.frontend.routing.diagnosis import Problem
from emporium.roles.frontend.routing.picker import Picker
from emporium.roles.frontend.routing.view import ClusterChange, ClusterView, ObservedLeader

DELAYED_ATTEMPTS = 3
"""How often a request may incur the simulated storage delay: in its first attempt, after a
failover, and after the failback."""
LOOK_MS = 50.0
"""The minimum interval between checks for silent replicas."""
_log = logs.logger("cluster")


class PendingCall(Protocol):
    """A call in flight."""

    def wait(self, timeout_ms: float) -> tuple[object, dict[str, float]]:
        """Wait for the response, and return it with its timings. Raises CallError, Overloaded."""

    def abandon(self) -> None:
        """Make `wait` raise Abandoned."""


class Caller(Protocol):
    """The part of the connection manager that `ClusterClient` uses."""

    def call(
        self,
        role: str,
        replica: int,
        payload: object,
        timeout_ms: float,
        done: Callable[..., None] | None = None,
    ) -> PendingCall:
        """Call a replica. `done` is called when the call ends. Only callers on the event loop pass
        it, because they cannot block in `wait`."""

    def connected(self, role: str, replica: int) -> bool:
        """Whether there is a stream to the replica."""

    def send(self, role: str, replica: int, message: object) -> bool:
        """Send a message to a replica, and return whether there is a stream to it."""

    def on_heartbeat(self, callback: Callable[[Heartbeat], None]) -> None:
        """Pass every heartbeat to `callback`."""

    def on_disconnect(self, callback: Callable[[str, int], None]) -> None:
        """Call `callback` with a replica's role and id when the stream to it closes."""


class _InFlightCall(Struct, gc=False):
    """A call in flight. `leader` is the leader when it was sent, or None if the call does not
    depend on a leader."""

    role: str
    replica: int
    leader: ObservedLeader | None


class ClusterClient:
    """Calls replicas, and keeps the cluster view up to date. Safe for all threads."""

    def __init__(
        self,
        view: ClusterView,
        caller: Caller,
        clock: Clock = SYSTEM,
        picker: Picker | None = None,
    ) -> None:
        """`picker` nominates the leaders of groups in mode `leader`."""
        self._view = view
        self._picker = picker
        self._caller = caller
        self._clock = clock
        self._changed = threading.Condition()
        self._in_flight: dict[PendingCall, _InFlightCall] = {}
        self._wakeups: set[Wakeup] = set()  # the tasks that wait for a change
        self._notified = 0  # the number of the last view change for which `_wakeups` were woken
        self._closed = False
        self.ticker = Ticker("cluster-view", self._tick, clock)
        self.stopped = StoppedGroups()
        caller.on_heartbeat(self._observe)
        caller.on_disconnect(self._disconnected)

    def start(self) -> None:
        """Start the thread that detects silent replicas."""
        self.ticker.start()

    def close(self) -> None:
        """Stop, and wake the threads that wait for a change."""
        self._closed = True
        self.ticker.stop()
        with self._changed:
            self._notify()

    def now_ms(self) -> float:
        """The monotonic time on which this client's deadlines are based."""
        return self._clock.now_ms()

    @property
    def store_delay_ms(self) -> int:
        """How much longer one attempt may take because replicas simulate slow storage."""
        return self._view.store_delay_ms

    @property
    def extra_time_ms(self) -> int:
        """How much longer a request may take over all attempts because of simulated storage
        delay."""
        return DELAYED_ATTEMPTS * self._view.store_delay_ms

    # --- calls ---

    def call(
        self,
        role: str,
        replica: int,
        payload: object,
        deadline: float,
        *,
        within_leadership: bool = False,
    ) -> tuple[object, dict[str, float]]:
        """The blocking version of `call_async`."""
        return run_blocking(
            self.call_async(role, replica, payload, deadline, within_leadership=within_leadership)
        )

    async def call_async(
        self,
        role: str,
        replica: int,
        payload: object,
        deadline: float,
        *,
        within_leadership: bool = False,
    ) -> tuple[object, dict[str, float]]:
        """Call one replica, and return its response and the ms spent in each service.

        With `within_leadership`, a change of leader abandons the call. Raises CallError (Abandoned
        if the view shows that no response will come), Overloaded, or the error that corresponds to
        a failure response (`contracts.messages.failures`).
        """
        timeout_ms = deadline - self._clock.now_ms()
        if timeout_ms <= 0:
            raise errors.Unreachable("the deadline expired before the request was sent", sent=False)
        within_leadership = within_leadership or role in self._view.leader_only
        leader = self._view.leader(role) if within_leadership else None
        if leader is not None and self._bypassed(role, replica, leader):
            raise errors.Unreachable(f"{role}-{replica} is unreachable", sent=False)
        ended = Wakeup() if on_loop() else None
        if ended is None:
            pending = self._caller.call(role, replica, payload, timeout_ms)
        else:
            pending = self._caller.call(role, replica, payload, timeout_ms, ended.set)
        self._in_flight[pending] = _InFlightCall(role, replica, leader)
        try:
            if leader is not None and self._rerouted(role, replica, leader):
                # The route changed before the call was added to `_in_flight`, so `_react_to` may
                # have missed it.
                pending.abandon()
            if ended is not None and not await ended.wait(timeout_ms):
                pending.abandon()
                raise errors.TimedOut(f"No response within {timeout_ms:.0f} ms.")
            payload, timings = pending.wait(timeout_ms)
        finally:
            self._in_flight.pop(pending, None)
        failure = errors.of_failure(payload)
        if failure is not None:
            raise failure
        return payload, timings

    def is_traced(self) -> bool:
        """Whether the calls of the current request get spans."""
        return False

    def connected(self, role: str, replica: int) -> bool:
        """Whether there is a stream to the replica."""
        return self._caller.connected(role, replica)

    # --- the view ---

    def choose(self, role: str, *, without: frozenset[int] = frozenset()) -> int:
        """Pick the next serving replica round-robin, skipping the ids in `without`. Returns
        NO_REPLICA if none is left."""
        with self._changed:
            return self._view.choose(role, without=without)

    def serving(self, role: str) -> tuple[int, ...]:
        """The ids of the role's healthy replicas that are caught up and reach a majority."""
        return self._view.serving(role)

    def healthy(self, role: str) -> tuple[int, ...]:
        """The ids of the role's replicas that send heartbeats and receive this frontend's
        messages."""
        with self._changed:
            return self._view.healthy(role)

    def heartbeats(self, role: str) -> list[Heartbeat]:
        """The newest heartbeat of each of the role's healthy, connected replicas."""
        with self._changed:
            return self._view.reached(role)

    def addresses(self, role: str) -> tuple[str, ...]:
        """The public addresses of the role's replicas, by id."""
        return self._view.addresses[role]

    def leader(self, role: str) -> ObservedLeader | None:
        """The leader of the role's group, or None if this frontend knows none."""
        return self._view.leader(role)

    def direct_leader(self, role: str) -> ObservedLeader | None:
        """Return the role's leader, or None if it is unknown, for requests that followers do not
        forward. Raises NotServing if it is known but unreachable."""
        leader = self.leader(role)
        if leader is not None and self._bypassed(role, leader.replica, leader):
            name = f"{role}-{leader.replica}"
            raise errors.NotServing(f"this frontend has no link to the leader, {name}")
        return leader

    def wait_for_change(self, after: int, timeout_ms: float) -> int:
        """Wait for a change of the cluster view with a number above `after`. Return the newest
        change's number."""
        with self._changed:
            self._changed.wait_for(
                lambda: self._view.last_change > after or self._closed,
                max(0.0, timeout_ms) / 1000,
            )
            return self._view.last_change

    async def await_change(self, after: int, timeout_ms: float) -> None:
        """`wait_for_change` for coroutines."""
        if not on_loop():
            self.wait_for_change(after, timeout_ms)
            return
        changed = Wakeup()
        with self._changed:
            if self._view.last_change > after or self._closed:
                return
            self._wakeups.add(changed)
        await changed.wait(timeout_ms)
        with self._changed:
            self._wakeups.discard(changed)

    def _notify(self) -> None:
        """Wake the threads and tasks that wait for a change. The caller holds the lock."""
        self._changed.notify_all()
        if self._view.last_change > self._notified or self._closed:
            self._notified = self._view.last_change
            while self._wakeups:
                self._wakeups.pop().set()

    @property
    def closed(self) -> bool:
        """Whether requests should stop retrying, because the process is ending, or is shutting down
        and has no stream to any replica. The whole store is then stopping, and waiting would only
        delay this frontend's replacement. Heartbeats do not count here, because they also seem
        to stop when this process stalls."""
        if self._closed or not PROCESS.shutting_down:
            return self._closed
        return not any(
            self.connected(role, replica)
            for role, addresses in self._view.addresses.items()
            for replica in range(len(addresses))
        )

    @property
    def last_change(self) -> int:
        """The sequence number of the cluster view's newest change."""
        return self._view.last_change

    def changes(self, after: int) -> list[ClusterChange]:
        """The retained changes of the cluster view with numbers above `after`."""
        with self._changed:
            return self._view.changes(after)

    def rows(self) -> list[dict[str, object]]:
        """Describe each configured replica from its last heartbeat, for `/v1/cluster`."""
        with self._changed:
            return self._view.rows(self._clock.now_ms())

    def leaders(self) -> dict[str, ObservedLeader | None]:
        """Each group's leader by role, or None where this frontend knows none."""
        with self._changed:
            return self._view.leaders()

    def store_id(self) -> str:
        """The store's id, or "" while it is unknown."""
        with self._changed:
            return self._view.store_id()

    def nominations(self) -> dict[str, int]:
        """Which replica this frontend nominates, by role."""
        with self._changed:
            return self._view.nominations()

    def problems(self) -> tuple[Problem, ...]:
        """The links and disks that are persistently down or slow."""
        return self._view.problems()

    def leader_reports_outage(self) -> bool:
        """Whether a group's leader reports that the other group is unavailable."""
        return self._view.leader_reports_outage()

    def why_not_selling(self) -> str:
        """Why no order can succeed through this frontend; empty if nothing prevents it."""
        with self._changed:
            return self._view.why_not_selling()

    def _bypassed(self, role: str, replica: int, leader: ObservedLeader) -> bool:
        """Whether `replica` is silent, while its group's leader is reached through a follower."""
        return leader.route != leader.replica and replica not in self.healthy(role)

    def _rerouted(self, role: str, replica: int, leader: ObservedLeader) -> bool:
        """Whether a call to `replica` that was sent under `leader` is now pointless: there is a
        newer leader, or `replica` is now silent and the leader is reached through a follower."""
        now = self._view.leader(role)
        return now is not None and (now.after(leader) or self._bypassed(role, replica, now))

    # --- heartbeats and time ---

    def received(self, role: str, replica: int, message: object) -> None:
        """Record a replica's vitals (its link and disk latencies), or its report that applying a
        log entry failed. Ignore other messages."""
        self.stopped.observe(role, message)
        if isinstance(message, Vitals) and message.name == (role, replica):
            now = self._clock.now_ms()
            with self._changed:
                self._view.observe_vitals(message, now)

    def _observe(self, heartbeat: Heartbeat) -> None:
        self.stopped.observe(heartbeat.role, heartbeat)
        with self._changed:
            self._react_to(self._view.observe(heartbeat, self._clock.now_ms()))
            self._nominate()

    def _disconnected(self, role: str, replica: int) -> None:
        with self._changed:
            self._view.disconnected(role, replica)
            self._nominate()

    def _nominate(self) -> None:
        """Send any due nominations to every replica of their group. The caller holds the lock."""
        for role, nomination in () if self._picker is None else self._picker.look(self.now_ms()):
            for replica in range(len(self._view.addresses[role])):
                self._caller.send(role, replica, nomination)
            self._notify()

    def _tick(self) -> float:
        with self._changed:
            self._react_to(self._view.tick(self._clock.now_ms()))
            self._nominate()
            reports = self._view.report(self._clock.now_ms())
            calm_ms = 0.0 if self._picker else self._view.calm_ms(self._clock.now_ms())
        for name, vitals in reports:
            self._caller.send(*name, vitals)
        return max(calm_ms, LOOK_MS)

    def _react_to(self, changes: list[ClusterChange]) -> None:
        """Abandon the calls that will get no response, and wake the threads that wait for a change.
        The caller holds the lock."""
        if not changes:
            return
        for change in changes:
            if change.replica < 0:
                _log.info("no leader", extra=logs.fields(of=change.role))
            else:
                name = f"{change.role}-{change.replica}"
                _log.info(change.what, extra=logs.fields(of=name, epoch=change.epoch))
            for pending in self._without_answer(change):
                pending.abandon()
        self._notify()

    def _without_answer(self, change: ClusterChange) -> list[PendingCall]:
        return [
            pending
            for pending, each in list(self._in_flight.items())
            if each.role == change.role and self._view.in_vain(change, each.replica, each.leader)
        ]
