"""A customer's units that were fetched with a batch equal those that are read one by one."""

import sqlite3
from contextlib import closing

import pytest

from emporium.core.contracts.messages.events import Line, OrderChange
from emporium.core.ledger.order_book import OrderBook, _units_key
from emporium.core.ledger.sales import Ledger, keys_of_rows
from emporium.core.ops.errors import JournalError
from emporium.core.replication.effects import Persist
from emporium.core.replication.snapshots.rows import Rows, secondary_hash
from emporium.core.storage.journal import Journal

CUSTOMERS = [f"c{number}" for number in range(70)]


def test_only_units_without_a_later_change_are_cached(tmp_path):
    """The later change may be on disk or still in memory."""
    journal = Journal(tmp_path)
    journal.open()
    rows = Rows(journal.table, keys_of_rows)
    ledger, units = Ledger(rows, "base"), dict.fromkeys(CUSTOMERS, 0)

    def order(customers):
        for customer in customers:
            units[customer] += 1
            lines = (Line("a", 1, 1, units[customer]),)
            change = OrderChange(ledger.orders + 1, "confirmed", "", "buy", customer, 0, 0, lines)
            ledger.add_event(1, 0, change, f"key-{ledger.orders}")

    order([*CUSTOMERS, *CUSTOMERS[::3]])
    journal.write(Persist(rows=rows.take()))
    rows.persisted()
    order(CUSTOMERS[::5])
    book = OrderBook(ledger)
    book.prefetch_units([(each, "a") for each in (*CUSTOMERS, "new")])
    assert list(book._units) == [("new", "a")]
    book.prefetch_units([("c1", "a"), ("c1", "b")])
    assert list(book._units)[1:] == [("c1", "b")]
    assert {each: book.customer_units(each, ["a"])["a"] for each in CUSTOMERS} == units
    firsts = {row: ledger.record(row).change for row in range(1, len(CUSTOMERS) + 1)}
    newest = {each.change.customer: each.number for each in ledger.after(0, 999, 999)}
    changed = [(newest[each], "a", count - 1) for each, count in units.items() if count > 1]
    assert book.release_units(firsts, ()) == changed
    assert OrderBook(ledger).release_units(firsts, ()) == changed  # a restarted replica
    collision = secondary_hash(_units_key("c1", "a"))
    hiding = secondary_hash(_units_key("c3", "a"))  # its own later row comes before this entry
    journal.write(Persist(keys=[(collision, len(CUSTOMERS)), (hiding, rows.on_disk)]))
    assert OrderBook(ledger).release_units(firsts, ()) == changed
    journal.close()


@pytest.mark.parametrize("change", ["hash = hash - 1", "hash = hash + 1", "number = 7"])
def test_a_changed_index_entry_does_not_hide_a_customer(tmp_path, change):
    """The customer could otherwise buy beyond the limit."""
    journal, key = Journal(tmp_path), _units_key("c", "a")
    journal.open()
    rows = Rows(journal.table, keys_of_rows)
    rows.append(f"k\n{key}", "text")
    journal.write(Persist(rows=rows.take()))
    rows.persisted()
    with closing(sqlite3.connect(journal.path, isolation_level=None)) as other:
        other.execute("PRAGMA ignore_check_constraints = ON")
        other.execute(f"UPDATE row_keys SET {change} WHERE hash = ?", (secondary_hash(key),))  # noqa: S608
    journal.write(Persist())  # ends the journal's read transaction
    with pytest.raises(JournalError, match="checksum"):
        list(next(rows.matching_each([key])))
    journal.close()
