"""Clients of feature level 5: used items, replacements, conditional cancels and sale windows."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.catalog_requests import Order
from emporium.core.contracts.messages.events import CANCELLED, CONFIRMED, HELD
from emporium.core.contracts.messages.offers import Offers, ReadOffers
from emporium.core.contracts.rules.extended import (
    batch_of,
    editing,
    order_attributes,
    with_extended,
    with_item_values,
)
from emporium.roles.frontend.api.routes.availability import availability
from tests.simulation.clients.shoppers import ACTIONS, CUSTOMERS, PROBED_ITEM, Shopper
from tests.simulation.clock import WALL_START_MS

if TYPE_CHECKING:
    from tests.simulation.run import Store

TICKETS = ("2", "3")  # which the clients without carts also buy


class Attendee(Shopper):
    """A shopper who also replaces orders, and changes the items' `uses` and windows."""

    actions = ACTIONS | {"replace_any": 8, "configure": 10}

    def __init__(self, store: Store, number: int) -> None:
        super().__init__(store, number)
        self._orders: list[Order] = []  # of any client, as they were seen
        self._ahead_ms = 0  # cluster time after a clock jump, relative to virtual time
        if store.plan.looks:
            self.actions = self.actions | {"look": 15}

    def start(self) -> None:
        """Set some attributes first, since a run is short."""
        self.world.after(self.world.between(50.0, 200.0), self.configure)

    # --- items ---

    def look(self) -> None:
        """Read an item's availability, possibly from a cache."""
        item = self._random.choice((*TICKETS, self._item()))

        def done(answer: object, *, cached: bool) -> None:
            self.world.counts["cached_availability"] += cached
            if isinstance(answer, Offers) and answer.items:
                self.world.count(f"looked_{availability([item], answer)[0].reason or 'available'}")
            self._think()

        self.any_frontend().send(ReadOffers((item,)), self._timeout_ms, done)

    def configure(self) -> None:
        """Change `uses` or windows in one batch, which may break their rules."""
        names = [self._random.choice((*TICKETS, self._item())) for _ in range(2)]
        names = [each for each in names[: self._random.choice((1, 1, 2))] if each != PROBED_ITEM]
        edits = [editing(shop.ItemEdit(n), self._attributes(n)) for n in dict.fromkeys(names)]
        if len(edits) == 1 and edits[0].item in TICKETS and self.world.chance(0.25):
            (other,) = {*TICKETS} - {edits[0].item}  # which it probably uses
            limit = self._random.choice((0, 2, 3))
            values = {"limit_per_customer": limit, "deduct_earlier_sales": limit < 3}
            edits.append(editing(shop.ItemEdit(other), values))
        if edits:
            self._write(shop.EditItems(self._key(), tuple(edits)))
        else:
            self.place()

    def _attributes(self, item: str) -> dict[str, Any]:
        choice = self._random.choice
        if self.world.chance(0.55):
            other = choice([each for each in TICKETS if each != item])
            used = choice(((), (other,), (other,), (other, PROBED_ITEM), (self._item(),)))
            return {"uses": tuple((each, choice((1, 1, 2))) for each in sorted(used))}
        now = WALL_START_MS + int(self.world.now) + self._ahead_ms
        start, end = now + choice((50, 150, 400)), now + choice((20, 200, 800))
        start, end = choice(((0, 0), (start, 0), (start, 0), (start, end), (0, end)))
        return {"sale_starts_at": start, "sale_ends_at": end}

    def _write(self, request: Any) -> None:
        if isinstance(request, shop.CreateItems) and self.world.chance(0.6):
            *others, last = request.items
            last = with_item_values(last, self._attributes(last.item))
            request = shop.CreateItems(request.request_id, (*others, last))
        super()._write(request if isinstance(request, shop.PlaceOrder) else batch_of(request))

    # --- orders ---

    def replace_any(self) -> None:
        """Replace a recent order, whatever its state."""
        if self._orders:
            self._write(self._replacement(self._random.choice(self._orders[-8:])))
        else:
            self.place()

    def _replacement(self, order: Order) -> shop.PlaceOrder:
        """Keep, shrink, grow, drop and add lines. The number or the key may be wrong."""
        choice, lines = self._random.choice, []
        for line in order.lines:
            price = choice((shop.ANY_PRICE,) * 6 + (line.price, self._prices.get(line.item, 0)))
            if (quantity := line.quantity + choice((0, 0, 0, -1, -1, 1))) > 0:
                lines.append(shop.CartLine(line.item, quantity, price))
        if not lines or self.world.chance(0.25):
            lines.append(self._line())
        customer = choice(("", "", order.customer, choice(CUSTOMERS)))
        hold_seconds = choice((0, 0, 1, 600) if order.expires_at else (0,) * 7 + (1,))
        return with_extended(
            shop.PlaceOrder(self._key(), tuple(lines), customer, hold_seconds),
            replaces=order.number + choice((0,) * 20 + (1, 1_000)),
            replaces_request_id=choice(("", order.request_id) * 10 + ("another-key",)),
        )

    def _plan_settlement(self, order: Order) -> None:
        """A late payment replaces the hold around its expiry or after it."""
        if self.world.chance(0.6):
            super()._plan_settlement(order)
            return
        offset = self._random.choice((self.world.between(-10.0, 0.0), 50.0))
        self._plan_replacements(order, order.expires_at - order.stamp + offset)

    def _plan_replacements(self, order: Order, delay: float) -> None:
        for _ in range(self._random.choice((1, 2))):  # which race
            self.world.after(delay + self.world.between(0.0, 2.0), self._replace, order)

    def _replace(self, order: Order) -> None:
        if not self.stopped:
            self._writes.append(request := self._replacement(order))
            self._send(request)

    def _settle(self, number: int, state: str, then: Callable[[], None] | None = None) -> None:
        key = next((each.request_id for each in self._orders if each.number == number), "")
        if state == CONFIRMED and not self.stopped and key and self.store.plan.looks and number % 2:
            self.world.count("keyed_confirmations")
            self._send(shop.KeyedConfirmation(self._key(), number, state, order_key=key), then)
        elif state == CANCELLED and not self.stopped and self.world.chance(0.5):
            required = self._random.choice((HELD, HELD, CONFIRMED))
            self._send(shop.ConditionalSettle(self._key(), number, state, if_state=required), then)
        else:
            super()._settle(number, state, then)

    def _follow_up(self, request: object, answer: object) -> None:
        super()._follow_up(request, answer)
        count, links = self.world.count, order_attributes(request)
        match request, answer:
            case shop.ConditionalSettle(), shop.OrderResult(order=order):
                count(f"cancel_if_{request.if_state}_got_{order.state}")
            case shop.PlaceOrder(), shop.OrderResult(order=order):
                self._orders.append(order)
                ahead_ms = order.stamp - WALL_START_MS - int(self.world.now)
                self._ahead_ms = max(self._ahead_ms, ahead_ms)
                if links.replaces:
                    count("replacements_retried" if answer.repeated else "replacements")
                    self.world.counts["replacements_by_key"] += bool(links.replaces_request_id)
                if not answer.repeated and self.world.chance(0.25):
                    self._plan_replacements(order, self.world.between(0.0, 100.0))
            case _, shop.OrderList(orders=orders):
                self._orders += orders[-1:]
            case _, shop.ExplainedRejection(item=item) if item:
                count(f"used_item_{answer.reason}")
            case _, shop.Rejection(reason=shop.NOT_ON_SALE, value=shop.TOO_EARLY):
                count("too_early_small_limits" if self.store.plan.small_limits else "too_early")
            case _, shop.Rejection(reason=shop.NOT_ON_SALE, value=shop.TOO_LATE):
                count("too_late")
            case _, shop.ExplainedRejection(replaced_by=successor) if successor:
                count("second_successors_rejected")
