"""Whose rows a replica without a journal copies, and what it does when one of them falls silent."""

import contextlib
import sqlite3
from collections.abc import Callable
from pathlib import Path
from typing import cast

import pytest

from emporium.core.ledger.sales import keys_of_rows
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import Peer
from emporium.core.node import row_copying
from emporium.core.ops.config import settings
from emporium.core.ops.config.settings import ReplicaSettings
from emporium.core.ops.errors import FatalError, TimedOut
from emporium.core.ops.lifecycle import PROCESS
from emporium.core.replication.messages import CopyRows
from emporium.core.storage import row_copy
from emporium.core.storage.journal import RESTORED_ROWS
from emporium.core.storage.row_copy import RowSource
from emporium.lab.bench.large_stores.sold_store import write_sold_store
from emporium.local.folder import StoreFolder

SALES, OWN, FIVE = 300, 1, 5
Source = Callable[[CopyRows], object]


class Call:
    """One call, with its answer."""

    def __init__(self, source: Source, ask: CopyRows) -> None:
        self._source, self._ask = source, ask

    def wait(self, _timeout_ms: float) -> tuple[object, dict[str, float]]:
        """The answer, as a connection manager gives it."""
        return self._source(self._ask), {}

    def abandon(self) -> None:
        """Its answer isn't used."""


class Group:
    """The other replicas, in place of the connections to them."""

    connect_timeout_ms = 0.0

    def __init__(self, table: Path) -> None:
        self.asked: list[int] = []
        self.sources: dict[int, Source] = {}
        self.own, self.addresses = Peer("catalog", OWN), {"catalog": self.sources}
        for replica in (0, 2, 3, 4):
            self.has(replica, table, "a group", SALES)

    def has(self, replica: int, table: Path, group: str, rows: int) -> None:
        """This replica has so many rows."""
        self.sources[replica] = RowSource(table, lambda: group, lambda: rows).part

    def silent(self, replica: int, after: int) -> None:
        """This replica doesn't answer when it is asked for what comes after that row."""
        part = self.sources[replica]

        def answer(ask: CopyRows) -> object:
            if after <= ask.after < SALES:
                raise TimedOut("no answer")
            return part(ask)

        self.sources[replica] = answer

    def call(self, _role: str, replica: int, ask: CopyRows, _timeout_ms: float) -> Call:
        """Ask one of them."""
        if ask.last:
            self.asked.append(replica)
        return Call(self.sources[replica], ask)

    def connected(self, _role: str, _replica: int) -> bool:
        """Always."""
        return True

    def start(self) -> None:
        """Nothing is to be done."""

    close = start


@pytest.fixture
def table(tmp_path: Path) -> Path:
    """A table of sales."""
    folder = StoreFolder(tmp_path / "data")
    write_sold_store(folder, SALES, lambda _: None)
    return folder.replica("catalog-0") / RESTORED_ROWS


@pytest.fixture
def group(table: Path, monkeypatch: pytest.MonkeyPatch) -> Group:
    """A group of five, with small parts."""
    found = Group(table)
    monkeypatch.setattr(row_copying, "ConnectionManager", lambda *_: found)
    monkeypatch.setattr(row_copying, "FEWEST", 100)
    monkeypatch.setattr(row_copying, "BACKLOG_KEYS", 128)
    monkeypatch.setattr(row_copy, "PART_ROWS", 64)
    return found


def copied(path: Path, mode: str = "raft", rows: int = SALES) -> int:
    """Copy, and count the rows; 0 without a copy."""
    addresses = ",".join(f"127.0.0.1:{8001 + each}" for each in range(FIVE))
    environ = {"DATA_DIR": "x", "CATALOG": addresses, "ID": str(OWN), "CATALOG_MODE": mode}
    found = settings.read({f"EMPORIUM_{name}": each for name, each in environ.items()}, "catalog")
    own, faults, shown = cast("ReplicaSettings", found), FaultTable("catalog-1"), list[str]()
    if not row_copying.copy_rows(path, own, faults, keys_of_rows, shown.append):
        assert not path.exists()
        return 0
    assert shown[-1].endswith(f": {rows} of {rows}")
    with contextlib.closing(sqlite3.connect(path)) as connection:
        return int(connection.execute("SELECT count(*) FROM rows").fetchone()[0])


@pytest.mark.parametrize(("mode", "first"), [("raft", 4), ("leader", 0)])
def test_the_preferred_leader_is_asked_last(
    mode: str, first: int, group: Group, tmp_path: Path
) -> None:
    """It has enough to do."""
    assert copied(tmp_path / "copy", mode) == SALES
    assert set(group.asked) == {first}


def test_another_replica_goes_on_where_one_falls_silent(group: Group, tmp_path: Path) -> None:
    """What was copied stays."""
    group.silent(4, after=128)
    assert copied(tmp_path / "copy") == SALES
    assert len(set(group.asked)) > 1
    assert group.asked[:3] == [4, 4, 4]


def test_parts_that_are_shorter_than_expected(
    group: Group, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Long rows: what was asked for ahead doesn't follow them, and no source is blamed for it."""
    monkeypatch.setattr(row_copy, "PART_BYTES", 20_000)
    assert copied(tmp_path / "copy") == SALES
    assert set(group.asked) == {4}


def test_backups_that_lag_a_little_are_asked_all_the_same(
    group: Group, table: Path, tmp_path: Path
) -> None:
    """A healthy replica may be a whole batch behind. Those rows are fetched afterwards."""
    group.has(4, table, "a group", SALES - 99)
    group.has(3, table, "a group", 150)
    assert copied(tmp_path / "copy", rows=SALES - 99) == SALES - 99
    assert set(group.asked) == {4}


def test_rows_of_another_group_are_not_copied(group: Group, table: Path, tmp_path: Path) -> None:
    """A replica that was removed long ago may have come back with more rows."""
    group.has(4, table, "an old group", SALES)
    group.has(3, table, "a group", 99)  # it fetches them itself
    assert copied(tmp_path / "copy") == SALES
    assert set(group.asked) == {2}


def test_few_rows_need_no_copy(group: Group, table: Path, tmp_path: Path) -> None:
    """Nor does a group that starts for the first time."""
    for replica in group.sources:
        group.has(replica, table, "a group", 99)
    assert copied(tmp_path / "copy") == 0


def test_a_process_that_is_to_stop_makes_no_journal(
    group: Group, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its next start would find that, and fetch all rows without a copy."""
    monkeypatch.setattr(type(PROCESS), "shutting_down", property(lambda _: True))
    with pytest.raises(FatalError, match="stopped"):
        copied(tmp_path / "copy")
    assert set(group.asked) == set()
