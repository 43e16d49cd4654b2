"""The state transitions of an order, and what each does to the stock (PROTOCOL 6.3).

The states are:

    new ──► held ──► expired
     │       │ └───► cancelled
     │       ▼          ▲
     └─► confirmed ─────┘
"""

from __future__ import annotations

from functools import cache
from typing import Final, NamedTuple

from emporium.replication import unsupported

NEW: Final = ""


class Transition(NamedTuple):
    """The effect of a transition. `ordered` and `held` are multiplied by each line's quantity.
    `ordered` units leave the stock, or enter it if the customer sells. `slot` names the event's key
    in the row index (see `ledger/event_keys.py`); an order uses each slot at most once. A new
    order's event has the client's key instead."""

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
