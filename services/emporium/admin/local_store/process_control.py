"""Starts, restarts and stops the processes of a local store. Functions raise LocalError."""

import signal
import time
from collections.abc import Callable

from emporium.admin.local_store.environment import check_settings
from emporium.core.ops.telemetry.scrape import read_release
from emporium.local import https, processes, renewal
from emporium.local.errors import LocalError
from emporium.local.launcher import GRACE_S, KILL_WAIT_S, Launcher
from emporium.local.layout import Endpoint
from emporium.local.readiness import READ_TIMEOUT_S, status_of, wait_until_serves

SERVES_S = 60.0
OLDEST_PEER = (0, 8)
"""The oldest release whose processes can run beside those of this release."""

Report = Callable[[str], None]


class InterruptedRestartError(LocalError):
    """Ctrl-C has ended a rolling restart."""

    exit_code = 130


def require_rolling_upgrade(launcher: Launcher) -> None:
    """Raise LocalError if a running process is too old to work with a process of this release.
    Call it before stopping or starting any process of a running store."""
    states = launcher.states(each.name for each in launcher.plan.endpoints)
    running = [each for each in launcher.plan.endpoints if states[each.name] != "dead"]
    old = [each.name for each in running if _is_too_old(launcher, each, states[each.name])]
    if launcher.supervisor() is not None and renewal.release_of(launcher.folder) < OLDEST_PEER:
        old.insert(0, "`emporium up`")  # it would restart a crashed process with its own code
    if old:
        oldest, command = "{}.{}.0".format(*OLDEST_PEER), launcher.folder.command
        raise LocalError(
            f"a rolling upgrade starts at release {oldest}, but an older release runs"
            f" {', '.join(old)}",
            f"nothing was changed; upgrade with a full stop: {command('down')}, then"
            f" {command('up')}",
        )


def _is_too_old(launcher: Launcher, endpoint: Endpoint, state: str) -> bool:
    """A process that does not respond is assumed to run the release of `emporium up`."""
    if state == "up" and (release := read_release(endpoint.health_address, READ_TIMEOUT_S)):
        return release < OLDEST_PEER
    return renewal.release_of(launcher.folder) < OLDEST_PEER


def start_and_wait(launcher: Launcher, names: list[str], report: Report) -> None:
    """Start these processes, and wait until each of them serves."""
    keys = {name: launcher.start(name) for name in names}
    for name, key in keys.items():
        wait_until_serves(launcher, name, SERVES_S, report)
        report(f"{name} (pid {key.pid}) is ready")


def rolling_restart(launcher: Launcher, names: list[str], report: Report, warn: Report) -> None:
    """Renew `emporium up` if it runs another installation, and restart the processes that are not
    serving. Then restart the others one at a time, each only once its peers are ready. The
    processes that an interrupted restart has left behind are included."""
    abandoned = launcher.abandoned()
    first = [each.name for each in launcher.plan.endpoints if each.name in abandoned]
    left = list(dict.fromkeys(first + names))
    try:
        require_rolling_upgrade(launcher)
        _check_can_start(launcher, left)
        _renew_supervisor(launcher, report)
        serving = [name for name in left if _serves(launcher, name)]
        _restart(launcher, [name for name in left if name not in serving], report)
        for done, name in enumerate(serving):
            left = serving[done:]
            _require_peers(launcher, name, report, warn)
            _restart(launcher, [name], report)
    except KeyboardInterrupt:
        command = launcher.folder.command(f"restart {' '.join(left)}")
        raise InterruptedRestartError(
            "restart interrupted", f"to continue, run {command}"
        ) from None


def _renew_supervisor(launcher: Launcher, report: Report) -> None:
    folder, supervisor = launcher.folder, launcher.supervisor()
    if supervisor is not None and renewal.program_of(folder) != renewal.PROGRAM:
        renewal.renew(folder, supervisor)
        report(f"`emporium up` (pid {supervisor.pid}) now runs this installation")


def _check_can_start(launcher: Launcher, names: list[str]) -> None:
    """Raise LocalError for a file or setting that one of these processes would reject."""
    https.check(launcher.plan, launcher.folder, {})
    with launcher.folder.locked():
        launcher.folder.make_scoped_tokens()
    for endpoint in map(launcher.plan.endpoint, names):
        check_settings(launcher.environment(endpoint), endpoint.role, {})


def _serves(launcher: Launcher, name: str) -> bool:
    status = status_of(launcher.plan.endpoint(name))
    return status is not None and bool(status.get("serving", True))


def _restart(launcher: Launcher, names: list[str], report: Report) -> None:
    for name in names:
        launcher.stop_for_restart(name)
    start_and_wait(launcher, names, report)


def _require_peers(launcher: Launcher, name: str, report: Report, warn: Report) -> None:
    role = launcher.plan.endpoint(name).role
    peers = [peer for peer in launcher.plan.of(role) if peer.name != name]
    if not peers and role != "cache":
        warn(f"{name} has no peer, so sales pause while it restarts")
    for peer in peers:
        if (state := launcher.state(peer.name)) != "up":
            raise LocalError(
                f"{name} was not restarted, because {peer.name} is {state}",
                f"start or resume {peer.name} first",
            )
        wait_until_serves(launcher, peer.name, SERVES_S, report)


def stop_supervisor(launcher: Launcher, supervisor: processes.ProcessKey) -> None:
    """Send SIGTERM to `emporium up`, and wait until the store has stopped."""
    processes.signal_leader(supervisor, signal.SIGTERM)
    deadline = time.monotonic() + GRACE_S + 2 * KILL_WAIT_S
    while processes.runs(supervisor) and time.monotonic() < deadline:
        time.sleep(processes.POLL_S)
    if processes.runs(supervisor):
        raise LocalError(f"`emporium up` (pid {supervisor.pid}) did not stop in time")
    # A leftover run file means that `up` was killed before it had stopped all the store's
    # processes, so stop them here.
    if launcher.folder.run_file.exists():
        launcher.stop()
