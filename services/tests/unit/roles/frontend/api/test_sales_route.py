"""The queries that one poll of `/v1/sales` costs."""

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import ItemView, QueryTopic
from emporium.core.contracts.messages.events import ItemState
from emporium.core.contracts.messages.reports import ReadSales
from emporium.core.contracts.rules.extended import with_item_values
from emporium.roles.catalog.items.inventory import details_of
from tests.support.in_memory.cart_frontend import cart_frontend
from tests.support.in_memory.frontend import OPERATOR


@pytest.fixture
def shop():
    """A large catalog whose last item is the best seller."""
    frontend = cart_frontend()
    store, respond = frontend.store, frontend.store.respond
    store.items = {str(n): ItemView(str(n), "A", "", 100, 5, 7) for n in range(30)}

    def with_best_seller(role, replica, payload):
        found = respond(role, replica, payload)
        if isinstance(payload, ReadSales):
            return replace(found, notable=("29",), items=found.items | {"29": (3, 300)})
        return found

    store.respond = with_best_seller
    return frontend


def count(shop, kind):
    """How many queries of this type the replicas have received."""
    return sum(isinstance(payload, kind) for _, _, payload in shop.store.asked)


def test_the_sales_route_lists_best_sellers_first_with_one_sales_query(shop):
    """The first items of the catalog fill the rest of the list."""
    items = shop.client.get("/v1/sales", headers=OPERATOR).json["items"]
    rows = [(each["item"]["item"], each["revenue"]) for each in items]
    assert rows == [("29", 300), *((str(n), 0) for n in range(9))]
    assert count(shop, ReadSales) == 1


def test_sales_of_named_items_are_reported_without_listing_the_catalog(shop):
    """The Items page of the web UI polls this route."""
    items = shop.client.get("/v1/sales?items=29,2", headers=OPERATOR).json["items"]
    assert [each["sold"] for each in items] == [3, 0]
    assert (count(shop, QueryTopic), count(shop, ReadSales)) == (0, 1)


def test_the_sales_report_returns_404_for_a_missing_shared_capacity_item_only_if_it_is_requested(
    shop,
):
    """A recovery can lose an item that another item uses."""
    ticket = with_item_values(ItemState("0", "A", "", 100, 5), {"uses": (("hall", 1),)})
    shop.store.items["0"] = details_of(ticket, 7)
    for items, status in (("0", 200), ("0,hall", 404)):
        assert shop.client.get(f"/v1/sales?items={items}", headers=OPERATOR).status_code == status
