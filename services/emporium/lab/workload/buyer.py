"""A buyer of the background load, which places orders and later confirms, cancels or retries them.

A buyer cycles through `PLANS`, so every kind of order occurs early in a run. The later steps of an
order wait for a random time, so that failovers fall between them.
"""

import itertools
import random
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Final

from emporium.client.http_client import Client, Order, Recorded, Refused, StoreError, Unknown
from emporium.client.orders import BUY, SELL
from emporium.contracts.edition import SHOP
from emporium.core.contracts.messages.events import EVENTS_LEVEL
from emporium.lab.checkers.history import Operation, now_ns
from emporium.lab.checkers.order_operations import CANCEL, CONFIRM, RETRY, Outcome, operation
from emporium.lab.scenarios.items import LOAD_ITEMS

SHORT_HOLD_S: Final = 1
LONG_HOLD_S: Final = 3_600
MAX_LINES: Final = 3
USUAL_QUANTITIES: Final = range(1, 11)
MAX_STEP_DELAY_S: Final = 0.2
LEVEL_POLL_S: Final = 0.5
CLOSE_S: Final = 10.0
"""The deadline of each request after the load has stopped."""


@dataclass(frozen=True, slots=True)
class Plan:
    """A kind of order, and the requests that follow its acknowledgement."""

    cart: bool = False
    hold_s: int | None = None
    steps: tuple[str, ...] = ()


PLAIN: Final = Plan()
PLANS: Final = (
    Plan(cart=True, hold_s=SHORT_HOLD_S, steps=(CONFIRM,)),  # confirms after the hold has expired
    Plan(steps=(CANCEL, RETRY)),
    Plan(cart=True, steps=(CANCEL,)),
    Plan(cart=True, hold_s=LONG_HOLD_S, steps=(CANCEL, CONFIRM)),
    Plan(cart=True, hold_s=LONG_HOLD_S, steps=(RETRY, CONFIRM)),
    PLAIN,
    Plan(cart=True, steps=(RETRY,)),
    PLAIN,
    Plan(cart=True, hold_s=LONG_HOLD_S, steps=(CONFIRM, CANCEL)),
    PLAIN,
    Plan(cart=True),
    PLAIN,
)


class StoreFeatures:
    """Tracks whether the store supports carts and requires a token for orders. Thread-safe."""

    def __init__(self, frontends: Sequence[str]) -> None:
        """Read the store's feature level and access settings. Raises StoreError."""
        self._frontends = frontends
        self._lock = threading.Lock()
        self._polled = time.monotonic()
        self._cluster = self._read(None)
        # Even a shop that lets anyone order requires a token to confirm or cancel.
        self.needs_token = self._cluster.get("edition") == SHOP or bool(
            self._cluster.get("access", {}).get("ordering_needs_token")
        )

    def has_carts(self) -> bool:
        """Whether carts are enabled. An upgrade can enable them at any time, so until then one
        caller at a time polls the store."""
        if not self._enabled() and self._lock.acquire(blocking=False):
            try:
                if time.monotonic() >= self._polled + LEVEL_POLL_S:
                    with suppress(StoreError):
                        self._cluster = self._read(LEVEL_POLL_S)
                    self._polled = time.monotonic()
            finally:
                self._lock.release()
        return self._enabled()

    def _enabled(self) -> bool:
        return (self._cluster.get("feature_level") or 0) >= EVENTS_LEVEL

    def _read(self, deadline_s: float | None) -> dict[str, Any]:
        with Client(self._frontends, direct=True) as client:
            return client.get("/v1/cluster", deadline_s)


@dataclass(slots=True)
class _OpenOrder:
    """An order with requests that are still to be sent (`steps`). The first request places it."""

    request: dict[str, Any]
    steps: list[str]
    key: str | None = None  # the idempotency key, which the client generates
    number: int = 0
    due: float = 0.0


@dataclass(frozen=True, slots=True)
class Shopping:
    """The settings and callbacks that all buyers of a load share."""

    connect: Callable[[int, str], Client]  # takes the index of the first frontend, and a token
    record: Callable[[Operation], None]
    choose: Callable[[random.Random], str]  # picks an item
    quantities: Sequence[int]  # for `items`; any other item gets the usual quantities
    sell_share: float
    operator_token: Callable[[], str]
    features: StoreFeatures | None  # None: only plain purchases
    items: Sequence[str] = LOAD_ITEMS  # those that never sell out


class Buyer:
    """Places, confirms and cancels orders. It sends the operator token only where required."""

    def __init__(self, number: int, rng: random.Random, shopping: Shopping) -> None:
        self._number, self._name = number, f"buyer{number}"
        self._rng = rng
        self._shopping = shopping
        self._plans = itertools.cycle(PLANS)
        self._open: list[_OpenOrder] = []
        self._clients: dict[str, Client] = {}  # by token

    def shop(self, stopping: Callable[[], bool]) -> None:
        """Place one order, and send the requests that are due for earlier ones."""
        features = self._shopping.features
        order = self._new_order(next(self._plans) if features and features.has_carts() else PLAIN)
        self._open.append(order)
        self._step(order)
        now = time.monotonic()
        for each in [each for each in self._open if each.due < now and each is not order]:
            if not stopping():
                self._step(each)

    def close(self) -> None:
        """Cancel the holds that may be open, so that none expires during the final checks."""
        try:
            for order in [each for each in self._open if each.request.get("hold_seconds")]:
                outcome = None if order.number else self._send(order, BUY, CLOSE_S)
                if order.number:
                    outcome = self._send(order, CANCEL, CLOSE_S)
                if isinstance(outcome, Unknown):
                    break
        finally:
            for client in self._clients.values():
                client.close()

    def _new_order(self, plan: Plan) -> _OpenOrder:
        rng, shopping = self._rng, self._shopping
        item = shopping.choose(rng)
        quantity = rng.choice(shopping.quantities if item in shopping.items else USUAL_QUANTITIES)
        request: dict[str, Any]
        if plan.cart:
            others = [each for each in shopping.items if each != item]
            more = rng.sample(others, rng.randrange(0 if plan.hold_s else 1, MAX_LINES))
            lines = [(each, rng.choice(shopping.quantities)) for each in more]
            lines.insert(rng.randint(0, len(lines)), (item, quantity))
            request = {"lines": lines, "customer": self._name, "hold_seconds": plan.hold_s}
        else:
            # A SELL order cannot be cancelled, so only a plan without later steps may sell. The
            # scarce item is never sold, because dialect 002 rejects a sale that exceeds the stock.
            may_sell = not plan.steps and item in shopping.items
            side = SELL if rng.random() < shopping.sell_share and may_sell else BUY
            request = {"item": item, "quantity": quantity, "side": side}
        return _OpenOrder(request, [request.get("side", BUY), *plan.steps])

    def _step(self, order: _OpenOrder) -> None:
        """Send the order's next request. It is sent again later if its outcome is unknown."""
        placed = bool(order.number)
        outcome = self._send(order, order.steps[0])
        order.due = time.monotonic() + self._rng.uniform(0, MAX_STEP_DELAY_S)
        if isinstance(outcome, Unknown):
            return
        del order.steps[0]
        if not placed and order.request.get("hold_seconds") == SHORT_HOLD_S:
            order.due += SHORT_HOLD_S
        if not order.steps or (isinstance(outcome, Refused) and not order.number):
            self._open.remove(order)

    def _send(self, order: _OpenOrder, kind: str, deadline_s: float | None = None) -> Outcome:
        request, features = order.request, self._shopping.features
        # A cart's idempotency key also authorizes its cancellation. Cancelling a plain purchase
        # requires a token.
        cart = "lines" in request
        needs_token = (features and features.needs_token) or (kind == CANCEL and not cart)
        client = self._client(self._shopping.operator_token() if needs_token else "")
        invoked = now_ns()
        outcome: Outcome
        if kind in (CONFIRM, CANCEL):
            settle = client.confirm if kind == CONFIRM else client.cancel
            outcome = settle(order.number, order.key, deadline_s)
            request = request | {"number": order.number}
        elif cart:
            outcome = client.place_order(**request, request_id=order.key, deadline_s=deadline_s)
        else:
            outcome = client.buy(**request, request_id=order.key)
        order.key = order.key or outcome.request_id
        if isinstance(outcome, Order | Recorded):
            order.number = order.number or outcome.number
        self._shopping.record(operation(self._name, kind, request, invoked, outcome))
        return outcome

    def _client(self, token: str) -> Client:
        if token not in self._clients:
            self._clients[token] = self._shopping.connect(self._number, token)
        return self._clients[token]
