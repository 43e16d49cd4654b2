"""The simulated failure of a disk: once, at one order, as a real failure."""

from pathlib import Path

import pytest

from emporium.core.contracts.messages.catalog_requests import Sale
from emporium.core.contracts.messages.order_requests import RecordSales
from emporium.core.ops.errors import JournalError
from emporium.core.replication import wire
from emporium.core.replication.effects import Persist
from emporium.core.replication.log.log import Log
from emporium.core.replication.messages import BOOTSTRAP, COMMAND, Entry
from emporium.core.storage.data_folder import AMNESIAC, INTACT, DataFolder, Opened
from emporium.core.storage.failing_journal import FAILED_ONCE, failing_journal

FAILS_AT = 3


def open_folder(path: Path) -> tuple[DataFolder, Opened, Log]:
    """The folder, its journal and the log in it, which has a bootstrap entry."""
    folder = DataFolder(path, journal=failing_journal(FAILS_AT))
    opened = folder.open()
    log = Log(opened.durable.entries)
    if opened.durable.bootstrap is None:
        first = log.make(0, BOOTSTRAP, "{}")
        opened.journal.write(Persist(bootstrap=first, entries=[first]))
    return folder, opened, log


def order(log: Log, number: int) -> Entry:
    """The entry that records an order."""
    sale = Sale(number, f"r{number}", "1", 1, "buy", 100, 1, "chain")
    return log.make(1, COMMAND, wire.encode(RecordSales((sale,))))


def test_the_write_of_that_order_fails_and_poisons_the_journal(tmp_path: Path) -> None:
    """The next start sets the journal aside, as after a real failure, and has no other one."""
    _, opened, log = open_folder(tmp_path)
    for number in (1, 2):
        opened.journal.write(Persist(entries=[order(log, number)]))
    with pytest.raises(JournalError, match="EMPORIUM_FAIL_STORE"):
        opened.journal.write(Persist(entries=[order(log, FAILS_AT)]))
    assert (tmp_path / FAILED_ONCE).exists()
    opened.journal.close()


def test_a_sole_voter_continues_with_its_journal(tmp_path):
    """It has no peer to recover from, and the simulated failure has damaged nothing."""
    folder, opened, log = open_folder(tmp_path)
    with pytest.raises(JournalError):
        opened.journal.write(Persist(entries=[order(log, FAILS_AT)]))
    folder.close()
    folder = DataFolder(tmp_path, sole_voter=True)
    assert folder.open().outcome == INTACT
    folder.close()


def test_it_fails_once(tmp_path: Path) -> None:
    """A replica that comes back catches up with the same order."""
    folder, opened, log = open_folder(tmp_path)
    with pytest.raises(JournalError):
        opened.journal.write(Persist(entries=[order(log, FAILS_AT + 1)]))
    folder.close()
    folder, opened, log = open_folder(tmp_path)
    assert opened.outcome == AMNESIAC
    opened.journal.write(Persist(entries=[order(log, FAILS_AT)]))
    folder.close()
    folder, opened, _ = open_folder(tmp_path)
    assert opened.outcome == INTACT
    folder.close()
