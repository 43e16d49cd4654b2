"""Checks and waits for a local store's readiness, using health ports and client requests.

A store is ready when three conditions hold. Every process reports ready on its health port. Each
group has one leader, all its replicas are serving, and no replica in the configured voter set is
still a learner. Every frontend shows both leaders in `/v1/cluster`, and gets a response from both
groups. These probes create no cache entries and no activity log lines.

A replica that has lost its disk may need minutes to copy a large store's ledger rows. The store can
sell meanwhile, so it counts as ready without that replica, and a wait does not time out while the
copy makes progress. When `up` starts an existing store ("reopening"), it also tolerates a minority
of replicas that have a disk fault or do not become ready.
"""

import json
import math
import time
from collections.abc import Callable, Collection, Container
from dataclasses import dataclass
from http import HTTPStatus
from itertools import chain
from typing import Any

from emporium.core.contracts.health.commands import RECOVER_CATALOG
from emporium.core.contracts.health.processes import STARTING
from emporium.core.contracts.messages.bugs import CANNOT_APPLY
from emporium.core.contracts.messages.missing_orders import OWNER
from emporium.core.contracts.messages.replica_gauges import COPYING_LEDGER
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.errors import Corrupt, DiskFull, JournalError
from emporium.core.ops.json_client import get_body
from emporium.core.ops.telemetry.scrape import read_status
from emporium.core.replication.log.halting import CONFLICTING_HISTORY, UNTRUSTED_JOURNAL
from emporium.local.errors import LocalError
from emporium.local.launcher import Launcher
from emporium.local.layout import Endpoint
from emporium.local.lost_data import record_formed

POLL_S = 0.1
READ_TIMEOUT_S = 2.0
FETCHES_S = 5.0
"""How long an otherwise ready store waits for replicas that are copying rows. In a small store,
they finish within this time."""
REPORT_S = 10.0
_STOP_S = 20.0
"""How long a reopening store waits before it fails because of a conflicting history.

A replica halts with a conflicting history if it has committed entries that its group lacks. The
wait lets the group elect a leader. If that leader lacks ledger rows of the halted replica, it stops
sales, and the store starts read-only instead of failing.
"""
_DISK_FAULTS = tuple(
    text for kind in (JournalError, DiskFull, Corrupt) for text in (kind.title, kind.__name__)
)
NOBODYS_ID = "is-the-store-ready"
"""An unused idempotency key. Querying its outcome probes both groups: the order group asks the
catalog about a key that it does not know, and both treat the query as a linearizable read."""


def get_json(host: str, port: int, path: str, token: str = "") -> tuple[int, Any]:
    """Send a GET, and return the status and the parsed body. Returns (0, None) if there is no
    response, and (status, None) if the body is not JSON."""
    status, body = get_body(host, port, path, READ_TIMEOUT_S, token)
    try:
        return status, json.loads(body)
    except ValueError:
        return status, None


def status_of(endpoint: Endpoint) -> dict[str, Any] | None:
    """The status that a process reports at its health port; None when it doesn't respond."""
    return read_status(endpoint.health_address, READ_TIMEOUT_S)


def fetches(status: dict[str, Any] | None) -> str:
    """Describe the progress of a replica that is migrating or copying rows; otherwise empty."""
    found = status or {}
    if found.get("starting") == STARTING:
        return ""  # this is no progress, and must not extend a deadline
    missing = found.get("missing_rows", 0)
    return str(found.get("starting") or (f"fetching {missing:,} more rows" if missing else ""))


@dataclass(frozen=True, slots=True)
class NotReady:
    """The process that keeps a store from being ready, and the reason."""

    name: str
    reason: str

    def __str__(self) -> str:
        return f"{self.name} {self.reason}"


def first_not_ready(launcher: Launcher, without: Container[str] = ()) -> NotReady | None:
    """The first unready process, or None if the store is ready. Ignores the names in `without`."""
    # Check replicas first: frontends depend on them, so an unready replica is the root cause.
    for endpoint in sorted(
        launcher.plan.endpoints, key=lambda endpoint: endpoint.role not in GROUPS
    ):
        if endpoint.name in without:
            continue
        if get_json(endpoint.host, endpoint.health_port, "/readyz")[0] != HTTPStatus.OK:
            return NotReady(endpoint.name, "is not ready")
    groups = (_check_group(launcher.plan.of(role), without) for role in GROUPS)
    token = launcher.folder.token()
    frontends = (_check_frontend(endpoint, token) for endpoint in launcher.plan.of("frontend"))
    return next(filter(None, chain(groups, frontends)), None)


def _check_group(endpoints: tuple[Endpoint, ...], without: Container[str]) -> NotReady | None:
    statuses = [(each, status_of(each)) for each in endpoints if each.name not in without]
    for endpoint, status in statuses:
        if not status or not (status.get("voter") or status.get("outside")):
            return NotReady(endpoint.name, "is not a voter")
        if not status.get("serving"):
            return NotReady(endpoint.name, "is not serving")
    if sum(bool(status and status.get("leading")) for _, status in statuses) != 1:
        return NotReady(endpoints[0].name, "has no leader in its group")
    return None


def _check_frontend(endpoint: Endpoint, token: str) -> NotReady | None:
    code, cluster = get_json(endpoint.host, endpoint.port, "/v1/cluster", token)
    leaders = {str(each.get("role")) for each in _records(cluster) if each.get("leading")}
    if code != HTTPStatus.OK or not leaders.issuperset(GROUPS):
        return NotReady(endpoint.name, "has not found the leaders of both groups")
    if isinstance(cluster, dict) and cluster.get("health", {}).get("reason") == COPYING_LEDGER:
        return NotReady(endpoint.name, f"reports that {COPYING_LEDGER}")
    code, _ = get_json(endpoint.host, endpoint.port, f"/v1/purchases/{NOBODYS_ID}", token)
    if code != HTTPStatus.OK:
        return NotReady(endpoint.name, "gets no response from the replicas")
    return None


def _records(content: Any) -> list[dict[str, Any]]:
    """The objects in a JSON list, or in the first list among a JSON object's values."""
    if isinstance(content, dict):
        content = next((value for value in content.values() if isinstance(value, list)), [])
    return [each for each in content or [] if isinstance(each, dict)]


def _check_halted(launcher: Launcher, name: str, *kinds: str) -> None:
    """Raise LocalError if the replica `name` has halted for one of the reasons in `kinds`."""
    status = (name.startswith(GROUPS) and status_of(launcher.plan.endpoint(name))) or {}
    if status.get("halted") not in kinds:
        return
    raise LocalError(
        f"{name} has halted: {status['halted_reason']}",
        f"keep its data; with the store stopped, run {launcher.folder.command(RECOVER_CATALOG)}",
    )


def missing_orders(launcher: Launcher) -> str:
    """The source of the proof that has stopped the catalog's sales, or an empty string. Followers
    may be out of date, so they count only if there is no leader."""
    statuses = [status_of(each) or {} for each in launcher.plan.of("catalog")]
    leaders = [each for each in statuses if each.get("leading")]
    return max((str(each.get("missing_orders", "")) for each in leaders or statuses), default="")


def awaits_claim(launcher: Launcher) -> bool:
    """Whether the catalog waits for its archive's claim, or a frontend still believes that."""
    token, frontends = launcher.folder.token(), launcher.plan.of("frontend")
    views = (get_json(each.host, each.port, "/v1/cluster", token)[1] for each in frontends)
    leaders = (each for view in views for each in _records(view) if each.get("leading"))
    return OWNER in chain([missing_orders(launcher)], (x.get("missing_orders") for x in leaders))


def _check_conflicts(launcher: Launcher, names: Collection[str]) -> None:
    """Raise LocalError if a replica in `names` has halted with committed entries that its group
    lacks. Does not raise if the catalog has already stopped selling, because the store can then
    start read-only."""
    if names and not missing_orders(launcher):
        for name in names:
            _check_halted(launcher, name, CONFLICTING_HISTORY)


def _is_minority(launcher: Launcher, names: Collection[str]) -> bool:
    """Whether the processes in `names` are all replicas, and fewer than half of each group."""
    roles = [launcher.plan.endpoint(name).role for name in names]
    return all(
        role in GROUPS and 2 * roles.count(role) < len(launcher.plan.of(role)) for role in roles
    )


def _check_exits(launcher: Launcher, *, reopening: bool) -> None:
    """Raise LocalError if a process has exited and the store must not start without it."""
    dead = [each.name for each in launcher.plan.endpoints if launcher.state(each.name) == "dead"]
    fatal = [
        name for name in dead if not (reopening and launcher.exit_message(name, *_DISK_FAULTS))
    ]
    if fatal or not _is_minority(launcher, dead):
        raise LocalError(describe_exit(launcher, (fatal or dead)[0]))


def _poll(
    launcher: Launcher, *, reopening: bool
) -> tuple[NotReady | None, dict[str, str], dict[str, str]]:
    """Check the store once, and return (blocker, fetching, absent).

    `blocker` is the first unready process that is not copying rows, or None. `fetching` has the
    replicas that are copying rows and were checked before `blocker`. `absent` has the unready
    replicas if they are a minority that a `reopening` store can start without, and is otherwise
    empty. Both dictionaries map replica names to the progress text from `fetches`.
    """
    blocker: NotReady | None = None
    fetching: dict[str, str] = {}
    absent: dict[str, str] = {}
    while found := first_not_ready(launcher, absent):
        # `first_not_ready` skips the replicas in `absent`, with one exception: it reports a group
        # without a leader under the name of the group's first replica. The store cannot start
        # without that leader.
        if found.name in absent:
            return blocker or found, fetching, {}
        absent[found.name] = progress = fetches(status_of(launcher.plan.endpoint(found.name)))
        if progress and not blocker:
            fetching[found.name] = progress
            continue
        blocker = blocker or found
        if not (reopening and _is_minority(launcher, absent)):
            return blocker, fetching, {}
    return blocker, fetching, absent if blocker else {}


def wait_until_answers(
    launcher: Launcher,
    seconds: float,
    report: Callable[[str], None] = lambda _: None,
    *,
    reopening: bool = False,
) -> dict[str, str]:
    """Wait until the store is ready. `report` receives each new reason to wait.

    Returns the progress text of each replica that is still copying rows, by name. Raises LocalError
    if a process dies or `seconds` pass without progress; the error quotes the end of that process's
    log file.

    `reopening` means that `up` is starting an existing store. The result then also has the faulty
    replicas that the store can sell without, each with an empty string.
    """
    deadline = time.monotonic() + seconds
    stopped_by = time.monotonic() + _STOP_S * reopening
    last, answers_since = None, math.inf
    progress: dict[str, str] = {}
    while True:
        _check_exits(launcher, reopening=reopening)
        found, fetching, absent = _poll(launcher, reopening=reopening)
        now = time.monotonic()
        if found is None or absent:
            record_formed(launcher.folder)
            answers_since = min(answers_since, now)
            if not (absent or fetching) or now - answers_since >= FETCHES_S:
                _check_conflicts(launcher, absent)
                return absent or fetching
        elif now >= stopped_by:
            _check_conflicts(launcher, [found.name])
        reason = found or NotReady(min(fetching), "is copying data from a peer")
        # Progress extends the deadline, because copying rows or migrating a journal may take longer
        # than `seconds`.
        if fetching != progress:
            deadline, progress = now + seconds, fetching
        if migrating := [name for name, text in fetching.items() if text.startswith("migrating")]:
            reason = NotReady(migrating[0], f"is {fetching[migrating[0]]}")
        if reason != last:
            report(str(reason))
            last = reason
        if found is not None and not absent and now > deadline:
            for endpoint in launcher.plan.endpoints:
                _check_halted(launcher, endpoint.name, CONFLICTING_HISTORY, UNTRUSTED_JOURNAL)
            end = _log_end(launcher, found.name)
            hint = f"check its data with {launcher.folder.command('verify')}" if reopening else ""
            raise LocalError(f"the store is not ready after {seconds:g} s: {found}{end}", hint)
        time.sleep(POLL_S)


def wait_until_serves(
    launcher: Launcher, name: str, seconds: float, report: Callable[[str], None] = lambda _: None
) -> None:
    """Wait until one process is ready. The timeout of `seconds` restarts as long as it is copying
    rows, and `report` periodically receives its progress. Raises LocalError if the process exits,
    halts or times out."""
    endpoint = launcher.plan.endpoint(name)
    reported = time.monotonic()
    deadline = reported + seconds
    while True:
        status, reason = get_body(endpoint.host, endpoint.health_port, "/readyz", READ_TIMEOUT_S)
        if status == HTTPStatus.OK:
            return
        if launcher.state(name) == "dead":
            raise LocalError(describe_exit(launcher, name))
        _check_halted(launcher, name, CONFLICTING_HISTORY)
        if status and (how_far := fetches(status_of(endpoint))):
            deadline = time.monotonic() + seconds
            if time.monotonic() - reported >= REPORT_S:
                reported = time.monotonic()
                report(f"{name} is {how_far}")
        elif time.monotonic() > deadline:
            raise LocalError(
                f"{name} is running but not ready after {seconds:g} s: "
                + (reason.decode("utf-8", "replace").strip() or "no response"),
                f"see {launcher.folder.command(f'logs {name}')}",
            )
        time.sleep(POLL_S)


def describe_exit(launcher: Launcher, name: str) -> str:
    """Describe how a process ended for an error message, quoting its log file."""
    if why := launcher.unsupported_data(name) or launcher.exit_message(name, CANNOT_APPLY):
        return f"{name}: {why}"
    return f"{name} {launcher.exit_reason(name)}{_log_end(launcher, name)}"


def _log_end(launcher: Launcher, name: str) -> str:
    """The end of a process's log file, for an error message. The message must quote it, because
    `up` deletes a new store's directory, including the logs, if the first start fails."""
    tail = launcher.log_tail(name)
    return f"; last log lines:\n{tail}" if tail else "; its log is empty"
