"""The generated store of `emporium bench` is one that its replicas would have written."""

from pathlib import Path

from emporium.admin.backup.pods import starting_states
from emporium.core.contracts.roles import GROUPS
from emporium.core.ledger.sales import row_of
from emporium.lab.bench.large_stores.held_store import write_held_store
from emporium.lab.bench.large_stores.sold_store import REPLICAS, write_sold_store
from emporium.local.folder import StoreFolder
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.state_machine import OrderState
from tests.support.in_memory.paired_states import numbered_items
from tests.support.store_journals import state_at_start

SALES = 300


def test_a_held_store_has_a_hold_for_each_item(tmp_path):
    """Both groups start from it, with equal totals."""
    folder = StoreFolder(tmp_path)
    write_held_store(folder, numbered_items(20), lambda _: None)
    catalog, order = (state_at_start(folder.replica(f"{role}-0"), role) for role in GROUPS)
    assert len(catalog.holds) == order.orders.orders == 20
    assert catalog.totals_digest == order.totals_digest


def test_both_groups_have_the_same_whole_ledger(tmp_path: Path) -> None:
    """Every row is there, at each replica, and the stock is what the sales left."""
    folder, shown = StoreFolder(tmp_path), list[str]()
    write_sold_store(folder, SALES, shown.append)
    chains = set()
    for role in GROUPS:
        for number in range(REPLICAS):
            state = state_at_start(folder.replica(f"{role}-{number}"), role)
            texts = state.rows.after(0, SALES, SALES)
            assert len(state.rows.keys_of("", texts)) == state.rows.length == SALES
            sales = state.ledger if isinstance(state, CatalogState) else state.orders
            assert [row_of(0, sale) for sale in sales.after(0, SALES, SALES)] == texts
            sale = sales.sale(7)
            assert sale is not None
            assert sales.find(sale.request_id) == sale
            chains.add(sales.chain)
            if isinstance(state, CatalogState):
                assert next(item.bought for item in state.inventory.all()) == SALES
            else:
                assert isinstance(state, OrderState)
    assert len(chains) == 1
    assert f"  {SALES} of {SALES} sales" in shown
    assert list(starting_states(folder)) == list(GROUPS)  # `emporium pods place` takes it, too
