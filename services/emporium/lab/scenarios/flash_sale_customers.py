"""The customers of the flash sale, and the outcomes that the store acknowledged to them."""

import threading
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Final

from emporium.client.http_client import Client, Line, Order, Refused, StoreError, Unknown
from emporium.client.orders import BUY
from emporium.lab.checkers import history
from emporium.lab.checkers.history import Recorder
from emporium.lab.checkers.order_operations import CONFIRM, operation

LIMIT: Final = 2
PRICE: Final = 4_500
CLIENTS: Final = 16
PAYMENT_HOLD_S: Final = 3_600
"""The hold duration for customers who pay. It outlasts any failover, so each of their confirmations
must succeed."""
ABANDONED_HOLD_S: Final = 3


@dataclass(slots=True)
class Customer:
    """A simulated customer and the responses that it received. `number` determines its behavior."""

    number: int
    order: Order | None = None  # the hold, as the store first acknowledged it
    payment: Order | Refused | None = None  # the response to the confirmation
    excess: list[Order | Refused] = field(default_factory=list)  # attempts to exceed the limit
    rejections: list[Refused] = field(default_factory=list)

    @property
    def name(self) -> str:
        """The customer ID that is sent with each order."""
        return f"customer-{self.number}"

    @property
    def quantity(self) -> int:
        """The number of tickets wanted. A third of the customers want only one, so that a single
        remaining ticket still finds a buyer."""
        return LIMIT if self.number % 3 else 1

    @property
    def abandons(self) -> bool:
        """Whether the customer lets the hold expire, as a fifth of customers do."""
        return self.number % 5 == 0

    @property
    def greedy(self) -> bool:
        """Whether the customer tries to exceed the limit before and after paying, as a tenth do."""
        return self.number % 10 == 1

    @property
    def slow(self) -> bool:
        """Whether the customer is still paying when the leaders are killed."""
        return self.number % 7 == 1


class Crowd:
    """Runs the requests of many customers for one item."""

    def __init__(self, item: str, connect: Callable[[int], Client], recorder: Recorder) -> None:
        """`connect` returns a new client that starts at the given frontend."""
        self.item = item
        self.stop = threading.Event()
        self._connect = connect
        self._recorder = recorder

    def run(
        self, action: Callable[[Client, Customer], None], customers: Iterable[Customer]
    ) -> None:
        """Run `action` for each customer, CLIENTS at a time. Raises StoreError."""
        queue = iter(list(customers))

        def serve(first: int) -> None:
            with self._connect(first) as client:
                for customer in queue:
                    if not self.stop.is_set():
                        action(client, customer)

        with ThreadPoolExecutor(CLIENTS) as pool:
            list(pool.map(serve, range(CLIENTS)))

    def shop(self, client: Client, customer: Customer) -> None:
        """Hold tickets, and pay unless the customer is slow or abandons the hold."""
        outcome = self._hold(client, customer, customer.quantity)
        if isinstance(outcome, Refused):
            customer.rejections.append(outcome)
            return
        customer.order = outcome
        self._exceed_limit(client, customer)
        if not customer.slow and not customer.abandons:
            self.pay(client, customer)

    def pay(self, client: Client, customer: Customer) -> None:
        """Confirm the customer's hold, if there is an unpaid hold."""
        if customer.order is not None and customer.payment is None:
            order, invoked = customer.order, history.now_ns()
            outcome = client.confirm(order.number, order.request_id)
            request = {"lines": order.lines, "number": order.number}
            self._recorder.record(operation(customer.name, CONFIRM, request, invoked, outcome))
            customer.payment = _decided(outcome)
            self._exceed_limit(client, customer)

    def _exceed_limit(self, client: Client, customer: Customer) -> None:
        if customer.greedy:
            customer.excess.append(self._hold(client, customer, LIMIT + 1 - customer.quantity))

    def _hold(self, client: Client, customer: Customer, quantity: int) -> Order | Refused:
        seconds = ABANDONED_HOLD_S if customer.abandons else PAYMENT_HOLD_S
        invoked = history.now_ns()
        lines = [Line(self.item, quantity, PRICE)]
        outcome = client.place_order(lines, customer.name, seconds)
        request = {"lines": lines, "customer": customer.name, "hold_seconds": seconds}
        self._recorder.record(operation(customer.name, BUY, request, invoked, outcome))
        return _decided(outcome)


def _decided(outcome: Order | Refused | Unknown) -> Order | Refused:
    if isinstance(outcome, Unknown):
        raise StoreError(f"a customer's request was not decided in time: {outcome.reason}")
    return outcome
