"""When a store is ready, and a replica, while one fetches what it has lost."""

from http import HTTPStatus
from pathlib import Path
from typing import Any

import pytest

from emporium.core.ops.errors import DiskFull, JournalError, SettingsError
from emporium.core.replication.feature_levels import unsupported
from emporium.local import readiness
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.layout import Endpoint, Plan, default_endpoints

COPIES = "copies the rows of catalog-2: 7 of 9"
SERVES: dict[str, Any] = {"voter": True, "serving": True, "leading": False}
LEARNS: dict[str, Any] = {"voter": False, "serving": False}
CLUSTER = {"replicas": [{"role": role, "leading": True} for role in ("catalog", "order")]}


class Store(Launcher):
    """Processes with the states and statuses that a test gives them. The first replica leads."""

    def __init__(self, folder: Path) -> None:
        super().__init__(
            StoreFolder(folder),
            Plan("bookstore", "off", default_endpoints({"frontend": 1, "catalog": 3, "order": 1})),
        )
        endpoints = self.plan.endpoints
        self.statuses: dict[str, dict[str, Any]] = {
            each.name: SERVES | {"leading": not each.replica} for each in endpoints
        }
        self.looks, self.changes = 0, dict[int, dict[str, Any]]()  # of catalog-1, by look
        self.dead = ""

    def state(self, name: str) -> str:
        """`up`, but for one."""
        return "dead" if name == self.dead else "up"

    def status_of(self, endpoint: Endpoint) -> dict[str, Any]:
        """What it reports."""
        return self.statuses[endpoint.name]

    def get(self, _host: str, port: int, path: str, *_: object) -> tuple[int, Any]:
        """What a health port answers, or a frontend."""
        if path != "/readyz":
            return HTTPStatus.OK, CLUSTER
        (endpoint,) = (each for each in self.plan.endpoints if each.health_port == port)
        if endpoint.name == "catalog-1":
            self.looks += 1
            self.statuses[endpoint.name] = self.changes.get(
                self.looks, self.statuses[endpoint.name]
            )
        serves = self.statuses[endpoint.name].get("serving")
        return (HTTPStatus.OK if serves else HTTPStatus.SERVICE_UNAVAILABLE), b"not caught up"


@pytest.fixture
def store(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Store:
    """A store that is ready. Nothing is waited for."""
    found = Store(tmp_path)
    monkeypatch.setattr(readiness, "status_of", found.status_of)
    monkeypatch.setattr(readiness, "get_json", found.get)
    monkeypatch.setattr(readiness, "get_body", found.get)
    for name in ("POLL_S", "FETCHES_S", "REPORT_S"):
        monkeypatch.setattr(readiness, name, 0.0)
    return found


@pytest.mark.parametrize(
    ("status", "how_far"),
    [
        ({"up": False, "starting": COPIES}, COPIES),
        (LEARNS | {"missing_rows": 1_234_567}, "1,234,567"),
    ],
)
def test_a_store_is_ready_without_a_replica_that_fetches_its_rows(
    store: Store, status: dict[str, Any], how_far: str
) -> None:
    """A majority sells. `up` says who is missing, and how far it is."""
    assert readiness.wait_until_answers(store, 0) == {}
    store.statuses["catalog-1"] = status
    fetching = readiness.wait_until_answers(store, 0)
    assert list(fetching) == ["catalog-1"]
    assert how_far in fetching["catalog-1"]


def test_a_small_store_is_waited_for_until_all_replicas_are_there(
    store: Store, monkeypatch: pytest.MonkeyPatch
) -> None:
    """One that fetches little is there soon."""
    monkeypatch.setattr(readiness, "FETCHES_S", 60.0)
    store.statuses["catalog-1"], store.changes = LEARNS | {"missing_rows": 3}, {9: SERVES}
    reasons: list[str] = []
    assert readiness.wait_until_answers(store, 0, reasons.append) == {}
    assert [reason.split()[0] for reason in reasons] == ["catalog-1"]


@pytest.mark.parametrize("missing", ["catalog-1", "catalog-2"])
def test_a_replica_that_fetches_nothing_is_an_error(store: Store, missing: str) -> None:
    """Also beside one that does."""
    store.statuses["catalog-1"] = {"up": False, "starting": COPIES}
    store.statuses[missing] = LEARNS
    with pytest.raises(LocalError, match=missing):
        readiness.wait_until_answers(store, 0)


def test_a_store_that_has_no_leader_is_not_ready(store: Store) -> None:
    """Whoever fetches."""
    store.statuses["catalog-0"] = {"up": False, "starting": COPIES}
    with pytest.raises(LocalError, match="catalog-0"):
        readiness.wait_until_answers(store, 0)


def test_a_replica_that_dies_while_it_fetches_is_an_error(store: Store) -> None:
    """For `up` and for `start`."""
    store.statuses["catalog-1"], store.dead = {"up": False, "starting": COPIES}, "catalog-1"
    with pytest.raises(LocalError, match=r"^catalog-1 exited"):
        readiness.wait_until_answers(store, 0)
    with pytest.raises(LocalError, match=r"^catalog-1 exited"):
        readiness.wait_until_serves(store, "catalog-1", 0)


def test_a_replica_that_is_merely_starting_makes_no_progress(store: Store) -> None:
    """It neither counts as ready nor extends the deadline."""
    store.statuses["catalog-1"] = {"up": False, "starting": "starting"}
    with pytest.raises(LocalError, match="catalog-1"):
        readiness.wait_until_answers(store, 0)


def test_a_replica_is_waited_for_while_it_fetches(store: Store) -> None:
    """However long; afterwards it has the usual time to serve."""
    store.changes = {1: {"up": False, "starting": COPIES}, 2: LEARNS | {"missing_rows": 5}}
    store.changes[3] = SERVES
    reports: list[str] = []
    readiness.wait_until_serves(store, "catalog-1", 0.0, reports.append)
    first, second = reports
    assert COPIES in first
    assert "5" in second.split()
    store.statuses["catalog-1"], store.changes = LEARNS, {}
    with pytest.raises(LocalError, match="not caught up"):
        readiness.wait_until_serves(store, "catalog-1", 0.0)


def exits(store: Store, name: str, message: str) -> None:
    """Let a replica exit with this line in its log."""
    store.folder.make()
    store.log_event(name, message)
    store.statuses[name], store.dead = {}, name


@pytest.mark.parametrize("fault", ["", JournalError.title, DiskFull.title, "JournalError"])
def test_only_an_existing_store_starts_without_a_faulty_minority(store: Store, fault: str) -> None:
    """The replica never becomes ready, or exits because of its disk."""
    store.statuses["catalog-1"] = LEARNS
    if fault:
        exits(store, "catalog-1", f"{fault}: I/O error")
    assert list(readiness.wait_until_answers(store, 0, reopening=True)) == ["catalog-1"]
    with pytest.raises(LocalError, match="catalog-1"):
        readiness.wait_until_answers(store, 0)


@pytest.mark.parametrize(
    ("name", "fault"),
    [
        ("catalog-1", SettingsError.title),
        ("catalog-1", unsupported.TITLE),
        ("order-0", DiskFull.title),
        ("frontend-0", DiskFull.title),
    ],
)
def test_other_exits_fail_an_existing_store_at_once(store: Store, name: str, fault: str) -> None:
    """The cause is not the disk, or the store needs the process."""
    exits(store, name, fault)
    with pytest.raises(LocalError, match=f"^{name}"):
        readiness.wait_until_answers(store, 0, reopening=True)


def test_a_conflicting_history_fails_an_existing_store(store: Store) -> None:
    """The minority has orders that the majority has lost. A store without sales may run."""
    store.statuses["catalog-2"] = {"halted": "conflicting_history", "halted_reason": "entry 7"}
    with pytest.raises(LocalError, match="entry 7"):
        readiness.wait_until_answers(store, 0, reopening=True)
    store.statuses["catalog-0"] = store.statuses["catalog-0"] | {"missing_orders": "catalog-2"}
    assert readiness.wait_until_answers(store, 0, reopening=True) == {"catalog-2": ""}


@pytest.mark.parametrize("names", ["catalog-1 catalog-2", "catalog-0", "order-0", "frontend-0"])
def test_an_existing_store_that_cannot_sell_points_to_verify(store: Store, names: str) -> None:
    """It lacks a majority, a leader or a frontend."""
    store.statuses |= dict.fromkeys(names.split(), LEARNS)
    with pytest.raises(LocalError, match=names.split(maxsplit=1)[0]) as raised:
        readiness.wait_until_answers(store, 0, reopening=True)
    assert store.folder.command("verify") in raised.value.hint


def test_a_reopening_store_is_polled_once_per_round(store: Store) -> None:
    """Two polls could disagree, and each waits for a replica that does not respond."""
    store.folder.make()
    store.statuses["catalog-1"] = LEARNS
    assert readiness.wait_until_answers(store, 0, reopening=True) == {"catalog-1": ""}
    assert store.looks == 1
