"""Whole replicas with their journals and streams on loopback, in one process: the fault hooks,
the faults between replicas, and the graceful shutdown."""

import json
import re
import shutil
import threading
import urllib.request
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from pathlib import Path

import pytest

from emporium.core.contracts.messages.catalog_requests import (
    ChangeItem,
    FindOutcome,
    ItemChanged,
    ItemFound,
    QueryItem,
)
from emporium.core.node import replica as replica_module
from emporium.core.node.replica import ReplicaHandle, build_replica
from emporium.core.ops import errors
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.config.settings import CatalogSettings, read
from emporium.core.ops.files import JOURNAL
from emporium.core.ops.lifecycle import Lifecycle
from emporium.core.replication.effects import Persist
from emporium.core.replication.snapshots import write_queue
from emporium.core.storage.journal import Journal
from emporium.core.storage.row_table import RowsOfFile
from emporium.editions import find_edition
from emporium.lab.bench.large_stores.sold_store import write_sold_store
from emporium.local import ports
from emporium.local.folder import StoreFolder
from emporium.local.layout import default_endpoints, port_offsets
from emporium.roles.catalog.service import CatalogService
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.in_memory.catalog_data import DATA
from tests.support.waiting import eventually, never

HOST = "127.0.0.1"
BOOKSTORE = find_edition("bookstore")


class Group:
    """Three replicas of the catalog, each with a life of its own."""

    def __init__(self, folder: Path) -> None:
        """Nothing runs yet. There are places for two more."""
        counts = {"catalog": 5}
        places = default_endpoints(counts, HOST, ports.free_base(HOST, port_offsets(counts)))
        self.five = [place.address for place in places]
        self.addresses = ",".join(self.five[:3])
        self.folder = folder
        self.more: dict[str, str] = {}  # further settings
        self.handles: dict[int, ReplicaHandle] = {}
        self._lives: dict[int, Lifecycle] = {}

    def settings(self, replica: int) -> CatalogSettings:
        """Those of one replica: quick failure detection."""
        environ = {
            "EMPORIUM_ID": str(replica),
            "EMPORIUM_CATALOG": self.addresses,
            "EMPORIUM_DATA_DIR": str(self.folder / str(replica)),
            "EMPORIUM_OUTPUT_DIR": str(self.folder),
            "EMPORIUM_HEARTBEAT_INTERVAL_MS": "250",
            "EMPORIUM_LOCK_WAIT_MS": "0",
            **self.more,
        }
        found = read(environ, "catalog")
        assert isinstance(found, CatalogSettings)
        return found

    def start(self, replica: int) -> ReplicaHandle:
        """A new process, as it were."""
        life = self._lives[replica] = Lifecycle()
        self.handles[replica] = build_replica(
            self.settings(replica), BOOKSTORE, CatalogState, CatalogService, DATA, life
        )
        return self.handles[replica]

    def stop(self, replica: int) -> None:
        """The end of the process."""
        life = self._lives.pop(replica, None)
        if life is not None:
            life.stop()

    def leading(self) -> ReplicaHandle | None:
        """The one that says so."""
        for handle in self.handles.values():
            if handle.status().get("leading"):
                return handle
        return None

    def settled(self) -> ReplicaHandle:
        """The leader, once all serve."""
        for handle in self.handles.values():
            eventually(lambda handle=handle: handle.serving, "serving")  # type: ignore[misc]
        leader = eventually(self.leading, "a leader")
        assert leader is not None
        return leader

    def lives(self) -> list[tuple[str, str]]:
        """The group and the own incarnation of each replica."""
        found = [self.handles[replica].status() for replica in range(3)]
        return [(each["group"], each["incarnation"]) for each in found]

    def restock(self, number: int) -> int:
        """The stock of item 1 after one more piece, asked for until somebody grants it."""
        request = ChangeItem("1", None, 1, f"request-{number:08}")

        def ask() -> int:
            for handle in self.handles.values():
                try:
                    answer, _ = handle.ask(request, 2000, request.request_id)
                except errors.EmporiumError:
                    continue
                if isinstance(answer, ItemChanged):
                    return answer.view.stock
            return 0

        return eventually(ask, "a restock")


def stock(handle: ReplicaHandle) -> int:
    """The linearizable stock of item 1 at one replica."""

    def ask() -> int:
        try:
            answer, _ = handle.ask(QueryItem("1", "linearizable"), 2000)
        except errors.ServiceError:
            return 0
        assert isinstance(answer, ItemFound)
        return answer.view.stock

    return eventually(ask, "a read")


@contextmanager
def running(folder: Path, size: int = 3, **more: str) -> Iterator[Group]:
    """A running group of `size` replicas, with these further settings."""
    group = Group(folder)
    group.more = more
    group.addresses = ",".join(group.five[:size])
    try:
        for replica in range(size):
            group.start(replica)
        yield group
    finally:
        for replica in range(5):
            group.stop(replica)


def test_a_primary_that_is_shut_down_is_replaced_and_recovers_from_its_journal(
    tmp_path: Path,
) -> None:
    """The seeds' fault hooks: nothing that was acknowledged is lost."""
    with running(tmp_path) as group:
        first = group.settled()
        assert group.restock(1) == 4
        first.shutdown()
        assert group.restock(2) == 5
        second = eventually(group.leading, "a new leader")
        assert second is not first
        first.recover()
        assert first.serving
        assert stock(first) == 5
        assert (tmp_path / "catalog0_log").read_text().count("init,") == 3


def test_a_disk_that_stands_still_costs_no_leadership(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Once, for longer than the failure timeout: the leader goes on where it stopped."""
    slow = threading.Event()

    class SlowOnce(Journal):
        def write(self, persist: Persist) -> None:
            if slow.is_set() and self.path.parent.name == "0":
                slow.clear()
                SYSTEM.sleep_ms(2_500)
            super().write(persist)

    monkeypatch.setattr(replica_module, "Journal", SlowOnce)
    with running(tmp_path, EMPORIUM_HEARTBEAT_INTERVAL_MS="500") as group:  # a timeout of 2 s
        group.settled()
        eventually(lambda: group.leading() is group.handles[0], "the preferred one leads")
        epoch = group.handles[0].status()["epoch"]
        slow.set()
        assert group.restock(1) == 4
        assert not slow.is_set()
        now = group.handles.values()
        eventually(lambda: {each.status().get("epoch") for each in now} == {epoch}, "no election")


def test_all_replicas_come_back_from_their_disks(tmp_path: Path) -> None:
    """A restart of all loses nothing and forms no new group."""
    with running(tmp_path) as group:
        epoch, before = group.settled().status()["epoch"], group.lives()
        assert group.restock(1) == 4
        for replica in range(3):
            group.stop(replica)
        for replica in range(3):
            group.start(replica)
        assert group.settled().status()["epoch"] > epoch
        assert stock(group.handles[1]) == 4
        assert group.lives() == before


def test_two_lost_disks_of_three_are_seen_at_every_replica(tmp_path: Path) -> None:
    """All run, whether or not they have joined, and the gauge behind the alert reports no
    majority."""
    with running(tmp_path) as group:
        first = group.settled()
        assert first.status()["reaches_majority"]
        lost = [replica for replica in range(3) if group.handles[replica] is not first][:2]
        for replica in lost:
            group.stop(replica)
            shutil.rmtree(tmp_path / str(replica))
        for replica in lost:
            group.start(replica)

        def told() -> list[tuple[object, object]]:
            found = [group.handles[replica].status() for replica in range(3)]
            return [(each["up"], each["reaches_majority"]) for each in found]

        eventually(lambda: told() == [(True, False)] * 3, "no majority, at all three")
        never(lambda: told() != [(True, False)] * 3, "a majority", for_s=0.5)
        port = group.settings(lost[0]).health_port
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=5) as page:
            lines = page.read().decode().splitlines()
        (gauge,) = [line for line in lines if line.startswith("emporium_reaches_majority{")]
        assert float(gauge.split()[-1]) == 0


@pytest.mark.full
def test_a_primary_that_cannot_be_heard_is_replaced(tmp_path: Path) -> None:
    """A one-way cut set by the operator, and healed."""
    with running(tmp_path) as group:
        first = group.settled()
        others = {n: handle for n, handle in group.handles.items() if handle is not first}
        for other in others:
            first.faults.set_from_json({"to": f"catalog-{other}", "cut": True})
        heirs = others.values()
        eventually(lambda: any(h.status().get("leading") for h in heirs), "a new leader")
        eventually(lambda: first.status().get("leading") is False, "the old leader's end")
        assert group.restock(1) == 4
        first.faults.clear()
        eventually(lambda: first.serving, "its return")
        assert stock(first) == 4


def test_leaving_hands_the_leader_over(tmp_path: Path) -> None:
    """SIGTERM: another one leads before this one goes."""
    with running(tmp_path) as group:
        first = group.settled()
        group.restock(1)
        eventually(lambda: first.status()["commit"] == first.status()["last_index"], "rest")
        first.leave(10_000)
        assert not first.status()["leading"]
        eventually(group.leading, "a new leader")
        assert group.restock(2) == 5


def test_the_only_replica_leaves_at_once(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    """Nobody could take its leadership over, so it neither waits for that nor warns."""
    group = Group(tmp_path)
    group.addresses = group.five[0]
    try:
        only = group.start(0)
        group.settled()
        caplog.clear()
        only.leave(500)
        assert "WARNING" not in caplog.text
    finally:
        group.stop(0)


@pytest.mark.parametrize("sigterm", [True, False])
def test_only_a_graceful_stop_completes_the_snapshot(tmp_path, monkeypatch, sigterm):
    """The running replica would take hours for it."""
    monkeypatch.setattr(write_queue, "SPREAD_MS", 1e7)
    monkeypatch.setattr(write_queue, "_MAX_UNIT_MS", 1e7)
    core = CatalogSettings.core
    monkeypatch.setattr(CatalogSettings, "core", lambda *of: replace(core(*of), write_units=1))
    with running(tmp_path, 1, EMPORIUM_SNAPSHOT_ENTRIES="20") as group:
        only = group.settled()
        for number in range(45):
            group.restock(number)
        applied = only.status()["applied"]
        if sigterm:
            only.leave()
    with closing(Journal(tmp_path / "0")) as journal:
        snapshot = journal.open().snapshot
    assert (snapshot is not None and snapshot.index == applied) == sigterm


def test_a_damaged_row_makes_a_running_replica_a_learner(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A start doesn't read all rows. The replica leaves when it reads this one, trusts its journal
    no longer, and gets all rows from the others."""
    ends, sold = list[str](), StoreFolder(tmp_path / "sold")
    monkeypatch.setattr(replica_module, "leave_at_once", lambda sentence, _: ends.append(sentence))
    write_sold_store(sold, 300, lambda _: None)
    for number in range(3):
        sold.replica(f"catalog-{number}").rename(tmp_path / str(number))
    with running(tmp_path) as group:
        leader = group.settled()
        number, before = leader.settings.replica, leader.status()["incarnation"]
        journal = tmp_path / str(number) / JOURNAL
        text = str(RowsOfFile(journal).text(150))
        with journal.open("r+b") as file:
            file.seek(file.read().index(text.encode()) + text.index("buy"))
            file.write(b"bug")
        find = FindOutcome(text.split('"')[1])

        def has_read() -> bool:
            with suppress(errors.EmporiumError):
                leader.ask(find, 500)
            return bool(ends)

        eventually(has_read, "the end of the process")
        assert ["row 150" in each for each in ends] == [True]
        group.stop(number)
        again = group.start(number)
        eventually(lambda: again.serving and again.status()["voter"], "a voter again")
        assert again.status()["incarnation"] != before
        assert (journal.parent / "set-aside-1" / JOURNAL).exists()
        assert RowsOfFile(journal).text(150) == text


def test_a_second_process_on_a_data_folder_is_refused(tmp_path: Path) -> None:
    """Two replicas with one promise would be one too many."""
    with running(tmp_path, 1) as group:
        group.settled()
        environ = group.settings(0)
        group.addresses = Group(tmp_path).addresses
        life = Lifecycle()
        with pytest.raises(errors.DataFolderInUse, match=environ.data_dir):
            build_replica(group.settings(0), BOOKSTORE, CatalogState, CatalogService, DATA, life)
        life.stop()


def test_a_replica_keeps_the_edition_of_its_group(tmp_path: Path) -> None:
    """It refuses to start with another one, names both, and leaves the data folder free."""
    with running(tmp_path, 1) as group:
        group.settled()
        group.stop(0)
        group.more = {"EMPORIUM_EDITION": "toys"}
        names = "catalog-0.*'toys'.*'bookstore'"
        with pytest.raises(errors.SettingsError, match=names):
            group.start(0)
        group.stop(0)
        group.more = {}
        group.start(0)
        group.settled()


def test_the_health_port_tells_what_the_replica_is(tmp_path: Path) -> None:
    """Ready, alive, status and metrics; a shut down replica is alive and not ready."""
    with running(tmp_path, 1) as group:
        group.settled()
        port = group.settings(0).health_port

        def page(path: str) -> str:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=5) as answer:
                return str(answer.read().decode())

        assert page("/readyz") == "ready\n"
        assert re.search(r"\d+ ms", page("/healthz"))
        status = json.loads(page("/status"))
        assert (status["role"], status["replica"], status["voter"]) == ("catalog", 0, True)
        assert "emporium_commit" in page("/metrics")
        group.handles[0].shutdown()
        with pytest.raises(OSError, match="503") as unready:
            page("/readyz")
        unready.value.close()
        assert json.loads(page("/status"))["up"] is False


def test_a_learner_outside_the_voter_set_is_ready_once_it_is_caught_up(tmp_path: Path) -> None:
    """Five addresses beside a formed group of three that knows of three: the fourth learns from
    them, answers reads as they do, is ready, and says what it is; and so after a restart of all
    with five addresses, when two of three still make the majority."""
    with running(tmp_path) as group:
        group.settled()
        before = group.restock(1)
        group.addresses = ",".join(group.five)
        fourth = group.start(3)
        eventually(lambda: fourth.unready() == "", "ready")
        assert stock(fourth) == before
        port = group.settings(3).health_port
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/readyz", timeout=5) as answer:
            assert b"learner" in answer.read()
        told = fourth.status()
        assert (told["voter"], told["outside"], told["group_voters"]) == (False, True, 3)
        for replica in range(4):
            group.stop(replica)
        for replica in (0, 1, 3, 4):
            group.start(replica)
        eventually(
            lambda: all(group.handles[each].unready() == "" for each in (0, 1, 3, 4)), "all ready"
        )
        assert group.restock(2) == before + 1
        assert stock(group.handles[4]) == before + 1


def test_another_lease_on_old_data_is_warned_of(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    """The lease is the one that the group was formed with, and the log says so at a start."""
    said = "EMPORIUM_LEASE_MS"
    with caplog.at_level("WARNING", "emporium"), running(tmp_path, 1) as group:
        group.settled()
        group.stop(0)
        group.start(0)
        assert said not in caplog.text
        group.stop(0)
        group.more = {"EMPORIUM_LEASE_MS": "50"}
        group.start(0)
        assert caplog.text.count(said) == 1
        (line,) = [record for record in caplog.records if said in record.getMessage()]
        assert vars(line)["fields"] == {"asked_ms": "50", "lease_ms": "400"}


def test_marked_replicas_wait_unless_their_group_has_a_leader(tmp_path: Path) -> None:
    """A restore replaces nothing until it has marked every volume, so a leader has the old data."""
    with running(tmp_path) as group:
        group.settled()
        before, marks = group.lives(), [tmp_path / f"{each}/restoring" for each in range(3)]
        for replica, mark in enumerate(marks):
            group.stop(replica)
            mark.touch()
        assert all(group.start(replica).status().get("halted") for replica in range(3))
        for replica in (1, 2):
            group.stop(replica)
            marks[replica].unlink()
            group.start(replica)
        group.settled()
        assert group.lives() == before
        assert not marks[0].exists()
