"""Sends a frontend's writes, and retries them with exactly-once semantics (PROTOCOL 3.5).

Every write has an idempotency key (`request_id`). The `/v1` routes send writes to the group's
leader. An edition's routes can choose replicas round-robin (`in_turn`), and a follower then
forwards the write once.

The outcome is unknown after a lost stream, a silent replica, a leader change, or a response that
says so. The frontend then resends the same request with the same key until the deadline. After
that, the client gets OutcomeUnknown with the key if any attempt may have succeeded, and otherwise a
definite error, which means that the request had no effect.
"""

from collections.abc import Callable
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from typing import cast

from emporium.core.contracts.health.leaders import NO_REPLICA
from emporium.core.contracts.messages.catalog_requests import Sale
from emporium.core.contracts.messages.order_requests import (
    OrderRecorded,
    Purchase,
    PurchaseConflict,
    PurchaseRefused,
)
from emporium.core.contracts.messages.shop_requests import OrderResult, PlaceOrder, Rejection
from emporium.core.contracts.rules.retries import may_hide_success
from emporium.core.http.overload.request_queue import Line
from emporium.core.ops import errors
from emporium.core.ops.coroutines import blocking
from emporium.core.ops.telemetry.best_effort import best_effort
from emporium.roles.frontend.monitor.sales_meter import SalesMeter
from emporium.roles.frontend.routing import feature_level
from emporium.roles.frontend.routing.cluster_client import ClusterClient
from emporium.roles.frontend.routing.permits import SharedGate
from emporium.roles.frontend.routing.tries import MOST_TRIES, Tries

PurchaseOutcome = OrderRecorded | PurchaseRefused | PurchaseConflict
CartOutcome = OrderResult | Rejection | PurchaseConflict


class Writer:
    """Performs a frontend's writes. `timeout_ms` limits a write over all its attempts. `gate`
    limits how many threads wait for replicas concurrently."""

    def __init__(
        self,
        cluster: ClusterClient,
        gate: AbstractContextManager[float],
        timeout_ms: float,
        meter: SalesMeter,
        on_order: Callable[[Sale], object] = lambda _: None,
        loop_gate: AbstractAsyncContextManager[float] | None = None,
    ) -> None:
        """`on_order` is called with each order that is acknowledged to a client. `loop_gate`
        replaces `gate` on the event loop. If it is a request queue (`Line`), requests to the order
        routes wait in it before their handlers run."""
        self.line = loop_gate if isinstance(loop_gate, Line) else None
        self._cluster = cluster
        self._gate = SharedGate(gate, cluster.now_ms, loop_gate)
        self._timeout_ms = timeout_ms
        self._meter, self._on_order = meter, best_effort(on_order)

    async def order_async(
        self, order: Purchase | PlaceOrder, *, in_turn: bool = False
    ) -> tuple[PurchaseOutcome | CartOutcome, dict[str, float]]:
        """Submit a plain purchase or a cart, and record its outcome in the sales statistics.
        Returns the outcome and the ms spent in each service. Raises as `submit_async` does."""
        with self._meter.purchase() as timer:
            answer, timings = await self.submit_async(
                "order", order, order.request_id, in_turn=in_turn
            )
            plain = isinstance(order, Purchase)
            if plain and isinstance(answer, OrderRecorded):
                timer.repeated = answer.repeated
                self._on_order(answer.sale)
            elif not plain and isinstance(answer, OrderResult):
                timer.repeated = answer.repeated
                self._on_order(answer.order)
            elif isinstance(answer, PurchaseRefused if plain else Rejection):
                timer.refused = cast("Rejection", answer).reason
            elif isinstance(answer, PurchaseConflict):
                timer.refused = errors.Conflict.slug
            else:
                detail = f"unexpected {type(answer).__name__} from the order replica"
                raise errors.OutcomeUnknown(order.request_id, detail)
            return answer, timings

    async def submit_async(
        self, role: str, payload: object, request_id: str, *, in_turn: bool
    ) -> tuple[object, dict[str, float]]:
        """Send a write to a group, with retries. Returns the response and the ms spent in each
        service. Raises OutcomeUnknown, Overloaded, NotServing, BadRequest, FeatureNotEnabled."""
        async with self._gate as waited_ms:
            left_ms = self._timeout_ms - waited_ms
            return await self._send_with_retries(
                role, payload, request_id, left_ms, in_turn=in_turn
            )

    submit = blocking(submit_async)

    async def _send_with_retries(
        self,
        role: str,
        payload: object,
        request_id: str,
        timeout_ms: float,
        *,
        in_turn: bool,
    ) -> tuple[object, dict[str, float]]:
        cluster = self._cluster
        tries = Tries(cluster, role, in_turn=in_turn)
        usual_deadline = cluster.now_ms() + timeout_ms
        for _ in range(MOST_TRIES):
            seen, started = cluster.last_change, cluster.now_ms()
            target = tries.target()
            deadline = usual_deadline + cluster.extra_time_ms
            if target != NO_REPLICA:
                try:
                    answer, timings = await cluster.call_async(
                        role, target, payload, deadline, within_leadership=True
                    )
                except errors.EmporiumError as error:
                    cause = await feature_level.verified(error, cluster, deadline, payload)
                    tries.failed(target, cause)
                else:
                    if tries.perhaps_done and may_hide_success(payload, answer):
                        break
                    timings[role] = cluster.now_ms() - started
                    return answer, timings
            left_ms = deadline - cluster.now_ms()
            if left_ms <= 0 or cluster.closed:
                break
            await cluster.await_change(seen, min(tries.pause_ms(), left_ms))
        raise tries.given_up(request_id)
