"""The state transitions of an order, and what each does to the stock (PROTOCOL 6.3).

The states are:

    new ──► held ──► expired
     │       │ └───► cancelled
     │       ▼          ▲
     └─► confirmed ─────┘
"""

from functools import cache
from typing import Final, NamedTuple

from emporium.core.replication.feature_levels import unsupported

NEW: Final = ""


class Transition(NamedTuple):
    """The effect of a transition. For each order line, the item's ordered and held units change by
    the line's quantity times `ordered` and `held`. Ordered units leave the stock, or enter it if
    the customer sells. Each transition is recorded as a ledger event, which is looked up by the
    order's number and the label `slot` (see `ledger/event_keys.py`). An order has at most one event
    per label. The event that places an order has no label, and is looked up by the client's
    idempotency key."""

    ordered: int
    held: int
    slot: str = ""


TRANSITIONS: Final = {
    (NEW, "held"): Transition(ordered=1, held=1),
    (NEW, "confirmed"): Transition(ordered=1, held=0),
    ("held", "confirmed"): Transition(ordered=0, held=-1, slot="confirmed"),
    ("held", "cancelled"): Transition(ordered=-1, held=-1, slot="released"),
    ("held", "expired"): Transition(ordered=-1, held=-1, slot="released"),
    ("confirmed", "cancelled"): Transition(ordered=-1, held=0, slot="released"),
}
"""The allowed transitions, by previous and new state. Each transition is listed after all that can
precede it."""

LATER_SLOTS: Final = {
    state: tuple(
        dict.fromkeys(each.slot for (was, _), each in reversed(TRANSITIONS.items()) if was == state)
    )
    for _, state in TRANSITIONS
}
"""For each state, the slots of the transitions out of it, latest first ("released" before
"confirmed"). The first of these slots that has an event gives the order's current state."""


def transition(previous: str, state: str) -> Transition:
    """Look up the transition from `previous` to `state`. Raises Unsupported if there is none."""
    try:
        return TRANSITIONS[previous, state]
    except KeyError:
        raise unsupported.unknown("transition", (previous, state)) from None


@cache
def stock_effect(previous: str, state: str, side: str) -> tuple[int, int, int]:
    """What each unit of a line adds to its item's units bought, sold back and held."""
    ordered, held, _ = transition(previous, state)
    return (0, ordered, held) if side == "sell" else (ordered, 0, held)
