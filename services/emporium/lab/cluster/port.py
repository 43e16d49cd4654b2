"""The `Cluster` interface, through which scenarios inspect a store and inject faults.

An adapter lists, kills and starts the processes on one platform: `local.py` on this machine, and
`kubernetes.py` in pods. Adapters derive from `HttpCluster`, which implements the operations that
use HTTP, and implement the faults that their `injectable()` returns. A scenario that needs any
other fault gets the verdict "not shown", which means that it proved nothing.

A member is named by its role and ID, as in `catalog-0`. Its address is the `host:port` of its
public port.
"""

import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any, Protocol

import requests

from emporium.admin.inspect.digests import DigestUnavailable, fetch_digest, fetch_summary
from emporium.client.addresses import base_url, direct_request
from emporium.core.contracts.messages.audit_requests import StateSummary
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.telemetry.scrape import read_event_counts, read_request_counts, read_status

KILL, PAUSE, LOSE_DISK, CUT = "kill", "pause", "lose-disk", "cut"
SLOW_DISK = "slow-disk"
FAULT_TIMEOUT_S = 5.0
POLL_S = 0.05


class DeadlinePassedError(AssertionError):
    """A condition didn't become true in time; the message names it."""


class FaultInjectionError(RuntimeError):
    """The platform cannot inject a fault, or a process rejected the request for it."""


@dataclass(frozen=True, slots=True)
class Member:
    """One process as the platform reports it. `pid` is 0 if the process is not running. On
    Kubernetes, `pid` is always 0, and `process` instead identifies a running process by the uids of
    its pod and container."""

    name: str
    role: str
    replica: int
    address: str  # public host:port
    health: str  # health host:port
    pid: int
    process: str = ""

    @property
    def running(self) -> bool:
        """Whether the process is running."""
        return self.pid != 0 or bool(self.process)


@dataclass(frozen=True, slots=True)
class MemberStatus:
    """One process with the status that it reports. If it did not respond, `answers` is False and
    the fields below `answers` are meaningless."""

    name: str
    role: str
    replica: int
    address: str
    pid: int
    process: str
    answers: bool
    leading: bool = False
    epoch: int = 0
    primary: int = -1
    voter: bool = False
    caught_up: bool = False
    serving: bool = False
    incarnation: str = ""
    commit: int = 0
    applied: int = 0
    visible_index: int = 0
    last_index: int = 0
    group: str = ""
    message_version: int = 0  # the lowest wire protocol version among its connections
    mode: str = ""  # the election mode of its group
    feature_level: int = 0
    impaired: bool = False  # whether it has a slow disk, or a slow or partitioned link
    answers_when_sold: bool = False  # an order replica confirms orders before its group has them
    cache_capacity: int = 0  # the number of entries that fit into a frontend's own cache

    @property
    def healthy(self) -> bool:
        """Whether the process responds. A replica must also be a voter, caught up and serving."""
        if self.role not in GROUPS:
            return self.answers
        return self.answers and self.voter and self.caught_up and self.serving


class Cluster(Protocol):
    """The operations that scenarios perform on a store. Processes are identified by member name,
    and times are in seconds unless the parameter says otherwise."""

    def injectable(self) -> frozenset[str]:
        """The faults that this cluster can inject: KILL, PAUSE, LOSE_DISK, CUT (which includes
        delays), SLOW_DISK, and the names of the platform-specific faults that `inject` accepts."""

    def frontends(self) -> list[str]:
        """Base URLs of all frontends, in id order, running or not."""

    def cache_mode(self) -> str:
        """The cache mode: server, frontend or off (in lower case)."""

    def dialect(self) -> str:
        """The dialect of the edition's routes, such as `course` or `003`."""

    def operator_token(self) -> str:
        """The current bearer token of the operator routes; empty where none is needed."""

    def replicas(self, role: str = "") -> list[MemberStatus]:
        """The current status of each process, optionally of one role, sorted by role and ID."""

    def pods(self, role: str) -> dict[str, bool]:
        """Map the name of each process or pod of a role, even if it is not in the settings, to
        whether it has ever started. Raises FaultInjectionError."""

    def secret_generations(self) -> tuple[int, int]:
        """The generations of the group secret, with which processes authenticate each other, and of
        the operator token. A generation starts at 1 and rises with each rotation. Raises
        FaultInjectionError."""

    def reachable(self) -> bool:
        """Whether the platform's control plane, such as the Kubernetes API server, responds."""

    def kill(self, name: str, signal: int = 9) -> None:
        """Send a signal. With SIGKILL, wait until the process exits. Raises FaultInjectionError."""

    def kill_all(self, names: Sequence[str], signal: int = 9) -> None:
        """Kill several processes at once. Raises FaultInjectionError."""

    def start(self, name: str) -> bool:
        """Start a killed process; it may not serve yet. Returns False, and does nothing, if the
        platform restarts processes itself. Raises FaultInjectionError."""

    def pause(self, name: str) -> None:
        """Freeze a process. Raises FaultInjectionError."""

    def resume(self, name: str) -> None:
        """Let a frozen process run again. Raises FaultInjectionError."""

    def lose_disk(self, name: str) -> None:
        """Kill a process and delete its data directory. Raises FaultInjectionError."""

    def inject(self, verb: str, **parameters: str) -> dict[str, Any]:
        """Inject a platform-specific fault, and return the result. `fault_injection.py` lists the
        verbs. Raises FaultInjectionError."""

    def cut(self, source: str, target: str) -> None:
        """Drop all messages from `source` to `target` from now on. Raises FaultInjectionError."""

    def delay(self, source: str, target: str, milliseconds: float) -> None:
        """Delay all messages from `source` to `target` from now on. Raises FaultInjectionError."""

    def slow_disk(self, name: str, milliseconds: float) -> None:
        """Delay each durable write of a replica from now on. Raises FaultInjectionError."""

    def heal(self) -> None:
        """End all link and disk faults. Raises FaultInjectionError after trying every process."""

    def logs(self, name: str) -> list[str]:
        """The lines of a process's activity log (the record of its operations) since the store's
        first start. Raises FaultInjectionError when it can't be read."""

    def events(self, name: str) -> list[str]:
        """The lines of a process's structured log, at least since its last start. Raises
        FaultInjectionError when it can't be read."""

    def event_counts(self, name: str) -> dict[str, int]:
        """A process's event counters from its metrics, such as `stale_epoch_refused`. Empty if the
        process does not respond."""

    def digest(self, name: str) -> dict[str, Any]:
        """Fetch a replica's summary of its state, for comparison with other replicas. Returns the
        fields of `StateDigest`, with `items` decoded from JSON. Raises FaultInjectionError."""

    def summary(self, name: str, rows: Sequence[int] = ()) -> StateSummary:
        """Fetch the hashes by which a replica can be compared under load. An order replica includes
        its totals at the ledger `rows`. Raises FaultInjectionError."""

    def request_counts(self, name: str) -> Mapping[str, int]:
        """A process's completed HTTP requests, by route. Empty if it does not respond."""

    def wait_until(self, condition: Callable[[], object], deadline_s: float, what: str) -> None:
        """Wait until the condition is true. Raises DeadlinePassedError, which names `what`."""


def wait_until(
    condition: Callable[[], object], deadline_s: float, what: str, poll_s: float = POLL_S
) -> None:
    """Check a condition until it is true. Raises DeadlinePassedError, which names `what`."""
    end = time.monotonic() + deadline_s
    while not condition():
        if time.monotonic() > end:
            raise DeadlinePassedError(f"timed out after {deadline_s:g} s waiting until {what}")
        time.sleep(poll_s)


def with_status(member: Member, status: Mapping[str, Any] | None) -> MemberStatus:
    """Combine a member with its reported `status`, which is None if it did not respond."""
    plain = (member.name, member.role, member.replica, member.address, member.pid, member.process)
    if status is None:
        return MemberStatus(*plain, answers=False)
    return MemberStatus(
        *plain,
        answers=True,
        leading=bool(status.get("leading", False)),
        epoch=int(status.get("epoch", 0)),
        primary=int(status.get("leader", -1)),
        voter=bool(status.get("voter", False)),
        caught_up=bool(status.get("caught_up", False)),
        serving=bool(status.get("serving", False)),
        incarnation=str(status.get("incarnation", "")),
        commit=int(status.get("commit", 0)),
        applied=int(status.get("applied", 0)),
        visible_index=int(status.get("visible_index", 0)),
        last_index=int(status.get("last_index", 0)),
        group=str(status.get("group", "")),
        message_version=int(status.get("message_version", 0)),
        mode=str(status.get("mode", "")),
        feature_level=int(status.get("feature_level", 0)),
        impaired=bool(status.get("impaired", False)),
        answers_when_sold=bool(status.get("answers_when_sold", False)),
        cache_capacity=int(status.get("cache_capacity", 0)),
    )


def modes_of(cluster: Cluster) -> str:
    """The election modes of the catalog and order groups, for the title of a report."""
    found = {replica.role: replica.mode for replica in cluster.replicas() if replica.mode}
    return ", ".join(f"{role} {found[role]}" for role in GROUPS if role in found)


class HttpCluster:
    """The part of `Cluster` that goes over HTTP. An adapter adds `members()`, the methods that
    kill, pause and start processes, and those that read its settings and logs."""

    def members(self) -> Iterable[Member]:
        """Every process of the store, by role and id, running or not."""
        raise NotImplementedError

    def operator_token(self) -> str:
        """Return the operator token, which is empty unless an adapter overrides this method."""
        return ""

    def member(self, name: str) -> Member:
        """Find a process by its name, such as `catalog-0`. Raises FaultInjectionError."""
        for member in self.members():
            if member.name == name:
                return member
        raise FaultInjectionError(f"this store has no process named {name}")

    def frontends(self) -> list[str]:
        """Base URLs of all frontends."""
        return [f"http://{m.address}" for m in self.members() if m.role == "frontend"]

    def replicas(self, role: str = "") -> list[MemberStatus]:
        """The current status of all processes, or of the processes of one role."""
        chosen = [m for m in self.members() if role in ("", m.role)]
        if not chosen:
            return []
        # In parallel, so that a paused process does not delay the others.
        with ThreadPoolExecutor(len(chosen)) as pool:
            found = pool.map(self._status, chosen)
            return [with_status(m, status) for m, status in zip(chosen, found, strict=True)]

    def pods(self, role: str) -> dict[str, bool]:
        """Map the name of each running process of a role to True, meaning that it has started."""
        return {m.name: True for m in self.members() if m.role == role and m.running}

    def secret_generations(self) -> tuple[int, int]:
        """Raise FaultInjectionError. Adapters that support secret rotation override this."""
        raise FaultInjectionError("this store does not support secret rotation")

    def reachable(self) -> bool:
        """Whether the control plane responds. Always True on a platform that has none."""
        return True

    def kill(self, name: str, signal: int = 9) -> None:
        """Send a signal to one process."""
        raise NotImplementedError

    def kill_all(self, names: Sequence[str], signal: int = 9) -> None:
        """Kill the processes in parallel, so that no kill waits for another process to exit."""
        with ThreadPoolExecutor(len(names)) as pool:
            list(pool.map(lambda name: self.kill(name, signal), names))

    def inject(self, verb: str, **parameters: str) -> dict[str, Any]:
        """Raise FaultInjectionError. Adapters with platform-specific faults override this."""
        raise FaultInjectionError(f"this cluster does not support the fault {verb} {parameters}")

    def cut(self, source: str, target: str) -> None:
        """Make `source` drop its messages to `target`."""
        self._fault(source, "POST", {"to": target, "cut": True})

    def delay(self, source: str, target: str, milliseconds: float) -> None:
        """Make `source` delay its messages to `target`."""
        self._fault(source, "POST", {"to": target, "delay_ms": milliseconds})

    def slow_disk(self, name: str, milliseconds: float) -> None:
        """Make a replica delay its durable writes."""
        self._fault(name, "POST", {"disk_delay_ms": milliseconds})

    def heal(self) -> None:
        """Remove the link and disk faults of every running replica."""
        errors = []
        for member in self.members():
            if member.role in GROUPS and member.running:
                try:
                    self._fault(member.name, "DELETE", None)
                except FaultInjectionError as error:
                    errors.append(str(error))
        if errors:
            raise FaultInjectionError("; ".join(errors))

    def event_counts(self, name: str) -> dict[str, int]:
        """Read a process's event counters from the metrics on its health port."""
        return read_event_counts(self.member(name).health)

    def digest(self, name: str) -> dict[str, Any]:
        """The response of one replica to `GET /v1/digest`. Raises FaultInjectionError."""
        try:
            return fetch_digest(name, self.member(name).address, self.operator_token())
        except DigestUnavailable as error:
            raise FaultInjectionError(str(error)) from error

    def summary(self, name: str, rows: Sequence[int] = ()) -> StateSummary:
        """The response of one replica to `GET /v1/digest?summary`. Raises FaultInjectionError."""
        try:
            return fetch_summary(name, self.member(name).address, self.operator_token(), rows)
        except DigestUnavailable as error:
            raise FaultInjectionError(str(error)) from error

    def request_counts(self, name: str) -> Mapping[str, int]:
        """Read a process's request counters from the metrics on its health port."""
        return read_request_counts(self.member(name).health)

    def wait_until(self, condition: Callable[[], object], deadline_s: float, what: str) -> None:
        """Check a condition until it is true. Raises DeadlinePassedError."""
        wait_until(condition, deadline_s, what)

    def _status(self, member: Member) -> dict[str, Any] | None:
        return read_status(member.health) if member.running else None

    def _headers(self) -> dict[str, str]:
        token = self.operator_token()
        return {"Authorization": f"Bearer {token}"} if token else {}

    def _fault(self, name: str, method: str, body: dict[str, Any] | None) -> None:
        url = f"{base_url(self.member(name).address)}/v1/faults"
        try:
            answer = direct_request(
                method, url, json=body, headers=self._headers(), timeout=FAULT_TIMEOUT_S
            )
        except requests.RequestException as error:
            raise FaultInjectionError(f"the fault request to {name} failed: {error}") from error
        if not answer.ok:
            raise FaultInjectionError(
                f"{name} rejected the fault request: {answer.status_code} {answer.text[:200]}"
            )
