"""Converts order requests into history operations, and counts a history's orders by kind."""

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Any, Final

import msgspec

from emporium.client.http_client import Order, Recorded, Refused, Unknown
from emporium.core.contracts.messages.events import CANCELLED, CONFIRMED, EXPIRED
from emporium.lab.checkers import history
from emporium.lab.checkers.history import Operation

CONFIRM: Final = "confirm"
CANCEL: Final = "cancel"
RETRY: Final = "retry"
"""The kind of operation that resends an acknowledged order with the same idempotency key. It does
not count as a purchase."""

PLAIN: Final = "plain purchases"
CARTS: Final = "carts"
HOLDS: Final = "holds"
RETRIES: Final = "retries"
LATER_STATES: Final = {
    PLAIN: (CANCELLED,),
    CARTS: (CANCELLED,),
    HOLDS: (CONFIRMED, CANCELLED, EXPIRED),
    RETRIES: (),
}

Outcome = Order | Recorded | Refused | Unknown


def operation(
    process: str, kind: str, request: Mapping[str, Any], invoked: int, outcome: Outcome
) -> Operation:
    """Build the operation for a write that has just returned. `request` has the arguments of
    `Client.buy` or `Client.place_order`, and the order's `number` for a confirmation or
    cancellation. With several lines, `item` is empty unless a rejection names an item."""
    lines = lines_of(request)
    item = lines[0][0] if len(lines) == 1 else ""
    if isinstance(outcome, Order | Recorded):
        result, number, repeated, reason = history.OK, outcome.number, outcome.repeated, ""
    else:
        result, number, repeated, reason = history.UNKNOWN, 0, False, outcome.reason
    if isinstance(outcome, Refused):
        result, item = history.REFUSED, item or outcome.item
    return Operation(
        process=process,
        kind=kind,
        item=item,
        invoked=invoked,
        returned=None if isinstance(outcome, Unknown) else history.now_ns(),
        outcome=result,
        request_id=outcome.request_id,
        quantity=sum(line[1] for line in lines),
        number=number,
        repeated=repeated,
        reason=reason,
        request=request,
        response=msgspec.to_builtins(outcome),
    )


def lines_of(request: Mapping[str, Any]) -> list[tuple[Any, ...]]:
    """The item, the quantity and possibly the price of each line, for a cart or a plain
    purchase."""
    return list(request.get("lines") or [(request["item"], request["quantity"])])


class Tally:
    """Counts a history's acknowledged orders by kind, and by the last state that clients saw."""

    def __init__(self, operations: Iterable[Operation]) -> None:
        kinds: dict[str, str] = {}
        states: dict[str, list[str]] = {}
        self._counts: Counter[tuple[str, str]] = Counter()
        for each in operations:
            request = each.request
            if each.acknowledged:
                cart = HOLDS if request.get("hold_seconds") else CARTS
                kinds[each.request_id] = cart if "lines" in request else PLAIN
            if state := each.response.get("state"):
                states.setdefault(each.request_id, []).append(state)
            self._counts[RETRIES, ""] += each.kind == RETRY and each.outcome == history.OK
        for key, kind in kinds.items():
            self._counts.update((kind, state) for state in ("", *states.get(key, [])[-1:]))
        self._seen = {(kind, state) for key, kind in kinds.items() for state in states.get(key, [])}

    def missing(self) -> list[str]:
        """The kinds and states of orders that never occurred, such as "expired holds"."""
        return [
            f"{state} {kind}".strip()
            for kind, states in LATER_STATES.items()
            for state in ("", *states)
            if not self._counts[kind, state] and (kind, state) not in self._seen
        ]

    def __str__(self) -> str:
        """Format the counts, for example "9 plain purchases, 5 holds (3 confirmed, 2 expired)"."""
        parts = []
        for kind, states in LATER_STATES.items():
            later = [f"{n:,} {state}" for state in states if (n := self._counts[kind, state])]
            if count := self._counts[kind, ""]:
                parts.append(f"{count:,} {kind}" + (f" ({', '.join(later)})" if later else ""))
        return ", ".join(parts)
