"""An item's cache entries are invalidated at proposal time if the sale is certain to succeed."""

import json

from emporium.core.contracts.messages.catalog_requests import RequestTake
from emporium.roles.catalog.service import CatalogService
from tests.support.fakes.fake_context import Replica
from tests.support.in_memory.catalog_data import open_catalog, take_stock

ITEM = {"item": "1", "title": "T", "topic": "t", "price": 100, "stock": 3}


def test_a_purchase_invalidates_cache_keys_before_commit_only_if_stock_is_sufficient() -> None:
    """Four purchases compete for the last three units."""
    state = open_catalog(json.dumps({"items": [ITEM], "ledger_chain": ""}))
    service = CatalogService(state)
    replica = Replica(state, service)
    for number in (1, 2, 3, 4):
        take = RequestTake(number, take_stock(f"r{number}"))
        replica.receive(take, role="order", replica=1)
    assert [bool(keys) for keys in replica.context.early_keys] == [True, True, True, False]
    replica.commit()
    assert state.ledger.length == 3
    assert not service._under_way
