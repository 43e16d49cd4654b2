"""Checks what the web page's buyers saw and paid against the store's orders. Does no I/O."""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any, Final

from emporium.admin.inspect.findings import Finding
from emporium.client.http_client import Order
from emporium.core.contracts.messages.events import CONFIRMED
from tests.benchmarks.page_rush.visitors import Buyer

PROMPT_S: Final = 2
PROMPT_PERCENT: Final = 95

Objects = Sequence[dict[str, Any]]
"""A list of JSON objects from Stripe's API, such as checkout sessions or refunds."""


def promptness(buyers: Sequence[Buyer]) -> Finding:
    """Check the share of buyers with a prompt answer. A buyer without any answer counts as late."""
    prompt = sum(each.answer_s <= PROMPT_S for each in buyers)
    return Finding(
        f"{PROMPT_PERCENT}% of the buyers know within {PROMPT_S} s whether they have a seat",
        100 * prompt >= PROMPT_PERCENT * len(buyers),
        f"{prompt / len(buyers):.1%}, {prompt:,} of {len(buyers):,}",
    )


def wrong_payments(sessions: Objects, refunds: Objects, orders: Sequence[Order]) -> Iterator[str]:
    """Describe each order whose payments, less refunds, differ from its confirmed total."""
    refunded: Counter[str] = Counter()
    for each in refunds:
        refunded[each["payment_intent"]] += each["amount"]
    paid: Counter[int] = Counter()
    for each in sessions:
        if each["payment_status"] == "paid":
            paid[_number(each)] += each["amount_total"] - refunded[each["payment_intent"]]
    worth = Counter({each.number: each.total for each in orders if each.state == CONFIRMED})
    for number in sorted(paid.keys() | worth.keys()):
        if paid[number] != worth[number]:
            yield f"order {number} is worth {worth[number]}, but {paid[number]} is paid"


def wrong_outcomes(
    buyers: Sequence[Buyer], sessions: Objects, orders: Sequence[Order]
) -> Iterator[str]:
    """Describe each wrong outcome. A buyer who paid must own the chosen tickets, and see them
    unless they closed the tab. No other buyer may own or see any."""
    tickets = {each.number: each.quantity for each in orders if each.state == CONFIRMED}
    numbers = {each["id"]: _number(each) for each in sessions}
    for buyer in buyers:
        owned, seen = tickets.pop(numbers.get(buyer.session, 0), 0), buyer.states.count(CONFIRMED)
        paid = buyer.quantity * buyer.has_paid
        if (owned, seen) != (paid, buyer.has_paid and not buyer.closes_tab):
            yield f"{buyer.address} paid for {paid} tickets, has {owned}, and saw {buyer.states}"
    for number in tickets:
        yield f"no buyer was told of order {number}"


def _number(session: dict[str, Any]) -> int:
    return int(session["metadata"]["emporium_order"])
