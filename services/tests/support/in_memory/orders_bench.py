"""An order replica in the hands of a test, which plays the catalog."""

from math import inf
from typing import Any

import pytest
from msgspec.structs import astuple, replace

from emporium.core.contracts.messages.batches import BATCH_VERSION, SubmitBatch
from emporium.core.contracts.messages.catalog_requests import (
    BUY,
    LedgerPart,
    OrdersRegistered,
    RegisterOrders,
    RequestTake,
    Sale,
    StockTaken,
    TakeConflict,
    TakeDecided,
    TakenBefore,
    TakeRefused,
    TakeStock,
)
from emporium.core.contracts.messages.order_requests import (
    OrderRecorded,
    Purchase,
    PurchaseRefused,
)
from emporium.core.contracts.messages.shop_requests import (
    OrderResult,
    PlaceOrder,
    Rejection,
    SubmitOrder,
)
from emporium.core.contracts.rules.plain_purchases import as_cart
from emporium.core.ledger.decisions import decided_of
from emporium.core.ledger.records import order_of
from emporium.core.replication.effects import Call
from emporium.roles.order import single_writes
from emporium.roles.order.service import OrderService
from emporium.roles.order.state_machine import OrderState
from tests.support.fakes.fake_context import FakeContext, Replica, Said, heartbeat
from tests.support.in_memory.catalog_data import FAR, START, sales_of

SALES = sales_of(40, FAR)  # newer than every request, so that each can be its result


only_purchases = pytest.mark.parametrize("kind", ["purchase", "0.8.0"], indirect=True)
"""For what carts do not have: a side, or a line in the activity log."""
older_catalog = pytest.mark.parametrize("kind", ["0.8.0"], indirect=True)
"""For a purchase that gets its reply from the ledger stream."""


def _as_take(message: object) -> TakeStock | None:
    match message:
        case RequestTake(take=take):
            return take
        case SubmitBatch():
            return _as_take(single_writes.attempt_of(message))
        case SubmitOrder(request=PlaceOrder(request_id=key, lines=[line])):
            fence = (message.order_group, message.order_epoch, message.deadline_stamp)
            return TakeStock(line.item, line.quantity, BUY, key, *fence)
    return None


class _Context(FakeContext):
    """Records the replies to carts as those to the equivalent purchases."""

    def reply(self, correlation_id, payload, index=0, timings=()):
        if Orders.carts and isinstance(payload, OrderResult):
            sale = Sale(*astuple(payload.order)[: len(Sale.__struct_fields__)])
            payload = OrderRecorded(sale, payload.repeated)
        elif Orders.carts and isinstance(payload, Rejection):
            payload = PurchaseRefused(payload.reason)
        super().reply(correlation_id, payload, index, timings)


class Orders(Replica):
    """An order replica, and the test in the catalog's place. With `carts`, the test still speaks of
    purchases and takes, but the service gets carts and their responses."""

    carts = False

    def __init__(self, *, sold: bool = False, **context: Any) -> None:
        self.state = OrderState()
        self.orders = OrderService(self.state, sold=sold)
        super().__init__(self.state, self.orders, _Context(**context))

    def ask(self, payload: object, correlation_id: object = "t", within_ms: float = 5_000) -> None:
        """A request comes in."""
        if self.carts and isinstance(payload, Purchase):
            payload = replace(as_cart(payload), forwarded=payload.forwarded)
        super().ask(payload, correlation_id, within_ms)

    def takes(self) -> list[Call]:
        """The takes that were asked for since the last look, by their numbers."""
        found, self.context.pushes = self.context.pushes, []
        takes = []
        for sent in found:
            if take := _as_take(sent.message):
                takes.append(Call(sent.role, sent.replica, sent.message.number, take, inf))
            else:
                self.context.pushes.append(sent)
        return takes

    def call(self, kind: type) -> Call:
        """The one call of this kind, or take, since the last look; the others stay."""
        kind = self._sent_as(kind)
        if kind is TakeStock:
            found = self.takes()
        else:
            found = [call for call in self.context.calls if isinstance(call.payload, kind)]
            self.context.calls = [call for call in self.context.calls if call not in found]
        assert len(found) == 1, (kind, found)
        return found[0]

    def none(self, kind: type) -> bool:
        """There is no such call, message or take."""
        messages = [_as_take(each.message) or each.message for each in self.context.pushes]
        messages += [call.payload for call in self.context.calls]
        return not any(isinstance(message, self._sent_as(kind)) for message in messages)

    def _sent_as(self, kind: type) -> type:
        return PlaceOrder if self.carts and kind is Purchase else kind

    def hear(self, call: Call, payload: object) -> None:
        """The answer to a call comes in, or what became of a take; None: nothing is heard."""
        if not isinstance(call.payload, TakeStock):
            super().hear(call, payload)
            return
        messages: list[object] = []
        is_old = self.catalog_version < BATCH_VERSION
        if isinstance(payload, StockTaken):
            sale = payload.sale
            messages.append(LedgerPart(sale.number - 1, (sale,), 0, START))
            if self.carts:
                payload = OrderResult(order_of(sale), False, sale.number, sale.chain)  # noqa: FBT003
            elif is_old:
                payload = StockTaken(sale) if isinstance(payload, TakenBefore) else None
        elif self.carts and isinstance(payload, TakeRefused):
            payload = Rejection(payload.reason)
        results = StockTaken | OrderResult | Rejection | TakeRefused | TakeConflict
        if isinstance(payload, results) and not is_old:
            payload = decided_of([payload])
        if payload is not None:
            key = call.payload.request_id if is_old else ""
            messages.append(TakeDecided(call.correlation_id, key, payload))
        if messages:
            self.receive(*messages)

    def said(self) -> Said:
        """The one reply since the last look."""
        said = self.context.take_said()
        assert len(said) == 1, said
        return said[0]

    def page(self, *sales: Sale, length: int = 0) -> None:
        """A part of the ledger comes."""
        after = sales[0].number - 1 if sales else 0
        self.receive(LedgerPart(after, sales, max(length, after + len(sales)), START))
        self.commit()


def registered(*, sold: bool = False, **context: Any) -> Orders:
    """A leading replica that the catalog has registered, and that follows its ledger."""
    replica = Orders(sold=sold, **context)
    replica.see(heartbeat())
    replica.hear(replica.call(RegisterOrders), OrdersRegistered(START))
    return replica


def purchase(number: int = 1, **changes: Any) -> Purchase:
    """The purchase that sale `number` stands for."""
    sale = SALES[number - 1]
    fields = {"item": sale.item, "quantity": sale.quantity, "side": BUY, "forwarded": False}
    return Purchase(**{"request_id": sale.request_id, **fields, **changes})


def buy(replica: Orders, number: int) -> Said:
    """A purchase that goes well."""
    replica.ask(purchase(number))
    replica.hear(replica.call(TakeStock), StockTaken(SALES[number - 1]))
    replica.commit()
    return replica.said()
