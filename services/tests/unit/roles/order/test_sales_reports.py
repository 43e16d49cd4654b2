"""Revenue, sales over time, an order's history and a customer's newest orders."""

import random
from collections import Counter

import pytest

from emporium.core.contracts.messages import reports
from emporium.core.contracts.messages.events import OrderChange
from emporium.core.contracts.messages.order_requests import OrderMissing, Purchase
from emporium.core.contracts.messages.shop_requests import ListOrders
from emporium.core.contracts.rules.used_items import as_ordered
from emporium.core.ledger import sales_series, sales_tally
from emporium.core.ledger.sales_series import SalesSeries
from emporium.core.replication.feature_levels import levels
from tests.support.in_memory.wired_shop import WiredShop, cancel, cart, confirm, edit, key
from tests.support.sampling import sampled
from tests.unit.roles.order.test_conference import HALL, change, create, replacing

HOUR, DAY = 3_600, 86_400


@pytest.fixture
def shop():
    """Two ticket types at 100 cents in one hall."""
    made = WiredShop()
    create(made, hall=(500, {}), early=(500, {"uses": HALL}), late=(500, {"uses": HALL}))
    return made


def report(shop, *items):
    """The report for the whole sale."""
    return shop.ask(reports.ReadSales(shop.catalog.context.clock, 0, 0, items))


def test_revenue_rises_with_confirmations_and_falls_with_cancellations_and_partial_refunds(shop):
    """Holds and used units earn nothing, and an order keeps its price."""
    shop.ask(cart(("early", 3), ("hall", 1)))
    shop.ask(cart(("late", 2), hold_seconds=60))
    assert (report(shop).revenue, report(shop).units) == (400, 4)
    shop.operate(edit("late", price=999))
    shop.ask(confirm(2))
    shop.ask(replacing(1, ("early", 1)))
    shop.ask(cart(("late", 7), hold_seconds=60))
    found = report(shop, "early", "late", "hall", "unknown")
    assert (found.revenue, found.units) == (300, 3)
    assert found.orders == {"held": 1, "confirmed": 2, "cancelled": 1, "expired": 0}
    assert found.items == {"early": (1, 100), "late": (2, 200), "hall": (3, 0), "unknown": (0, 0)}
    shop.ask(cancel(2))
    assert report(shop).revenue == 100


@pytest.mark.parametrize("seed", sampled(range(4)))
def test_the_sales_report_equals_the_sum_of_the_orders(seed):
    """This includes sales from before an upgrade, and does not depend on when the report is
    read."""
    shop, chance = WiredShop(level=1), random.Random(seed)
    shop.ask(Purchase("a", 2, "buy", key(), forwarded=False))
    shop.set_level(levels.NEWEST)
    create(shop, hall=(10**6, {}), early=(10**6, {"uses": HALL}))
    for _ in range(150):
        number = chance.randint(1, shop.state.ledger.orders)
        lines = [(each, chance.randint(1, 3)) for each in ("early", "hall")][: chance.randint(1, 2)]
        held = cart(*lines, hold_seconds=chance.randint(1, 5))
        writes = (cart(*lines), held, held, confirm(number), cancel(number))
        shop.ask(chance.choice((*writes, replacing(number, *lines))))
        shop.operate(edit("early", price=chance.randint(0, 500)))
        shop.wait(chance.choice((0, 0, 1_500)))
        if chance.random() < 0.2:
            report(shop)
    orders = shop.ask(ListOrders(0, 0, "linearizable")).orders
    sold = [line for each in orders if each.state == "confirmed" for line in each.lines]
    found = report(shop)
    assert found.orders == Counter(each.state for each in orders)
    assert found.units == sum(line.quantity for line in sold)
    assert found.revenue == sum(line.quantity * line.price for line in sold)
    assert tuple(map(sum, zip(*found.series.points, strict=True))) == (found.units, found.revenue)
    changes = [as_ordered(each) for each in shop.feed() if isinstance(each, OrderChange)]
    for order in orders:
        history = shop.ask(reports.ReadHistory(order.number)).states
        assert [state for state, _ in history] == [
            each.state for each in changes if each.number == order.number
        ]
        assert [at for _, at in history] == sorted(at for _, at in history)


def test_a_sales_report_that_runs_out_of_time_is_partial_and_the_next_report_completes_it(
    shop, monkeypatch
):
    monkeypatch.setattr(sales_tally, "PAGE_ROWS", 2)
    for _ in range(9):
        shop.ask(cart(("early", 1)))
    assert report(shop) is None
    shop.wait(10_000)
    partial = shop.replies[0]
    assert 0 < partial.counted < partial.rows
    monkeypatch.undo()
    found = report(shop)
    assert (found.counted, found.revenue) == (found.rows, 900)


def test_the_report_names_the_best_sellers_and_the_item_whose_sale_starts_next(shop):
    """An item that is not on sale is skipped. The report cannot list all items of a large
    catalog."""
    now = shop.catalog.context.clock
    create(shop, soon=(1, {"sale_starts_at": now + 9_000}), next=(1, {}), shut=(1, {}))
    change(shop, next={"sale_starts_at": now + 5_000})
    change(shop, shut={"sale_starts_at": now + 4_000, "on_sale": False})
    shop.ask(cart(("early", 1), ("late", 2)))
    assert report(shop).notable == ("late", "early", "next")


def test_the_history_of_an_unknown_order_is_reported_as_missing(shop):
    assert shop.ask(reports.ReadHistory(1)) == OrderMissing(1)


def test_a_customers_orders_are_listed_newest_first(shop):
    for customer in "ababaa":
        shop.ask(cart(("early", 1), customer=customer))
    shop.ask(cancel(5))
    pages = [shop.ask(reports.ListNewest("a", before, 2)) for before in (0, 5, 1, 99)]
    assert [([each.number for each in page.orders], page.more) for page in pages] == [
        ([6, 5], True),
        ([3, 1], False),
        ([], False),
        ([6, 5], True),
    ]
    assert pages[0].orders[1].state == "cancelled"


def test_daily_sales_are_grouped_by_the_time_zone_of_the_viewer():
    """At UTC+2, a sale at 23:00 UTC belongs to the next day."""
    series = SalesSeries()
    series.add(100 * DAY + 23 * HOUR, 1, 50)
    found = series.points(101 * DAY + HOUR, 30 * DAY, 2 * HOUR)
    assert (found.step_s, found.points[-1]) == (DAY, (1, 50))
    assert found.start_s + DAY * (len(found.points) - 1) == 101 * DAY - 2 * HOUR


def test_compacting_old_per_second_sales_counts_does_not_change_the_chart_points(monkeypatch):
    """Memory grows with the quarter hours of a long sale, not with its seconds."""
    thinned, exact = SalesSeries(), SalesSeries()
    for series, kept in ((thinned, sales_series.EXACT_SECONDS), (exact, DAY)):
        monkeypatch.setattr(sales_series, "EXACT_SECONDS", kept)
        for second in range(DAY):
            series.add(second, 1, second % 7)
    assert len(thinned) < len(exact) / 3
    for last_s in (0, 60, HOUR, 4 * HOUR, DAY, 30 * DAY):
        assert thinned.points(DAY, last_s, 20_700) == exact.points(DAY, last_s, 20_700)
