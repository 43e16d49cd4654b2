"""Keeps the tables of rejections within their limits, at the leader (PROTOCOL 3.3)."""

import math
from collections.abc import Callable

from emporium.core.contracts.messages.catalog_requests import BUY, TakeStock
from emporium.core.contracts.messages.failures import RETRY_AFTER_MS, Overloaded
from emporium.core.contracts.messages.housekeeping import LimitRejections
from emporium.core.contracts.messages.shop_requests import PlaceOrder, Rejection, SettleOrder
from emporium.core.contracts.rules.plain_purchases import as_cart
from emporium.core.node.node import Context
from emporium.core.node.pending_requests import Background, CommitCommand, PendingRequests
from emporium.core.replication import wire
from emporium.roles.catalog.idempotency import overflow
from emporium.roles.catalog.state_machine import CatalogState


class RejectionLimits:
    """Logs `limits`, which `apply` then enforces. `stamp` returns the current log time."""

    def __init__(
        self,
        state: CatalogState,
        pending: PendingRequests,
        limits: LimitRejections,
        stamp: Callable[[Context], int],
    ) -> None:
        self._state, self._pending, self._limits, self._stamp = state, pending, limits, stamp
        self._proposing = False
        self._early = False  # whether an order has come before its sale window

    def observe(self, result: object) -> None:
        """Note the result of an order. Early orders need the overflow table."""
        rejection = getattr(result, "rejection", result)
        self._early |= isinstance(rejection, Rejection) and overflow.is_early(rejection)

    def propose(self, context: Context, open_orders: int) -> None:
        """Propose the limits when the store first needs the overflow table, and again whenever this
        leader's limits differ from the committed limits."""
        state, logged = self._state, self._state.overflow.limits
        has_space = len(state.refusals) + open_orders <= self._limits.max_kept
        if (logged is None and has_space and not self._early) or self._proposing:
            return
        if logged != self._limits and state.level >= self._limits.min_level:
            self._pending.run(context, self._commit(), math.inf)

    def _commit(self) -> Background:
        self._proposing = True
        yield CommitCommand(wire.encode(self._limits))
        self._proposing = False

    def without_room(
        self, asked: TakeStock | PlaceOrder | SettleOrder, context: Context
    ) -> Overloaded | None:
        """Below the feature level of `LimitRejections`, ask for a retry if the order would be
        rejected while the table is full. If the client got a rejection that is not stored, a
        delayed attempt with the same key could still buy.

        Expired rejections count as free space. Only `apply` deletes them, and a sold-out shop's
        only commands are orders that will be rejected."""
        state = self._state
        if state.level >= self._limits.min_level or isinstance(asked, SettleOrder):
            return None
        stamp = self._stamp(context)
        wait_ms = state.refusals.room_at(self._limits.max_kept) - stamp
        if wait_ms <= 0 or state.known(asked):
            return None
        cart, side = (as_cart(asked), asked.side) if isinstance(asked, TakeStock) else (asked, BUY)
        rule = state.ordering.rule
        basket = rule.basket(cart, stamp)
        if rule.rejection(cart, basket, side, sells_within_stock=state.sells_within_stock):
            return Overloaded(max(wait_ms, RETRY_AFTER_MS))
        return None
