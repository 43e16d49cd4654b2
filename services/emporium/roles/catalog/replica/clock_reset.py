"""Sets cluster time to the voters' wall clocks, on request or automatically (PROTOCOL 3.3)."""

import math
from collections.abc import Generator
from typing import Any, Final

from emporium.core.contracts.health.verdict import MAX_CLOCK_OFFSET_S
from emporium.core.contracts.messages.clock import (
    MIN_RESET_MS,
    ClockReport,
    ClocksDiffer,
    ResetClock,
    ShiftClock,
)
from emporium.core.contracts.messages.failures import OutcomeUnknown
from emporium.core.contracts.rules.attributes import NO_ITEM_ATTRIBUTES
from emporium.core.contracts.rules.limits import LINEARIZABLE
from emporium.core.node.node import Context, GroupMember
from emporium.core.node.pending_requests import (
    Background,
    CommitCommand,
    HeldReply,
    Need,
    PendingRequests,
    ReadState,
    Steps,
    not_leader,
    unread,
)
from emporium.core.replication import wire
from emporium.core.replication.effects import DONE, READY, Answer
from emporium.roles.catalog.items.item import Item
from emporium.roles.catalog.state_machine import CatalogState

MAX_NAMED: Final = 20
AGREED_MS: Final = 15_000.0
"""How long the clocks must agree on an offset from cluster time before the leader resets it."""
SAMPLE_MS: Final = 200.0
MAX_OFFSET_MS: Final = 1_000 * MAX_CLOCK_OFFSET_S


class ClockFollower:
    """Resets cluster time at the leader after a lasting step forward of every reachable voter's
    clock, and when that step is undone. It needs no timer, because a leader runs `tick` for each
    heartbeat.

    Any other step back is only reported. If those clocks were wrong, following them would close an
    open sale, and a replica that starts after their correction would expire the holds, because it
    takes the correction for an outage.
    """

    def __init__(self, state: CatalogState, pending: PendingRequests) -> None:
        self._state, self._pending = state, pending
        self._sample_at = -math.inf
        self._offset_ms, self._since = 0, math.inf  # the observed offset, and when it began

    def tick(self, context: Context) -> None:
        """Compare the clocks with cluster time, and commit a reset if one is due."""
        if not context.leading or self._state.level < ShiftClock.min_level:
            self._since = math.inf
        elif context.now >= self._sample_at and isinstance(context, GroupMember):
            self._sample_at = context.now + SAMPLE_MS
            self._sample(context, *context.wall_clocks(unanimous=True))

    def _sample(self, context: Context, agreed: int, clocks: dict[int, int]) -> None:
        time = _log_time(self._state, context) + self._state.clock_shift
        # Reset only if every clock differs from cluster time, including the leader's own. The other
        # voters' clocks are read from their heartbeats, so delayed heartbeats would otherwise look
        # like clocks that have jumped back.
        if not agreed or any(abs(clock - time) <= MAX_OFFSET_MS for clock in clocks.values()):
            self._since = math.inf
        elif self._since == math.inf or abs(agreed - time - self._offset_ms) > MAX_OFFSET_MS:
            self._offset_ms, self._since = agreed - time, context.now
        elif context.now - self._since >= AGREED_MS:
            self._since = math.inf
            self._pending.run(context, self._reset(context, agreed), math.inf)

    def _reset(self, context: Context, agreed: int) -> Background:
        log_time = _log_time(self._state, context)
        shift = agreed - log_time
        if shift > self._state.clock_shift:
            yield from _commit(self._state, context, agreed, "automatically")
        elif any(
            earlier >= 0 and abs(shift - earlier) <= MAX_OFFSET_MS
            for earlier in self._state.ledger.shifts
        ):
            yield from _commit(self._state, context, max(agreed, log_time), "automatically")


def reset_clock(state: CatalogState, context: Context, request: ResetClock) -> Steps:
    """Serve `ResetClock` at the leader: set cluster time to the time on which the voters' wall
    clocks agree, and report the effect. A dry run only reports it."""
    answer: Answer = yield ReadState(LINEARIZABLE)
    if answer.status != READY:
        return unread(context, answer)
    if not context.leading or state.level < request.min_level:
        return not_leader(context)
    agreed, clocks = context.wall_clocks() if isinstance(context, GroupMember) else (0, {})
    if not agreed:
        return HeldReply(ClocksDiffer(tuple(sorted(clocks.items()))))
    step = agreed - _log_time(state, context) - state.clock_shift
    if abs(step) < MIN_RESET_MS:
        step = 0
    elif not request.dry_run:
        moved = yield from _commit(state, context, agreed, "on request")
        if moved is None:
            return HeldReply(OutcomeUnknown(""))
        step = moved
    return HeldReply(_report(state, agreed - step, agreed), context.applied)


def _log_time(state: CatalogState, context: Context) -> int:
    return max(state.stamp, context.clock)


def _commit(
    state: CatalogState, context: Context, time: int, how: str
) -> Generator[Need, Any, int | None]:
    """Set cluster time. Returns how far it has moved in ms, or None if the outcome is unknown."""
    stamp = _log_time(state, context)
    answer: Answer = yield CommitCommand(wire.encode(ShiftClock(stamp, time - stamp)))
    if answer.status != DONE or not isinstance(answer.fact, int):
        return None
    if answer.fact:
        context.report("clock_reset", f"cluster time moved by {answer.fact / 1000:+.1f} s {how}")
    return answer.fact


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
