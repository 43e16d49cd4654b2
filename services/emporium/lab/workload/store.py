"""A client of the store that keeps a history, for the workload, the scenarios and the checks.

It is a `Client` that records each operation, and can write each request and response to a text file
(the activity log). It also supports the bookstore edition's `/buy` and `/lookup`. Create a client
for each thread. The recorder and the log may be shared.
"""

import threading
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any
from uuid import UUID

import msgspec
import requests

from emporium.client import connection_errors, responses
from emporium.client._calls import DEADLINE_S, Call
from emporium.client._operations import Operations, ReadLevel, run
from emporium.client._paths import path_to
from emporium.client.catalog import stock_of
from emporium.client.http_client import Client, ReadItem, Recorded, Refused, StoreError
from emporium.client.orders import BUY, READ
from emporium.client.outcomes import PurchaseOutcome
from emporium.client.responses import HttpAnswer
from emporium.lab.checkers import history, order_operations
from emporium.lab.checkers.history import OK, Operation, Recorder


class ClientLog:
    """The clients' activity log, in the format of the course designs. Thread-safe."""

    def __init__(self, path: Path) -> None:
        """Append to the file at `path`."""
        self._lock = threading.Lock()
        self._path = path

    def write(self, line: str) -> None:
        """Append one line."""
        with self._lock, self._path.open("a", encoding="utf-8") as file:
            file.write(line + "\n")

    def lines(self) -> list[str]:
        """Read all lines of the log file. Returns an empty list if nothing was logged yet."""
        with self._lock:
            if not self._path.exists():
                return []
            return self._path.read_text(encoding="utf-8").splitlines()


class Store(Client):
    """A `Client` that records its purchases and lookups, for the consistency checkers."""

    def __init__(
        self,
        frontends: Sequence[str],
        *,
        name: str = "Client0",
        first: int = 0,
        recorder: Recorder | None = None,
        log: ClientLog | None = None,
        token: str = "",
        retry_s: float = DEADLINE_S,
    ) -> None:
        """`name` identifies the client in the history and the log. See `Client` for the rest."""
        super().__init__(frontends, first=first, token=token, retry_s=retry_s, direct=True)
        self.name = name
        self._recorder = recorder
        self._log = log
        self._invoked = 0  # when the latest request was sent

    def buy(
        self,
        item: str,
        quantity: int = 1,
        side: str = BUY,
        request_id: str | UUID | None = None,
        deadline_s: float | None = None,
    ) -> PurchaseOutcome:
        """Buy or sell an item, and record all attempts as one operation of the history."""
        invoked = history.now_ns()
        outcome = super().buy(item, quantity, side, request_id, deadline_s)
        self._record_purchase(outcome, invoked, item, quantity, side)
        return outcome

    def buy_book(self, item: str, deadline_s: float | None = None) -> PurchaseOutcome:
        """Buy one book through the bookstore's `/buy`, with retries under one idempotency key."""

        def judge(answer: HttpAnswer, request_id: str) -> PurchaseOutcome | None:
            if not responses.settles(answer, path, request_id, {}):
                return None
            result = answer.body.get("result")
            if result == "Success":
                repeated = False
                return Recorded(request_id, 0, item, 1, BUY, repeated)
            return Refused(request_id, "out_of_stock") if result == "Failed" else None

        invoked = history.now_ns()
        path = path_to("/buy", item_number=item)
        outcome = run(self._new_call().buy_at("GET", path, None, judge, None, deadline_s))
        self._record_purchase(outcome, invoked, item, 1, BUY)
        return outcome

    def _record_purchase(
        self, outcome: PurchaseOutcome, invoked: int, item: str, quantity: int, side: str
    ) -> None:
        if self._recorder is not None:
            request = {"item": item, "quantity": quantity, "side": side}
            self._recorder.record(
                order_operations.operation(self.name, side, request, invoked, outcome)
            )

    def lookup(
        self, item: str, read: ReadLevel = "linearizable", deadline_s: float | None = None
    ) -> ReadItem:
        """Read an item, and record only the successful attempt in the history."""
        found = super().lookup(item, read, deadline_s)
        return self._record_read(found, msgspec.to_builtins(found))

    def lookup_book(self, item: str) -> ReadItem:
        """Read an item through the bookstore's `/lookup`. Raises the same errors as `lookup`."""
        body, cached = run(self._new_call().read(path_to("/lookup", item_number=item)))
        try:
            book = body["result"]
            number, title, topic = (str(book[name]) for name in ("item_number", "title", "type"))
            cents = round(float(book["cost"]) * 100)
            read = ReadItem(number, title, topic, cents, int(book["stock"]), -1, cached)
        except (KeyError, TypeError, ValueError) as error:
            raise StoreError(f"item {item}: invalid response {body}: {error}") from error
        # Record only the stock and no full response, because `/lookup` omits item fields that the
        # checker would compare.
        return self._record_read(read, {})

    def _record_read(self, read: ReadItem, response: Mapping[str, Any]) -> ReadItem:
        if self._recorder is not None:
            self._recorder.record(
                Operation(
                    process=self.name,
                    kind=READ,
                    item=read.item,
                    invoked=self._invoked,
                    returned=history.now_ns(),
                    outcome=OK,
                    stock=stock_of(read),
                    commit_index=read.commit_index,
                    cached=read.cached,
                    response=response,
                )
            )
        return read

    def get_at(self, url: str) -> HttpAnswer:
        """Send one GET to a full URL, such as a replica's, without retries. Raises StoreError."""
        try:
            return run(self._fetch(self._new_call(), "GET", url))
        except requests.RequestException as error:
            raise StoreError(f"{url}: {connection_errors.describe(error)}") from error

    def _new_call(self) -> Operations:
        return Operations(self._shared, self._transport, self._fetch, self.next_frontend)

    async def _fetch(
        self,
        call: Call,
        method: str,
        url: str,
        headers: Mapping[str, str] | None = None,
        body: Mapping[str, Any] | None = None,
    ) -> HttpAnswer:
        if self._log is not None:
            self._log.write(f"{self.name}: Send request {url}")
        self._invoked = history.now_ns()
        answer = await call.fetch(method, url, headers, body)
        if self._log is not None:
            self._log.write(f"{self.name}: Get response {answer.content}")
        return answer
