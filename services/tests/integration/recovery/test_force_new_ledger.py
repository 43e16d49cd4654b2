"""`group force-new` gives the catalog every ledger row that a surviving disk has."""

import json
import re

import pytest

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.catalog_requests import (
    OrdersRegistered,
    Register,
    RegisterOrders,
    TakeConflict,
    TakenBefore,
)
from emporium.core.contracts.messages.events import BASELINE, ItemBatch, ItemState
from emporium.core.ledger.event_feed import read_feed
from emporium.core.replication import wire
from emporium.core.replication.messages import COMMAND, SetLevel
from emporium.local.folder import NOT_PULLED, StoreFolder
from tests.support.forced_groups import force, new_catalog, recovered
from tests.support.in_memory.catalog_data import START, change
from tests.support.in_memory.store_history import History, data_files, key, write_disk, write_disks
from tests.support.store_journals import bring_to_disk, damage_row, extend, state_at_start

REGISTERED = 3  # entries in a catalog log before the first request


@pytest.fixture
def folder(tmp_path):
    """A data directory."""
    return StoreFolder(tmp_path / "data")


def with_sales(count, level=1):
    """A history of one-line purchases of item 0."""
    history = History(level)
    for number in range(count):
        history.buy(number)
    return history


def expect_same(catalog, history):
    """The catalog has the ledger, items and holds of the complete history."""
    original = history.state
    assert (catalog.ledger.length, catalog.ledger.chain) == (
        original.ledger.length,
        original.ledger.chain,
    )
    assert catalog.inventory.rows() == original.inventory.rows()
    assert (catalog.holds.digest, catalog.level) == (original.holds.digest, original.level)
    assert catalog.totals_digest == original.totals_digest
    assert catalog.stamp >= original.ledger.record(original.ledger.length).stamp


def warnings_in(capsys):
    """The warnings that the commands have printed."""
    return "\n".join(re.findall("WARNING.*", capsys.readouterr().out))


@pytest.mark.parametrize("level", [1, 2, 3])
def test_the_catalog_gets_the_sales_that_only_the_orders_have(folder, level):
    """The order group can register, a retry returns its order, and numbering continues."""
    history = with_sales(3, level)
    history.buy("back", "1", 2, "sell")
    write_disks(folder, {"catalog-2": history.catalog[:4], "order": history.order})
    catalog = recovered(folder)
    expect_same(catalog, history)
    ledger = history.state.ledger
    register = Register(RegisterOrders(history.group, 1, ledger.length, ledger.chain), START)
    assert isinstance(catalog.apply(2, wire.encode(register)).fact, OrdersRegistered)
    assert catalog.apply(3, history.take(2)).fact == TakenBefore(ledger.find(key(2)))
    assert catalog.apply(4, history.take("new")).fact == history.buy("new")


def test_every_event_is_recovered_from_any_position(tmp_path):
    """Items, holds, customer limits, keys and the feed equal those of the lost catalog."""
    history = History()
    history.use_everything()
    feed = read_feed(history.state.ledger, shop.ReadFeed(0, ""))
    for length in range(len(history.catalog)):
        folder = StoreFolder(tmp_path / str(length))
        disks = {"catalog-1": history.catalog[:length]} if length else {}
        write_disks(folder, {**disks, "order-0": history.order})
        catalog = recovered(folder)
        expect_same(catalog, history)
        assert read_feed(catalog.ledger, shop.ReadFeed(0, "")) == feed
        ledger = catalog.ledger
        register = RegisterOrders(history.group, 1, ledger.length, ledger.chain)
        catalog.apply(2, wire.encode(Register(register, START)))
        assert catalog.apply(3, history.cart("open", 3_600)).fact.order.number == 4
        assert catalog.apply(4, history.cart("more")).fact.reason == shop.CUSTOMER_LIMIT
        assert catalog.apply(5, wire.encode(shop.ExpireHolds(START + 10**7))).fact == 1
        assert catalog.inventory["ticket"].stock == 8


def test_a_lost_restock_is_inferred_and_reported(folder, capsys):
    """Below level 3, the item gets the fewest units that cover its sales, and their last price."""
    history = History(1)
    history.change("2", 4_321, 500)
    history.buy("large", "2", 1_137)
    write_disks(folder, {"catalog-0": history.catalog[:REGISTERED], "order": history.order})
    item = recovered(folder).inventory["2"]
    assert (item.stock, item.restocked, item.bought, item.price) == (0, 137, 1_137, 4_321)
    assert re.search(r"\b137\b", warnings_in(capsys))


@pytest.mark.parametrize("length", [0, REGISTERED])
def test_a_catalog_that_missed_the_upgrade(folder, capsys, length):
    """The baseline restores the changes that were made before it, so nothing is inferred."""
    history = History(1)
    history.change("2", 4_321, 500)
    history.buy("before", "2", 1_137)
    history.apply(SetLevel(3))
    history.use_everything()
    disks = {"catalog-0": history.catalog[:length]} if length else {}
    write_disks(folder, {**disks, "order": history.order})
    catalog = recovered(folder)
    states = [[item.state() for item in each.inventory.all()] for each in (catalog, history.state)]
    assert states[0] == states[1]
    assert (catalog.level, catalog.ledger.chain) == (3, history.state.ledger.chain)
    assert not re.search(r"\b137\b", warnings_in(capsys))


@pytest.mark.parametrize("rows", [0, 1])
def test_an_incomplete_baseline_is_completed(folder, rows):
    """The feed lists every item once, even if the orders have only the baseline's first rows."""
    history = History(1, items=700)
    history.buy("first")
    recorded = len(history.order)
    history.apply(SetLevel(3))
    order = history.order[: recorded + 1 + rows]
    write_disks(folder, {"catalog-0": history.catalog[:REGISTERED], "order": order})
    catalog = recovered(folder)
    changes = [each.change for each in read_feed(catalog.ledger, shop.ReadFeed(0, "")).entries]
    batches = [each for each in changes if isinstance(each, ItemBatch) and each.action == BASELINE]
    assert [item.item for each in batches for item in each.items] == [str(n) for n in range(700)]
    assert catalog.ledger.holds(1 + rows, history.state.ledger.chain_at(1 + rows))


@pytest.mark.parametrize("level", [1, 3])
def test_uncommitted_sales_that_contradict_the_orders_are_discarded(folder, capsys, level):
    """A deposed leader's last entries give way to the orders, and its earlier entries stay."""
    history = with_sales(1, level)
    history.change("1", 5, 10)
    deposed = list(history.catalog)
    for name in ("never-1", "never-2", "never-3"):
        extend(deposed, COMMAND, history.take(name, "2"))
    history.buy("committed")
    write_disks(folder, {"catalog-0": deposed, "order": history.order})
    expect_same(recovered(folder), history)
    assert "catalog-0" in warnings_in(capsys)


@pytest.mark.parametrize("snapshot", [False, True])
def test_item_changes_of_a_reinitialized_catalog_give_way(folder, capsys, snapshot):
    """On Kubernetes, a catalog that has lost every volume starts anew and may be restocked."""
    history, reinitialized = with_sales(2, level=3), History()
    reinitialized.change("1", restock=5)
    write_disks(folder, {"catalog": reinitialized.catalog, "order": history.order})
    for number in range(3 if snapshot else 0):
        bring_to_disk(folder, f"catalog-{number}")
    expect_same(recovered(folder), history)
    assert "catalog-0" in warnings_in(capsys)


def test_a_partly_recovered_item_batch_conflicts_with_its_retry(folder, capsys):
    """The orders have only the batch's first row, so its response cannot be repeated."""
    history = History()
    items = tuple(ItemState(f"new-{number}", "Title", "topic", 5, 1) for number in range(700))
    command = wire.encode(shop.ItemCommand(shop.CreateItems(key("batch"), items), START))
    history.apply(command)
    write_disks(folder, {"catalog-0": history.catalog[:-1], "order": history.order[:-1]})
    catalog = recovered(folder)
    assert warnings_in(capsys)
    assert catalog.apply(2, command).fact == TakeConflict()
    for number in range(200):
        catalog.apply(3 + number, change(key(number), "0", None, 1, START + 1))
    assert catalog.apply(300, command).fact == TakeConflict()


def test_orders_of_another_store_are_rejected(folder):
    """A ledger without rows still identifies its store."""
    write_disks(folder, {"catalog-0": History(1, items=4).catalog, "order": with_sales(2).order})
    before = data_files(folder)
    assert force(folder, "catalog") == 1
    assert data_files(folder) == before


def test_without_any_catalog_journal_level_1_needs_a_backup(folder, capsys):
    """Sales alone do not describe the items."""
    write_disks(folder, {"order": with_sales(2).order})
    assert force(folder, "catalog") == 1
    assert "emporium restore" in capsys.readouterr().err


@pytest.mark.parametrize("roles", [("catalog", "order"), ("order", "catalog")])
def test_both_groups_lost_their_majority(folder, roles):
    """In either sequence, the longest ledger is kept, even that of a learner with an old epoch."""
    history = with_sales(5)
    newer = history.order[:4]
    extend(newer, "noop", "", epoch=2)
    write_disks(folder, {"catalog-1": history.catalog[:4], "order-0": newer})
    write_disk(folder, "order-2", history.order, "learner")
    assert [force(folder, role) for role in roles] == [0, 0]
    catalog, order = new_catalog(folder), state_at_start(folder.replica("order-1"), "order")
    expect_same(catalog, history)
    assert catalog.ledger.holds(order.watermark, order.chain)


def test_rows_of_a_minority_of_the_order_group_count(folder):
    """The replica that has them may lead next."""
    history = with_sales(3)
    behind = history.order[:-1]
    disks = {"order-0": behind, "order-1": behind, "order-2": history.order}
    write_disks(folder, {"catalog-1": history.catalog[:4], **disks})
    expect_same(recovered(folder), history)


@pytest.mark.parametrize("name", ["catalog-0", "order-1"])
def test_rows_of_an_unfinished_state_transfer_count(folder, name):
    """A new replica stores committed rows before it has a state or a group."""
    history = with_sales(4)
    write_disks(folder, {"catalog-1": history.catalog[:4], "order-0": history.order[:3]})
    write_disk(folder, name, [], "learner", rows=history.state.rows.take())
    assert [force(folder, role) for role in ("order", "catalog")] == [0, 0]
    expect_same(new_catalog(folder), history)


def test_the_journal_of_a_removed_replica_counts(folder):
    """It is used before it is quarantined."""
    history = with_sales(3)
    disks = {"catalog-1": history.catalog[:4], "catalog-4": history.catalog}
    write_disks(folder, {**disks, "order": history.order[:2]})
    expect_same(recovered(folder), history)
    assert (folder.replica("catalog-4") / "set-aside-1").exists()


def test_a_journal_with_a_corrupt_row_is_skipped(folder):
    """An older journal and the orders replace it."""
    history = with_sales(4)
    write_disks(folder, {"catalog-1": history.catalog[:4], "order": history.order})
    write_disk(folder, "catalog-2", history.catalog, "learner")
    for name in ("catalog-2", "order-0"):
        bring_to_disk(folder, name)
        damage_row(folder, name, 2)
    expect_same(recovered(folder), history)


def test_a_catalog_majority_that_lacks_orders_is_replaced(folder):
    """That is the result of an earlier release's `force-new`, or of losing every volume."""
    history = with_sales(3)
    write_disks(folder, {"catalog": history.catalog[:4], "order": history.order})
    expect_same(recovered(folder), history)


def test_an_order_journal_that_was_not_pulled_blocks_the_catalog(folder, capsys):
    """It may have orders that the new catalog would lack."""
    history = with_sales(3)
    write_disks(folder, {"catalog-1": history.catalog[:4], "order-0": history.order})
    folder.replica("order-2").mkdir()
    (folder.replica("order-2") / NOT_PULLED).write_text("the pod is pending")
    before = data_files(folder)
    assert force(folder, "catalog") == 1
    assert "order-2" in capsys.readouterr().err
    assert data_files(folder) == before


def test_a_rebuilt_catalog_keeps_the_rules_of_its_edition(folder):
    """The ledger does not record whether sales back are limited by the stock."""
    write_disks(folder, {"order": with_sales(1, level=3).order})
    store = json.loads(folder.store_file.read_text()) | {"edition": "stocks", "dialect": "002"}
    folder.store_file.write_text(json.dumps(store))
    assert recovered(folder).sells_within_stock


@pytest.mark.parametrize("name", ["catalog-1", "order-1"])
@pytest.mark.parametrize("has_orders", [False, True])
def test_a_state_transfer_overrules_an_uncommitted_sale(folder, capsys, name, has_orders):
    """Transferred rows are committed, even if no order journal has them."""
    history = with_sales(1, level=3)
    deposed, orders = list(history.catalog), {"order-0": list(history.order)}
    extend(deposed, COMMAND, history.take("never", "2"))
    for number in range(1, 5):
        history.buy(number)
    write_disks(folder, {"catalog-0": deposed, **(orders if has_orders else {})})
    write_disk(folder, name, [], "learner", rows=history.state.rows.take())
    expect_same(recovered(folder), history)
    assert "catalog-0" in warnings_in(capsys)


def test_a_state_transfer_alone_rebuilds_the_catalog(folder):
    """At level 3, its rows include the items."""
    history = with_sales(2, level=3)
    write_disks(folder, {})
    write_disk(folder, "catalog-1", [], "learner", rows=history.state.rows.take())
    expect_same(recovered(folder), history)


@pytest.mark.parametrize("role", ["catalog", "order"])
def test_a_dropped_state_transfer_is_reported(folder, capsys, role):
    """Rows that contradict an order journal are not used, however many they are."""
    history, other = with_sales(2), with_sales(1)
    for name in ("other-1", "other-2"):
        other.buy(name)
    write_disks(folder, {"catalog-0": history.catalog, "order-0": history.order})
    write_disk(folder, f"{role}-1", [], "learner", rows=other.state.rows.take())
    assert force(folder, role) == 0
    assert f"{role}-1" in warnings_in(capsys)
    assert state_at_start(folder.replica(f"{role}-1"), role).rows.length == 2


def test_a_rebuild_from_a_negative_baseline(folder):
    """The baseline omits earlier sales, so removing units that were sold back makes it negative."""
    history = History(1)
    history.buy("back", "0", 10, "sell")
    history.change("0", restock=-1_005)
    history.apply(SetLevel(3))
    write_disks(folder, {"order": history.order})
    catalog = recovered(folder)
    assert (catalog.inventory["0"].stock, catalog.ledger.chain) == (5, history.state.ledger.chain)
