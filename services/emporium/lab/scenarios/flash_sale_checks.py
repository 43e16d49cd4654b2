"""The flash sale's checks: pure functions over its customers, orders, items and feed."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace

from emporium.admin.inspect.findings import Finding
from emporium.client._types import OrderState
from emporium.client.catalog import stock_of
from emporium.client.http_client import Event, Order, ReadItem
from emporium.core.contracts.messages.catalog_requests import OUT_OF_STOCK
from emporium.core.contracts.messages.events import CONFIRMED, EXPIRED
from emporium.lab.checkers.orders import in_full
from emporium.lab.scenarios.feed_consumer import FeedConsumer
from emporium.lab.scenarios.flash_sale_customers import LIMIT, Customer

SHOWN = 5


def check_sale(
    tickets: int, customers: Sequence[Customer], orders: Sequence[Order]
) -> list[Finding]:
    """Compare the sale's stored `orders` with the outcomes that its customers saw."""
    bought: Counter[str] = Counter()
    for order in orders:
        if order.state == CONFIRMED:
            bought[order.customer] += order.quantity
    excess = [f"{name} bought {count}" for name, count in bought.items() if count > LIMIT]
    attempts = [attempt for each in customers for attempt in each.excess]
    excess += [f"accepted {attempt}" for attempt in attempts if isinstance(attempt, Order)]
    return [
        Finding(
            f"exactly {tickets:,} tickets sold",
            bought.total() == tickets,
            f"{bought.total():,} to {len(bought):,} customers",
        ),
        _finding("no customer exceeds the limit", excess, f"{len(attempts)} attempts rejected"),
        _finding(
            "paid holds are confirmed and abandoned holds expire",
            list(_wrong_outcomes(customers, orders)),
            f"{len(orders)} orders",
        ),
    ]


def _wrong_outcomes(customers: Sequence[Customer], orders: Sequence[Order]) -> Iterator[str]:
    unclaimed = {order.number: order for order in orders}
    for customer in customers:
        for rejection in customer.rejections:
            if rejection.reason != OUT_OF_STOCK or (rejection.available or 0) >= customer.quantity:
                yield f"{customer.name} got {rejection}"
        if customer.order is None:
            continue
        state: OrderState = EXPIRED if customer.abandons else CONFIRMED
        expected = replace(customer.order, state=state, customer=customer.name)
        if in_full(stored := unclaimed.pop(expected.number, None)) != in_full(expected):
            yield f"expected {expected}, found {stored}"
        payment = customer.payment
        if payment is None or payment.state != state:
            yield f"confirming order {expected.number}, which must end {state}, returned {payment}"
    for order in unclaimed.values():
        yield f"no customer was told of {order}"


def check_feed(
    consumer: FeedConsumer,
    items: Sequence[ReadItem],
    orders: Sequence[Order],
    later: Sequence[Event] = (),
) -> list[Finding]:
    """Compare the consumer's state with all items and orders of the store. `later` are the events
    that other clients caused while those were listed, so an entry may be as of any of them."""
    stock = {item.item: (stock_of(item), item.held) for item in items}
    states = {order.number: order.state for order in orders}

    def rebuilt(item: str) -> tuple[int, int] | None:
        return (consumer.stock[item], consumer.held[item]) if item in consumer.stock else None

    wrong_items = sorted({*stock, *consumer.stock})
    wrong_orders = sorted({*states, *consumer.states})
    for event in (None, *later):
        if event is not None:
            consumer.apply(event)
        wrong_items = [each for each in wrong_items if stock.get(each) != rebuilt(each)]
        wrong_orders = [n for n in wrong_orders if states.get(n) != consumer.states.get(n)]
    differences = [
        f"item {item}: (stock, held) is {stock.get(item)}, but {rebuilt(item)} in the feed"
        for item in wrong_items
    ] + [
        f"order {number} is {states.get(number)}, but {consumer.states.get(number)} in the feed"
        for number in wrong_orders
    ]
    return [
        _finding(
            "the feed is ordered and without gaps",
            consumer.violations,
            f"{len(consumer.ids):,} events",
        ),
        _finding("the feed rebuilds the stock and orders", differences, f"{len(items):,} items"),
    ]


def _finding(name: str, violations: Sequence[str], summary: str) -> Finding:
    return Finding(name, not violations, "; ".join(violations[:SHOWN]) or summary)
