"""A catalog that lacks a committed row accepts no write (PROTOCOL 1.18)."""

import pytest

from emporium.core.contracts.messages.catalog_requests import BUY, RegisterOrders
from emporium.core.contracts.messages.clock import ResetClock
from emporium.core.contracts.messages.failures import Unavailable
from emporium.core.contracts.messages.missing_orders import ORDERS_MISSING, ResumeSales
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.contracts.messages.shop_requests import OrderResult
from emporium.core.replication.effects import UNAVAILABLE
from emporium.core.replication.snapshots.proofs import ABANDONED, RowProof
from emporium.roles.catalog.items.restocker import RestockPlan
from tests.support.in_memory.wired_shop import WiredShop, cancel, cart, confirm, edit, key

HISTORY = "0123456789abcdef-1"
RESUME = ResumeSales(dry_run=False)


def proof(source=HISTORY, row=99, group="catalog", chain=""):
    """By default, of a row that the shop lacks."""
    return RowProof(group, source, source, row, chain or f"hash-{row}")


def new_shop(**options):
    """The id of the catalog's group is `catalog`, and that of the order group is `group`."""
    shop = WiredShop(**options)
    shop.catalog.context.group = "catalog"
    return shop


def sells(shop):
    """Whether an order succeeds."""
    return isinstance(shop.ask(cart(("a", 1))), OrderResult)


def source(shop):
    """What the verdicts get."""
    return shop.catalog.service.status()["missing_orders"]


@pytest.mark.parametrize("row", [1, 99], ids=["another row", "no such row"])
def test_the_catalog_rejects_all_writes_once_it_learns_that_it_lacks_a_committed_ledger_row(row):
    """This includes rejections, expiries, restocks and clock resets. Reads and retries continue."""
    shop = new_shop(restock=RestockPlan(5, 9, 1000), follow_clocks=True)
    shop.ask(hold := cart(("a", 1), hold_seconds=5))
    shop.operate(proof(row=row))
    log = list(shop.catalog.log)
    writes = [
        cart(("a", 1)),
        cart(("b", 9)),
        confirm(1),
        cancel(1),
        confirm(7),
        Purchase("a", 1, BUY, key(), forwarded=False),
    ]
    assert shop.race(*writes) == [ORDERS_MISSING] * len(writes)
    shop.catalog.context.wall_ahead_ms = 600_000
    for write in (edit("a", price=1), ResetClock(dry_run=False)):
        assert shop.operate(write) == ORDERS_MISSING
    for _ in range(20):
        shop.wait(1000)
    assert shop.ask(hold).repeated
    assert (shop.catalog.log, shop.states(), source(shop)) == (log, ["held"], HISTORY)
    shop.operate(RESUME)
    shop.wait(1000)
    assert shop.states() == ["expired"]


def test_a_missing_ledger_row_stops_sales_even_in_a_cluster_that_was_never_upgraded():
    """The rule needs no finalized upgrade."""
    shop = new_shop(level=1)
    shop.operate(proof())
    assert shop.ask(Purchase("a", 1, BUY, key(), forwarded=False)) == ORDERS_MISSING


@pytest.mark.parametrize(("group", "stops"), [("group", True), ("replaced", False), ("", False)])
def test_a_missing_ledger_row_stops_sales_only_if_reported_by_a_current_replica_group(group, stops):
    """A replica from before a restore or `force-new` belongs to another group."""
    shop = new_shop()
    shop.operate(proof("order-1", group=group))
    assert sells(shop) is not stops


def test_sales_continue_if_a_row_reported_as_missing_is_in_the_catalogs_ledger():
    """A replica can halt because of log entries that have no ledger rows."""
    shop = new_shop()
    shop.operate(proof(row=1, chain=shop.state.ledger.chain_at(1)))
    assert sells(shop) and not shop.catalog.context.proofs.known


def test_a_leader_that_no_majority_confirms_does_not_report_missing_ledger_rows():
    """Its linearizable read fails, so it reports nothing that a health verdict would count."""
    shop = new_shop()
    shop.catalog.ask(proof())
    shop.catalog.confirm(UNAVAILABLE)
    assert not source(shop)
    assert [each.state for each in shop.catalog.context.proofs.known] == [0]


def test_after_an_operator_resumes_sales_only_a_newly_found_missing_row_stops_them_again():
    """A dry run changes nothing, and the same source does not stop sales again."""
    shop = new_shop()
    shop.operate(proof())
    assert shop.operate(ResumeSales(dry_run=True)).sources == (HISTORY,)
    assert not sells(shop)
    assert [shop.operate(RESUME).sources for _ in range(2)] == [(HISTORY,), ()]
    for known in (proof(), proof(row=100), proof("catalog-1")):
        assert shop.operate(known).state == ABANDONED
    assert sells(shop) and not source(shop)
    shop.operate(proof("catalog-2", row=101))
    assert not sells(shop)


def test_the_status_names_the_replica_or_archive_with_the_most_rows_to_recover_from():
    """In a tie a replica is preferred, because it also has the idempotency keys of rejections."""
    shop = new_shop()
    for name, row in (("catalog-1", 50), (HISTORY, 60), ("catalog-2", 60)):
        shop.operate(proof(name, row))
        assert source(shop) == name


def test_diverged_catalog_and_order_ledgers_block_item_changes_and_the_resume_sales_command():
    """The order group would reject every new row."""
    shop = new_shop()
    shop.operate(RegisterOrders("group", 1, 99, "hash"))
    assert shop.operate(edit("a", price=1)) == ORDERS_MISSING
    assert isinstance(shop.operate(RESUME), Unavailable)
    shop.operate(RegisterOrders("group", 1, 0, ""))
    assert sells(shop)


def test_a_diverged_ledger_from_a_replaced_order_cluster_does_not_stop_sales():
    """The registered group would have no reason to register again."""
    shop = new_shop()
    shop.operate(RegisterOrders("replaced", 1, 99, "hash"))
    assert sells(shop)
