"""Sends and records the three requests of the course API: item lookup, trade and order lookup."""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Final
from urllib.parse import quote, urlencode

from emporium.client.orders import BUY, READ, SELL
from emporium.lab.check_lab.lab_file import PLACEHOLDER, Lab
from emporium.lab.check_lab.responses import ORDER, Meaning, interpret
from emporium.lab.check_lab.transport import Reply, Transport
from emporium.lab.checkers.history import OK, now_ns

MAX_SHOWN: Final = 240
"""The maximum number of characters of a response that are kept for the report."""
Item = str | int


@dataclass(frozen=True, slots=True, eq=False)
class Call:
    """A request and its response. Times are those of `history.now_ns`."""

    kind: str
    item: Item
    quantity: int
    request: str
    sent: int
    received: int
    reply: Reply
    meaning: Meaning

    @property
    def ok(self) -> bool:
        """Whether the request succeeded."""
        return self.meaning.outcome == OK

    @property
    def seconds(self) -> float:
        """The time from the request to its response."""
        return (self.received - self.sent) / 1e9

    @property
    def change(self) -> int:
        """The change in stock if this trade takes effect: negative for a purchase."""
        return self.quantity if self.kind == SELL else -self.quantity


class CourseClient:
    """A client that records every call and never retries. Thread-safe."""

    def __init__(self, lab: Lab) -> None:
        self.calls: list[Call] = []
        self._api = lab.api
        self._transport = Transport(lab.url, lab.timeout_seconds)

    def lookup(self, item: Item) -> Call:
        """Read an item's stock."""
        return self._send(READ, self._api.lookup, item)

    def order(self, number: str) -> Call:
        """Read an order."""
        return self._send(ORDER, self._api.order, number)

    def trade(self, item: Item, quantity: int, side: str = BUY) -> Call:
        """Buy or sell."""
        return self._send(side, self._api.buy, item, quantity)

    def _send(self, kind: str, route: str, item: Item, quantity: int = 0) -> Call:
        side = self._api.types[kind == SELL]
        values = {"{item}": item, "{number}": item, "{quantity}": quantity, "{type}": side}
        method, path = _filled(route, values, lambda text: quote(text, safe="")).split()
        body = content_type = ""
        if kind in (BUY, SELL) and self._api.fields:
            # A value that is only a placeholder keeps its type, so "{quantity}" becomes a number.
            fields = {
                name: values.get(each, _filled(each, values)) if isinstance(each, str) else each
                for name, each in self._api.fields.items()
            }
            body, content_type = json.dumps(fields), "application/json"
            if self._api.body == "form":
                body, content_type = urlencode(fields), "application/x-www-form-urlencoded"
        sent = now_ns()
        reply = self._transport.send(method, path, body, content_type)
        received, meaning = now_ns(), interpret(self._api, kind, reply)
        text = " ".join(reply.text.split())
        reply = reply._replace(text=text[:MAX_SHOWN] + " …" * (len(text) > MAX_SHOWN))
        request = f"{method} {path} {body}".rstrip()
        call = Call(kind, item, quantity, request, sent, received, reply, meaning)
        self.calls.append(call)
        return call


def _filled(text: str, values: Mapping[str, Item], escape: Callable[[str], str] = str) -> str:
    return PLACEHOLDER.sub(lambda found: escape(str(values[found[0]])), text)
