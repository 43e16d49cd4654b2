"""An order replica in the hands of a test, which plays the catalog."""

from __future__ import annotations

from math import inf
from typing import Any

from emporium.contracts.catalog_requests import (
    BUY,
    LedgerPart,
    OrdersRegistered,
    RegisterOrders,
    RequestTake,
    Sale,
    StockTaken,
    TakeDecided,
    TakeStock,
)
from emporium.contracts.order_requests import (
    Purchase,
)
from emporium.order.service import OrderService
from emporium.order.state_machine import OrderState
from emporium.replication.effects import Call
from tests.support.catalog_data import FAR, START, sales_of
from tests.support.fake_context import FakeContext, Replica, Said, heartbeat

SALES = sales_of(40, FAR)  # newer than every request, so that each can be its result


class Orders(Replica):
    """An order replica, and the test in the catalog's place."""

    def __init__(self, *, sold: bool = False, **context: Any) -> None:
        self.state = OrderState()
        self.orders = OrderService(self.state, sold=sold)
        super().__init__(self.state, self.orders, FakeContext(**context))

    def takes(self) -> list[Call]:
        """The takes that were asked for since the last look, by their numbers."""
        found, self.context.pushes = self.context.pushes, []
        takes = []
        for sent in found:
            if isinstance(sent.message, RequestTake):
                number, take = sent.message.number, sent.message.take
                takes.append(Call(sent.role, sent.replica, number, take, inf))
            else:
                self.context.pushes.append(sent)
        return takes

    def call(self, kind: type) -> Call:
        """The one call of this kind, or take, since the last look; the others stay."""
        if kind is TakeStock:
            found = self.takes()
        else:
            found = [call for call in self.context.calls if isinstance(call.payload, kind)]
            self.context.calls = [call for call in self.context.calls if call not in found]
        assert len(found) == 1, (kind, found)
        return found[0]

    def none(self, kind: type) -> bool:
        """There is no such call, message or take."""
        pushed = [each.message for each in self.context.pushes]
        messages = [each.take if isinstance(each, RequestTake) else each for each in pushed]
        messages += [call.payload for call in self.context.calls]
        return not any(isinstance(message, kind) for message in messages)

    def hear(self, call: Call, payload: object) -> None:
        """The answer to a call comes in, or what became of a take; None: nothing is heard."""
        if not isinstance(call.payload, TakeStock):
            super().hear(call, payload)
        elif isinstance(payload, StockTaken):
            self.receive(LedgerPart(payload.sale.number - 1, (payload.sale,), 0, START))
        elif payload is not None:
            number: Any = call.correlation_id
            self.receive(TakeDecided(number, call.payload.request_id, payload))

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
