"""The checks of `emporium bench rush`, which compare buyers' responses with the store's state."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from emporium.admin.inspect.findings import Finding
from emporium.client.http_client import Order
from emporium.core.contracts.messages.catalog_requests import OUT_OF_STOCK
from emporium.core.contracts.messages.events import CONFIRMED, EXPIRED, HELD
from emporium.core.contracts.messages.shop_requests import CUSTOMER_LIMIT
from emporium.lab.workload.crowd import LIMIT, REJECTED, Purchase

SHOWN = 3
CHART_LIMITS_MIB = {"frontend": 512, "cache": 256, "catalog": 1280, "order": 384}


@dataclass(frozen=True, slots=True)
class Stored:
    """The store's state after the rush. `elections` is the increase of each group's epoch, except
    that the failover after the leader kill counts as 1, even if it took several epochs."""

    orders: Sequence[Order]
    stock: int
    held: int
    elections: dict[str, int]
    audit: bool | None


def check(tickets: int, purchases: Sequence[Purchase], stored: Stored) -> list[Finding]:
    """Check the buyers' `purchases` against the store's final state. Returns a finding per
    check."""
    wrong = list(_wrong_outcomes(purchases, stored.orders))
    return check_sale(tickets, stored, wrong, f"{len(purchases):,} keys")


def check_sale(tickets: int, stored: Stored, wrong: Sequence[str], asked: str) -> list[Finding]:
    """Run the checks common to both rushes: through the API, and through the example shop.

    `wrong` describes the incorrect outcomes that buyers received, and `asked` summarizes the
    requests, for example "100 visitors".
    """
    bought: Counter[str] = Counter()
    for order in stored.orders:
        if order.state == CONFIRMED:
            bought[order.customer] += order.quantity
    excess = [f"{name} bought {count}" for name, count in bought.items() if count > LIMIT]
    return [
        Finding(
            f"exactly {tickets:,} tickets sold",
            (bought.total(), stored.stock, stored.held) == (tickets, 0, 0),
            f"{bought.total():,} confirmed, {stored.stock:,} in stock, {stored.held:,} held",
        ),
        finding("no customer exceeds the limit", excess, f"{len(bought):,} customers"),
        finding("every buyer got a true outcome", wrong, f"{asked}, {len(stored.orders):,} orders"),
        Finding(
            "the kill caused the only election",
            stored.elections == {"catalog": 1, "order": 0},
            ", ".join(f"{role} {count}" for role, count in stored.elections.items()),
        ),
        Finding(
            "the audit is good",
            stored.audit is True,
            {True: "good", False: "bad", None: "inconclusive"}[stored.audit],
        ),
    ]


def check_memory(figures: Mapping[str, float | None]) -> Finding:
    """Compare each role's peak memory with the Helm chart's default limit."""
    problems, fullest = [], 0.0
    for role, limit in CHART_LIMITS_MIB.items():
        peak_mib = (figures[f"{role}_peak_mb"] or 0) * 1e6 / 2**20
        fullest = max(fullest, peak_mib / limit)
        if not peak_mib:
            problems.append(f"{role} was not measured")
        elif peak_mib > limit:
            problems.append(f"{role} took {peak_mib:.0f} of {limit} MiB")
    return finding(
        "workers stay within the chart's memory limits", problems, f"at most {fullest:.0%}"
    )


def _wrong_outcomes(purchases: Sequence[Purchase], orders: Sequence[Order]) -> Iterator[str]:
    unclaimed = {order.number: order for order in orders}
    by_key = {order.request_id: order for order in orders}
    ordered: Counter[str] = Counter()  # units ordered so far by each customer, in any state
    for each in purchases:
        who = f"{each.customer} (key {each.key})"
        found = None
        if (order := by_key.get(each.key)) is not None:
            unclaimed.pop(order.number, None)
            found = (order.number, order.customer, order.quantity, order.state)
        if not each.seen_state:
            yield f"{who} got no answer"
        elif each.seen_state == REJECTED:
            sold_out = each.reason == OUT_OF_STOCK and each.available < each.quantity
            over = each.reason == CUSTOMER_LIMIT and ordered[each.customer] + each.quantity > LIMIT
            if order is not None:
                yield f"{who} was rejected, but has order {order.number}"
            elif not sold_out and not over:
                yield f"{who} was rejected with the false reason {each.reason}"
        else:
            ordered[each.customer] += each.quantity
            state = EXPIRED if each.seen_state == HELD else each.seen_state
            if found != (expected := (each.number, each.customer, each.quantity, state)):
                yield f"{who} expects the order {expected}, but the store has {found or 'none'}"
    for number in unclaimed:
        yield f"no buyer was told of order {number}"


def finding(name: str, violations: Sequence[str], summary: str) -> Finding:
    """A finding that passes with `summary`, or fails and lists the first violations."""
    failure = f"{len(violations):,} wrong: {'; '.join(violations[:SHOWN])}"
    return Finding(name, not violations, failure if violations else summary)
