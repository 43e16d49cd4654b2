"""The flash sale's checks accept a correct sale and detect each kind of wrong sale."""

from dataclasses import replace

import pytest

from emporium import Event, Line, Order, ReadItem, Refused
from emporium.lab.scenarios.feed_consumer import FeedConsumer
from emporium.lab.scenarios.flash_sale_checks import check_feed, check_sale
from emporium.lab.scenarios.flash_sale_customers import Customer

ITEM = ReadItem("t", "t", "", 1, 2, 0, cached=False)
EXPIRED = Order(1, "a", "t", 1, "buy", "expired", "customer-0", (Line("t", 1),))
PAID = Order(2, "b", "t", 2, "buy", "confirmed", "customer-1", (Line("t", 2),))
EXTRA = replace(PAID, number=3)
LEAVER = Customer(0, EXPIRED, Refused("", "order_state", state="expired"))
BUYER = Customer(1, PAID, PAID)
FEED = [
    Event("0", "item.created", None, item=ITEM),
    Event("1", "order.held", None, replace(EXPIRED, state="held")),
    Event("2", "order.expired", None, EXPIRED, previous_state="held"),
    Event("3", "order.held", None, replace(PAID, state="held")),
    Event("4", "order.confirmed", None, PAID, previous_state="held"),
]


@pytest.mark.parametrize(
    ("customers", "orders", "passed"),
    [
        ([LEAVER, BUYER], [EXPIRED, PAID], [True, True, True]),
        ([LEAVER, BUYER], [EXPIRED], [False, True, False]),
        ([LEAVER, BUYER], [EXPIRED, PAID, EXTRA], [False, False, False]),
        ([replace(BUYER, excess=[EXTRA])], [PAID], [True, False, True]),
        ([replace(LEAVER, payment=PAID), BUYER], [EXPIRED, PAID], [True, True, False]),
        (
            [BUYER, Customer(2, rejections=[Refused("c", "out_of_stock", available=2)])],
            [PAID],
            [True, True, False],
        ),
    ],
    ids=["correct", "lost", "duplicate", "over limit", "late confirm", "wrong rejection"],
)
def test_sale_checks(customers, orders, passed):
    """The findings are the total, the limit and the outcomes."""
    assert [finding.passed for finding in check_sale(2, customers, orders)] == passed


@pytest.mark.parametrize(
    "change", [{"state": "held"}, {"customer": "another"}, {"lines": (Line("t", 1, 9),)}]
)
def test_a_stored_order_is_compared_in_full(change):
    """`==` ignores these fields."""
    assert not check_sale(2, [LEAVER, BUYER], [replace(EXPIRED, **change), PAID])[-1].passed


def _feed_passes(events):
    consumer = FeedConsumer()
    for event in events:
        consumer.apply(event)
    findings = check_feed(consumer, [replace(ITEM, stock=0)], [EXPIRED, PAID])
    return all(finding.passed for finding in findings)


@pytest.mark.parametrize("at", range(len(FEED)))
def test_any_missing_or_repeated_event_is_detected(at):
    """The complete feed passes."""
    assert _feed_passes(FEED)
    assert not _feed_passes(FEED[:at] + FEED[at + 1 :])
    assert not _feed_passes(FEED[: at + 1] + FEED[at:])


@pytest.mark.parametrize(("stock", "passed"), [(2, True), (0, True), (1, False)])
def test_a_listing_may_be_as_of_any_later_event(stock, passed):
    """It must not be older: the stock was 1 before the consumer's position."""
    consumer = FeedConsumer()
    for event in FEED[:3]:
        consumer.apply(event)
    findings = check_feed(consumer, [replace(ITEM, stock=stock)], [EXPIRED, PAID], FEED[3:])
    assert all(finding.passed for finding in findings) == passed


def test_the_consumer_counts_used_items():
    """The SDK separates them from the lines."""
    consumer = FeedConsumer()
    consumer.apply(replace(FEED[1], order=replace(FEED[1].order, used=(Line("hall", 2, 0),))))
    assert (consumer.stock["hall"], consumer.held["hall"]) == (-2, 2)
