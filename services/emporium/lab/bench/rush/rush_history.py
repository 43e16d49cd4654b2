"""Verifies every stock level that a buyer saw during the ticket rush benchmark.

The buyers' requests and responses are converted into a history for `lab.checkers.shop`, which
compares them with the store's event feed.
"""

from collections.abc import Iterator, Sequence

from emporium.admin.inspect.findings import Finding
from emporium.core.contracts.messages.events import CANCELLED, CONFIRMED
from emporium.core.contracts.messages.shop_requests import CartLine, PlaceOrder, SettleOrder
from emporium.lab.checkers import shop
from emporium.lab.checkers.shop_history import Call, Event, Page, ReadAvailability, SeenOrder
from emporium.lab.workload.crowd import CONFIRM, TICKET, Crowd

NAME = "every stock figure was true during its request"


def check(crowd: Crowd, events: Sequence[Event]) -> Finding:
    """Check the stock levels that buyers saw against `events`, the complete event feed."""
    if not crowd.seen_stock:
        return Finding(NAME, passed=False, detail="no response had a stock figure")
    start = next((n for n, e in enumerate(events) if isinstance(e.subject, SeenOrder)), len(events))
    finding = shop.check(list(_calls(crowd, events)), events, start=start)
    return Finding(NAME, finding.passed, finding.detail.partition("\n")[0])


def _calls(crowd: Crowd, events: Sequence[Event]) -> Iterator[Call]:
    orders = [each.subject for each in events if isinstance(each.subject, SeenOrder)]
    in_state = {(each.number, each.state): each for each in orders}
    request: PlaceOrder | SettleOrder
    for purchase, sent_s, answered_s, state, is_checkout in crowd.acknowledged:
        if is_checkout:
            pays = purchase.checkout == CONFIRM
            request = SettleOrder(purchase.key, purchase.number, CONFIRMED if pays else CANCELLED)
        else:
            lines = (CartLine(purchase.item, purchase.quantity),)
            request = PlaceOrder(purchase.key, lines, purchase.customer, crowd.size.hold_s)
        response = in_state.get((purchase.number, state)) or Page(())
        yield Call(purchase.customer, _ns(sent_s), _ns(answered_s), request, response)
    reads = {item: ReadAvailability(item) for item in (TICKET, *crowd.size.offered)}
    for purchase, sent_s, answered_s, seen in crowd.seen_stock:
        yield Call(purchase.customer, _ns(sent_s), _ns(answered_s), reads[purchase.item], seen)


def _ns(seconds: float) -> int:
    return round(seconds * 1e9)
