"""A consumer that rebuilds stock and orders from the event feed alone, and checks each event."""

import threading
from collections import Counter

from emporium.client.catalog import stock_of
from emporium.client.http_client import Client, Event, Order
from emporium.client.orders import SELL
from emporium.core.contracts.messages.events import CANCELLED, CONFIRMED, EXPIRED, HELD

NEXT_STATES = {
    None: (HELD, CONFIRMED),
    HELD: (CONFIRMED, CANCELLED, EXPIRED),
    CONFIRMED: (CANCELLED,),
}
ACTIVE = (HELD, CONFIRMED)


class FeedConsumer:
    """The store's state according to the feed. `violations` lists the impossible events."""

    def __init__(self) -> None:
        """Start at the beginning of the feed."""
        self.stock: Counter[str] = Counter()
        self.held: Counter[str] = Counter()
        self.states: dict[int, str] = {}
        self.ids: set[str] = set()
        self.violations: list[str] = []
        self._cursor = ""

    def follow(self, client: Client, stop: threading.Event) -> None:
        """Apply events until `stop` is set, and then up to the end of the feed. The client switches
        to another frontend after each page of events. Raises StoreError."""
        while True:
            stopping = stop.is_set()
            events, self._cursor = client.read_events(self._cursor, wait_s=0 if stopping else 1)
            for event in events:
                self.apply(event)
            if stopping and not events:
                return
            client.next_frontend(None)

    def unread(self, client: Client) -> list[Event]:
        """Read the events since `follow` ended, without applying them. Raises StoreError."""
        found: list[Event] = []
        while True:
            events, self._cursor = client.read_events(self._cursor)
            if not events:
                return found
            found += events

    def apply(self, event: Event) -> None:
        """Apply one event by the rules of docs/selling/events.md."""
        if event.id in self.ids:
            self.violations.append(f"event {event.id} is repeated")
        self.ids.add(event.id)
        if item := event.item:
            self.stock[item.item], self.held[item.item] = stock_of(item), item.held
        if event.order is not None:
            self._apply_order(event.order, event.previous_state)

    def _apply_order(self, order: Order, previous: str | None) -> None:
        known = self.states.get(order.number)
        if previous != known or order.state not in NEXT_STATES.get(known, ()):
            self.violations.append(
                f"order {order.number} was {known}, but went from {previous} to {order.state}"
            )
        if known is None and order.number != len(self.states) + 1:
            self.violations.append(f"order {order.number} follows {len(self.states)} orders")
        self.states[order.number] = order.state
        sign = -1 if order.side == SELL else (order.state in ACTIVE) - (previous in ACTIVE)
        for line in (*order.lines, *order.used):
            self.stock[line.item] -= sign * line.quantity
            self.held[line.item] += ((order.state == HELD) - (previous == HELD)) * line.quantity
