"""Implements `emporium group add` and `remove`, which change the voters of a local group.

To add a new replica, the group first grows to the next valid size, with the new replicas as
learners. All other processes then get a rolling restart, because they read the addresses only at
startup. After a removal, replicas with higher ids than all voters are stopped. The store keeps
selling throughout.
"""

from collections.abc import Callable

from emporium.admin.local_store.process_control import require_rolling_upgrade
from emporium.admin.voters import Group, VoterChangeError
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, read_store, write_json
from emporium.local.launcher import Launcher
from emporium.local.layout import GROUP_SIZES, in_order, next_endpoint
from emporium.local.ports import is_free
from emporium.local.readiness import wait_until_answers, wait_until_serves

SERVES_S = 60.0
CHANGE_S = 60.0
Report = Callable[[str], None]


def add_voter(folder: StoreFolder, role: str, replica: int, report: Report) -> list[int]:
    """Make a replica a voter, creating it first if necessary. Returns the ids of the voters.
    Raises LocalError."""
    launcher = Launcher.running(folder)
    if replica >= len(launcher.plan.of(role)):
        _grow(launcher, role, replica, report)
    name = f"{role}-{replica}"
    # Wait for the replica to catch up first, because fetching the ledger may take longer than the
    # timeout of the membership change.
    if launcher.state(name) == "up":
        wait_until_serves(launcher, name, SERVES_S, report)
    return _change(launcher, role, replica, report, voter=True)


def remove_voter(folder: StoreFolder, role: str, replica: int, report: Report) -> list[int]:
    """Make a voter a learner. Once the number of voters is a valid group size, stop the surplus
    replicas with higher ids. Returns the ids of the voters. Raises LocalError."""
    launcher = Launcher.running(folder)
    voters = _change(launcher, role, replica, report, voter=False)
    size = _size_for(max(voters))
    names = [endpoint.name for endpoint in launcher.plan.of(role) if endpoint.replica >= size]
    if names and len(voters) in GROUP_SIZES:
        launcher.retire(names)
        _record_size(launcher, role)
        report(f"stopped {' and '.join(names)}; the data is kept")
    return voters


def _size_for(replica: int) -> int:
    """The smallest valid group size that includes this replica id."""
    return next(size for size in GROUP_SIZES if size > replica)


def _record_size(launcher: Launcher, role: str) -> None:
    folder = launcher.folder
    store = read_store(folder) or {}
    write_json(folder.store_file, store | {role: len(launcher.plan.of(role))})


def _grow(launcher: Launcher, role: str, replica: int, report: Report) -> None:
    require_rolling_upgrade(launcher)
    _wait_for_all(launcher, report)
    endpoints = launcher.plan.endpoints
    before = [endpoint.name for endpoint in endpoints]
    for _ in range(len(launcher.plan.of(role)), _size_for(replica)):
        endpoints = in_order([*endpoints, next_endpoint(endpoints, role, is_free)])
    launcher.record_plan(endpoints)
    _record_size(launcher, role)
    for endpoint in endpoints:
        if endpoint.name not in before:
            launcher.start(endpoint.name)
            report(f"starting {endpoint.name} as a learner on {endpoint.address}")
    for endpoint in endpoints:
        if endpoint.name in before:
            _restart(launcher, endpoint.name, report)
            report(f"restarted {endpoint.name} with the new addresses")
        else:
            wait_until_serves(launcher, endpoint.name, SERVES_S, report)


def _wait_for_all(launcher: Launcher, report: Report) -> None:
    """Wait until all processes are ready at the same time. If one of three replicas were down, the
    rolling restart would stop sales. Raises LocalError."""
    try:
        while fetching := wait_until_answers(launcher, SERVES_S, report):
            for name in fetching:
                wait_until_serves(launcher, name, SERVES_S, report)
    except LocalError as error:
        start = launcher.folder.command("start NAME")
        raise LocalError(
            f"membership was not changed: {error}", f"start stopped processes with {start}"
        ) from None


def _restart(launcher: Launcher, name: str, report: Report) -> None:
    """Restart a process if it runs, and wait until it serves."""
    if launcher.state(name) == "up":
        launcher.stop_for_restart(name)
        launcher.start(name)
        wait_until_serves(launcher, name, SERVES_S, report)


def _change(
    launcher: Launcher, role: str, replica: int, report: Report, *, voter: bool
) -> list[int]:
    addresses = tuple(endpoint.address for endpoint in launcher.plan.of(role))
    try:
        return Group(addresses, launcher.folder.token(), report).change(
            replica, CHANGE_S, voter=voter
        )
    except VoterChangeError as error:
        raise LocalError(f"the {role} membership change did not complete: {error}") from None
