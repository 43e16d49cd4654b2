"""Sets cluster time to the voters' wall clocks, at an operator's request (PROTOCOL 3.3)."""

from __future__ import annotations

from typing import Final

from emporium.catalog.inventory import Item
from emporium.catalog.state_machine import CatalogState
from emporium.contracts._attributes import NO_ITEM_ATTRIBUTES
from emporium.contracts._clock import (
    MIN_RESET_MS,
    ClockReport,
    ClocksDiffer,
    ResetClock,
    ShiftClock,
)
from emporium.contracts.failures import OutcomeUnknown
from emporium.contracts.limits import LINEARIZABLE
from emporium.node.node import Context, GroupMember
from emporium.node.pending_requests import (
    CommitCommand,
    HeldReply,
    ReadState,
    Steps,
    not_leader,
    unread,
)
from emporium.replication import wire
from emporium.replication.effects import DONE, READY, Answer

MAX_NAMED: Final = 20


def reset_clock(state: CatalogState, context: Context, request: ResetClock) -> Steps:
    """Serve the request at the leader."""
    answer: Answer = yield ReadState(LINEARIZABLE)
    if answer.status != READY:
        return unread(context, answer)
    if not context.leading or state.level < request.min_level:
        return not_leader(context)
    agreed, clocks = context.wall_clocks() if isinstance(context, GroupMember) else (0, {})
    if not agreed:
        return HeldReply(ClocksDiffer(tuple(sorted(clocks.items()))))
    stamp = max(state.stamp, context.clock)
    step = agreed - stamp - state.clock_shift
    if abs(step) < MIN_RESET_MS:
        step = 0
    elif not request.dry_run:
        answer = yield CommitCommand(wire.encode(ShiftClock(stamp, agreed - stamp)))
        if answer.status != DONE or not isinstance(answer.fact, int):
            return HeldReply(OutcomeUnknown(""))
        step = answer.fact
    return HeldReply(_report(state, agreed - step, agreed), context.applied)


def _report(state: CatalogState, before: int, after: int) -> ClockReport:
    changed: dict[bool, list[str]] = {True: [], False: []}
    for item in state.inventory.all() if before != after else ():
        may_change = item.attributes is not NO_ITEM_ATTRIBUTES and item.on_sale
        if may_change and (is_open := _is_open(item, after)) != _is_open(item, before):
            changed[is_open].append(item.item)
    opening, closing = ((len(names), tuple(names[:MAX_NAMED])) for names in changed.values())
    return ClockReport(before, after, len(state.holds), *opening, *closing)


def _is_open(item: Item, time: int) -> bool:
    window = item.attributes
    return window.sale_starts_at <= time and not 0 < window.sale_ends_at <= time
