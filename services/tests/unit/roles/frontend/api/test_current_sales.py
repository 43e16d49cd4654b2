"""`/v1/sales?select=current` finds the open sales and the problems in a large catalog."""

import pytest

from emporium.roles.catalog.items import current_sales
from tests.support.in_memory.frontend import OPERATOR
from tests.support.in_memory.wired_frontend import WiredFrontend
from tests.support.in_memory.wired_shop import cart
from tests.unit.roles.order.test_conference import HALL, change, create, restart

CLOSED = {"on_sale": False}
OLD = [f"old-{number}" for number in range(30)]


@pytest.fixture
def frontend(monkeypatch):
    """Every item is closed, and ten have sold well."""
    monkeypatch.setattr(current_sales, "BLOCK_ITEMS", 7)
    made = WiredFrontend()

    def in_steps(request):
        made.shop.race(request, to=made.shop.catalog)
        while not made.shop.replies:
            made.shop.wait(0)
        return made.shop.replies[0]

    made.shop.operate = in_steps
    create(made.shop, **dict.fromkeys(OLD, (50, {})))
    made.shop.ask(cart(*((name, 50 - place) for place, name in enumerate(OLD[:10]))))
    change(made.shop, **dict.fromkeys(["a", "b", *OLD], CLOSED))
    return made


def listed(frontend, query="select=current"):
    """The ids in the response, and its number of open items."""
    sales = frontend.client.get(f"/v1/sales?{query}", headers=OPERATOR).json
    return [each["item"]["item"] for each in sales["items"]], sales.get("open_items")


def test_the_current_sales_report_lists_overbooked_and_on_sale_items_before_the_best_sellers(
    frontend,
):
    """The default selection is unchanged, and the hall stays listed after its event closes."""
    shop = frontend.shop
    assert listed(frontend) == (OLD[:10], 0)
    create(shop, hall=(2, CLOSED), gig=(9, {}))
    shop.ask(cart(("gig", 3)))
    assert listed(frontend) == (["gig", *OLD[:10]], 1)
    change(shop, gig={"uses": HALL})
    assert listed(frontend) == (["hall", "gig", *OLD[:10]], 1)
    assert listed(frontend, "") == (OLD[:10], None)
    change(shop, gig=CLOSED)
    restart(shop)
    assert listed(frontend) == (["hall", *OLD[:10]], 0)


def test_the_current_sales_report_counts_an_item_as_on_sale_only_during_its_sale_window(frontend):
    """A scheduled sale is already listed before its window opens."""
    now = frontend.shop.catalog.context.clock
    window = {"sale_starts_at": now + 100, "sale_ends_at": now + 200}
    create(frontend.shop, gig=(9, window))
    for first, count in (("gig", 0), ("gig", 1), (OLD[0], 0)):
        names, found = listed(frontend)
        assert (names[0], found) == (first, count)
        frontend.wait(100)


def test_a_truncated_sales_report_keeps_the_overbooked_item_and_the_newest_items_on_sale(frontend):
    """Thirty halls have uncounted units, and only the oldest hall is overbooked."""
    shop, gigs = frontend.shop, [f"gig-{number}" for number in range(30)]
    create(shop, **{f"hall-{name}": (place, CLOSED) for place, name in enumerate(gigs)})
    create(shop, **dict.fromkeys(gigs, (9, {})))
    shop.ask(cart(*((name, 1) for name in gigs)))
    change(shop, **{name: {"uses": ((f"hall-{name}", 1),)} for name in gigs})
    names, count = listed(frontend)
    assert (names[:2], count) == (["hall-gig-0", "hall-gig-29"], 30)
    assert [name for name in names if name in gigs] == gigs[:9:-1]


def test_the_scan_for_items_on_sale_rereads_only_the_part_of_the_catalog_that_was_edited(frontend):
    """The scan takes one step for each block of items that it reads."""
    shop = frontend.shop

    def steps():
        return len(list(shop.state.inventory.current_sales.find(0, lambda: None)))

    assert steps() == 5
    change(shop, a={"on_sale": True})
    assert steps() == 1
    shop.ask(cart(("a", 1)))
    assert steps() == 0


@pytest.mark.parametrize("query", ["select=all", "select=current&items=a"])
def test_the_sales_report_rejects_a_select_parameter_that_is_unknown_or_combined_with_items(
    frontend, query
):
    assert frontend.client.get(f"/v1/sales?{query}", headers=OPERATOR).json["field"] == "select"


@pytest.mark.parametrize(("level", "occupied"), [(6, None), (7, 2)])
def test_the_sales_report_shows_occupied_units_of_an_item_without_capacity_from_feature_level_7(
    level, occupied
):
    """Three units have moved out of the hall and two have moved in. Staff need the number before
    they give the hall a capacity."""
    frontend = WiredFrontend(level=level)
    create(frontend.shop, hall=(9, CLOSED), gig=(9, {"uses": HALL}))
    frontend.shop.ask(cart(("gig", 3), ("a", 2)))
    change(frontend.shop, gig={"uses": ()}, a={"uses": HALL})
    (hall,) = frontend.client.get("/v1/sales?items=hall", headers=OPERATOR).json["items"]
    assert (hall["sold"], hall.get("occupied")) == (3, occupied)
