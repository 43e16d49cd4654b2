"""Checks that no purchase was lost, duplicated or oversold, and that the replicas agree.

Each check is a pure function of digests (each replica's summary of its state), orders and a
history, and returns a `Finding`. In a busy store, each digest must be compared with the orders at
its own position of the ledger.
"""

from collections import Counter
from collections.abc import Callable, Container, Iterable, Mapping, Sequence

from emporium.admin.inspect.digests import Digest
from emporium.admin.inspect.findings import Finding
from emporium.client.orders import BUY, SELL, Line, Order
from emporium.core.contracts.messages.events import RELEASED
from emporium.core.ops.terminal import plural
from emporium.lab.checkers.history import REFUSED, Operation

SHOWN = 5
"""The maximum number of failures that a finding lists."""


def _finding(name: str, wrong: Sequence[str], passed: str) -> Finding:
    if not wrong:
        return Finding(name, passed=True, detail=passed)
    more = f"; and {len(wrong) - SHOWN} more" if len(wrong) > SHOWN else ""
    return Finding(name, passed=False, detail="; ".join(wrong[:SHOWN]) + more)


def numbers_without_gap(orders: Iterable[Order], length: int) -> Finding:
    """Check that the order numbers are 1 to `length` (the ledger's order count), each once."""
    counts = Counter(order.number for order in orders)
    newest = max(counts, default=0)
    wrong = [f"order {number} is missing" for number in range(1, newest + 1) if not counts[number]]
    wrong += [f"order {n} occurs {count} times" for n, count in counts.items() if count > 1]
    wrong += [f"order number {number} is below 1" for number in counts if number < 1]
    if newest != length:
        wrong.append(f"the newest order is {newest}, but the ledger has {length} sales")
    return _finding("order numbers without gap", wrong, f"1 to {newest}")


def one_order_per_request(orders: Iterable[Order]) -> Finding:
    """Check that no idempotency key has two orders, so that no client paid twice."""
    counts = Counter(order.request_id for order in orders)
    wrong = [f"request {name} has {count} orders" for name, count in counts.items() if count > 1]
    return _finding("no duplicate order", wrong, plural(len(counts), "idempotency key"))


def acknowledged_are_there(orders: Iterable[Order], history: Iterable[Operation]) -> Finding:
    """Check that every acknowledged purchase has a matching order, and that no rejected purchase
    has an order."""
    by_request = {order.request_id: order for order in orders}
    wrong, count = [], 0
    for operation in history:
        order = by_request.get(operation.request_id)
        if operation.acknowledged:
            count += 1
            wrong += _contradictions(operation, order)
        elif operation.kind in (BUY, SELL) and operation.outcome == REFUSED and order is not None:
            wrong.append(f"rejected purchase {operation.request_id} became order {order.number}")
    return _finding("no acknowledged purchase lost", wrong, f"{count} acknowledged, all present")


def _contradictions(operation: Operation, order: Order | None) -> list[str]:
    name = f"{operation.request_id} (order {operation.number or 'number unknown'})"
    if order is None:
        return [f"acknowledged {name} is lost"]
    answer = (operation.number or order.number, operation.item, operation.quantity, operation.kind)
    if answer != (order.number, order.item, order.quantity, order.side):
        return [f"acknowledged {name} differs from the stored {order}"]
    return []


def conserved(digests: Iterable[Digest], orders_at: Callable[[Digest], Iterable[Order]]) -> Finding:
    """Check that stock = initial + restocked + sold back - bought, for each item on every catalog
    replica. Each replica's totals of bought and sold-back units must also match the orders at
    its position of the ledger, which `orders_at` returns."""
    wrong, count = [], 0
    for digest in digests:
        bought, sold = _totals(orders_at(digest))
        if digest.role != "catalog":
            wrong += _order_errors(digest, bought, sold)
            continue
        count += 1
        if not digest.inventory:
            wrong.append(f"{digest.name} reports no inventory")
        for item, counts in digest.inventory.items():
            wrong += _item_errors(digest.name, item, counts, bought[item], sold[item])
        wrong += [
            f"{digest.name}: item {item} has orders but is not in the catalog"
            for item in bought
            if item not in digest.inventory
        ]
    if not count:
        wrong.append("no catalog replica reports its state")
    detail = f"stock matches the orders on {plural(count, 'catalog replica')}"
    return _finding("conservation", wrong, detail)


def _order_errors(digest: Digest, bought: Counter[str], sold: Counter[str]) -> list[str]:
    """Compare an order replica's totals per item, if it reports any, with the orders' totals."""
    if not digest.inventory:
        return []
    items = sorted({*digest.inventory, *bought, *sold})
    sums = [digest.inventory.get(item, {}) for item in items]
    return [
        f"{digest.name}, item {item}: totals are {dict(own)},"
        f" but the orders add up to {bought[item]} bought and {sold[item]} sold back"
        for item, own in zip(items, sums, strict=True)
        if (own.get("bought", 0), own.get("sold_back", 0)) != (bought[item], sold[item])
    ]


def _totals(orders: Iterable[Order]) -> tuple[Counter[str], Counter[str]]:
    bought: Counter[str] = Counter()
    sold: Counter[str] = Counter()
    for order in orders:
        for line in _kept_lines(order):
            (bought if order.side == BUY else sold)[line.item] += line.quantity
    return bought, sold


def _kept_lines(order: Order) -> tuple[Line, ...]:
    """The order's lines and used items. Empty if the order was cancelled or has expired."""
    if order.state in RELEASED:
        return ()
    return (order.lines or (Line(order.item, order.quantity),)) + order.used


def _item_errors(
    name: str, item: str, counts: Mapping[str, int], bought: int, sold: int
) -> list[str]:
    wrong = []
    expected = counts["initial"] + counts["restocked"] + counts["sold_back"] - counts["bought"]
    if counts["stock"] != expected:
        wrong.append(f"{name}, item {item}: stock {counts['stock']}, expected {expected}")
    if counts["bought"] != bought or counts["sold_back"] != sold:
        wrong.append(
            f"{name}, item {item}: bought {counts['bought']} and sold back {counts['sold_back']},"
            f" but the orders add up to {bought} and {sold}"
        )
    return wrong


def nothing_oversold(
    digests: Iterable[Digest], orders: Iterable[Order], reduced: Container[str] = ()
) -> Finding:
    """Check that no stock is negative, either at the end or during a replay of the orders,
    which must be those at the newest catalog digest.

    The times of restocks are unknown, so the replay applies them all first. An operator may have
    lowered the stock of the `reduced` items. Applying that first could make a valid order look
    oversold, so only the final stock of these items is checked.
    """
    wrong, inventory = [], {}
    for digest in sorted(digests, key=lambda digest: digest.applied):
        if digest.role == "catalog":
            inventory = dict(digest.inventory)
            for item, counts in digest.inventory.items():
                if counts["stock"] < 0:
                    wrong.append(f"{digest.name}, item {item}: stock {counts['stock']}")
    stock = {item: each["initial"] + each["restocked"] for item, each in inventory.items()}
    for order in sorted(orders, key=lambda order: order.number):
        for item, quantity, _ in _kept_lines(order):
            stock[item] = stock.get(item, 0) + (-quantity if order.side == BUY else quantity)
            if stock[item] < 0 and item not in reduced:
                wrong.append(f"order {order.number} of item {item} leaves a stock of {stock[item]}")
    return _finding("nothing oversold", wrong, f"{len(stock)} items")


def replicas_equal(digests: Iterable[Digest]) -> Finding:
    """Check that the replicas of a group have the same applied index, digest and ledger, and that
    the catalog and order groups have the same ledger."""
    replicas = list(digests)
    wrong = []
    for role in sorted({digest.role for digest in replicas}):
        group = [digest for digest in replicas if digest.role == role]
        first = group[0]
        for other in group[1:]:
            for field in ("applied", "digest", "length", "chain"):
                ours, theirs = getattr(first, field), getattr(other, field)
                if ours != theirs:
                    wrong.append(f"{field}: {first.name} {ours}, {other.name} {theirs}")
    # Compare the ledgers of the two groups. The hash is ignored until there is an order. `length`
    # counts only orders, so the row count is needed to notice a missing cancellation.
    ledgers = {
        (each.length, each.rows or each.length, each.chain if each.length else "")
        for each in replicas
    }
    if len(ledgers) > 1 and not wrong:
        wrong.append(f"the groups' ledgers differ: {sorted(ledgers)}")
    return _finding("replicas equal", wrong, f"{len(replicas)} replicas")
