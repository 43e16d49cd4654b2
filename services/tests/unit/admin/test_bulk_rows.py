"""Export, backup and restore take shortcuts through large ledgers without changing the result."""

from dataclasses import replace
from unittest import mock

import pytest

from emporium.admin.backup.store_backup import restore
from emporium.admin.inspect import order_history
from emporium.admin.inspect.tables import export
from emporium.core.contracts.messages.events import EVENTS_LEVEL
from emporium.core.contracts.messages.shop_requests import SettleOrder
from emporium.core.ledger.row_pages import records_of, rows_for_new_group
from emporium.core.ledger.sales import row_of
from emporium.core.replication.effects import Persist
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.messages import SetLevel, Snapshot
from emporium.core.replication.wire import Unsupported
from emporium.core.storage.journal import Journal
from emporium.editions import find_edition
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.in_memory.catalog_data import sales_of
from tests.support.in_memory.store_history import History, data_files, key, write_disks
from tests.support.large_store import large_backup


@pytest.mark.parametrize("sales", [1, 2, 5])
def test_export_omits_a_sale_that_a_later_event_cancelled(sales, tmp_path, monkeypatch):
    """The sales end inside a page or at its end, and events follow."""
    monkeypatch.setattr(order_history, "_PAGE_ROWS", 2)
    history, folder = History(levels.BASE), StoreFolder(tmp_path)
    for number in range(sales):
        history.buy(number)
    history.apply(SetLevel(EVENTS_LEVEL))
    history.apply(history.submit(SettleOrder(key("cancel"), 1, "cancelled")))
    history.buy("event")
    write_disks(folder, {"order-0": history.order})
    edition, target = find_edition("bookstore"), tmp_path / "export"
    list(export(folder, ["order-0"], edition, target, lambda _: None))
    text = (target / "order0" / edition.orders_table.file).read_text()
    numbers = [int(line.partition(",")[0]) for line in text.splitlines()[1:]]
    assert numbers == list(range(2, sales + 2))


@pytest.mark.parametrize("read", [records_of, rows_for_new_group])
@pytest.mark.parametrize("change", [('"buy"', '"rent"'), ("]", ",7]")])
def test_one_row_of_a_newer_release_fails_its_page(read, change):
    """It has an unknown side or an extra field."""
    first, second = (row_of(3, sale) for sale in sales_of(2))
    with pytest.raises(Unsupported):
        read([first, second.replace(*change)])


@pytest.mark.parametrize("fields", [{"ledger_length": 2}, {"ledger_length": 4}, {"epoch": "1"}])
def test_restore_rejects_a_wrong_row_count_or_field_type(fields, tmp_path):
    """Nothing is placed."""
    backup, folder = large_backup(3), StoreFolder(tmp_path)
    backup = replace(backup, catalog=replace(backup.catalog, **fields))
    with pytest.raises(LocalError):
        restore(folder, backup, {}, lambda _: None)
    assert not data_files(folder)


@pytest.mark.parametrize("diverged", [False, True])
def test_export_replays_equal_catalogs_once_and_shows_a_diverged_one(diverged, tmp_path):
    """All three have the same log, and catalog-2 has a snapshot in its middle."""
    history, other, folder = History(levels.BASE), History(levels.BASE), StoreFolder(tmp_path)
    history.change("0", restock=5)
    other.change("0", restock=7 if diverged else 5)
    at = history.catalog[-1]
    snapshot = Snapshot(at.index, at.epoch, at.chain, ((0, "a"),), other.state.head(), 0)
    history.change("1", restock=1)
    write_disks(folder, {"catalog": history.catalog})
    journal = Journal(folder.replica("catalog-2"))
    journal.open()
    journal.write(Persist(snapshot=snapshot))
    journal.close()
    original = CatalogState.apply
    names, target = [f"catalog-{number}" for number in range(3)], tmp_path / "export"
    with mock.patch.object(CatalogState, "apply", autospec=True, side_effect=original) as apply:
        list(export(folder, names, find_edition("bookstore"), target, lambda _: None))
    first, second, third = (path.read_text() for path in sorted(target.glob("*/*.csv")))
    assert (first == second, second == third) == (True, not diverged)
    assert apply.call_count == 3 + diverged
