"""The client of the store: when the outcome of a purchase is known, and what a retry does."""

import json
import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, ClassVar

import pytest

import emporium
from emporium.client._calls import Call
from emporium.client.http_client import Client, NoAnswerError, Recorded, Refused, Unknown
from emporium.client.responses import HttpAnswer

OPEN: dict[str, Any] = {"definite": False, "scope": "this request"}
DEFINITE: dict[str, Any] = {"definite": True, "scope": "this request"}
MALFORMED = DEFINITE | {"type": "urn:emporium:problem:bad-request", "status": 400}
KEY = "k" * 16
LINE = {"item": "1", "quantity": 1, "price": 700}
ORDER = LINE | {"number": 1, "request_id": KEY, "side": "buy", "lines": [LINE], "total": 700}
ORDER["state"] = "confirmed"
Buy = Callable[..., tuple[object, list[str]]]


@pytest.fixture
def buy(monkeypatch: pytest.MonkeyPatch) -> Buy:
    """A function that buys at a frontend with these answers, the last one repeated. It returns the
    result and the request ids of all tries."""

    def bought(
        *answers: tuple[int, dict[str, Any]], deadline_s: float = 5.0, request_id: str = KEY
    ) -> Any:
        rest, ids = list(answers), []

        async def fetch(_: Call, method: str, _url: str, headers: Any, _body: Any) -> HttpAnswer:
            if method == "POST":
                ids.append(headers["Idempotency-Key"])
            return HttpAnswer(*(rest.pop(0) if len(rest) > 1 else rest[0]), {})

        monkeypatch.setattr(Call, "fetch", fetch)
        with emporium.Client("http://frontend", deadline_s=deadline_s) as client:
            return client.buy("1", request_id=request_id), ids

    return bought


def test_a_definite_503_does_not_decide_an_open_purchase(buy: Buy) -> None:
    """The client retries under the same id and finds that the first try has bought."""
    result, ids = buy((503, OPEN), (503, DEFINITE), (200, ORDER))
    assert isinstance(result, Recorded)
    assert (result.number, result.repeated) == (1, True)
    assert ids == [KEY] * 3


def test_an_open_purchase_is_unknown_and_never_refused(buy: Buy) -> None:
    """Also when the last answer was definite."""
    result, ids = buy((503, OPEN), (503, DEFINITE), deadline_s=0.1)
    assert isinstance(result, Unknown)
    assert set(ids) == {KEY}


def test_a_store_that_isnt_there_is_named() -> None:
    """The error has the address and the reason, and no words of the HTTP client's."""
    with closing(socket.create_server(("127.0.0.1", 0))) as server:
        host, port = server.getsockname()
    expected = f"broken connection: {host}:{port}: Connection refused"
    with Client(f"http://{host}:{port}") as client, pytest.raises(NoAnswerError, match=expected):
        client.get("/v1/cluster", deadline_s=0)


def test_malformed_decides_only_a_first_try(buy: Buy) -> None:
    """The answer is about this request, not about its id."""
    result, _ = buy((400, MALFORMED), request_id=None)
    assert isinstance(result, Refused)
    result, _ = buy((503, OPEN), (400, MALFORMED), request_id=None, deadline_s=0.1)
    assert isinstance(result, Unknown)
    result, _ = buy((400, MALFORMED), deadline_s=0.1)  # an earlier call may have bought
    assert isinstance(result, Unknown)


class _Frontend(BaseHTTPRequestHandler):
    """A frontend that loses the answer to each purchase's first `losses` tries."""

    orders: ClassVar[dict[str, dict[str, Any]]]
    losses: ClassVar[int]

    def do_POST(self) -> None:
        """Buy once for each request id."""
        order = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request_id = self.headers["Idempotency-Key"]
        repeated = request_id in self.orders
        number = len(self.orders) + 1
        line = {"item": order["item"], "quantity": order["quantity"], "price": 700}
        order |= line | {"number": number, "request_id": request_id, "lines": [line], "total": 700}
        order["state"] = "confirmed"
        self.orders.setdefault(request_id, order)
        if type(self).losses:
            type(self).losses -= 1
            self.close_connection = True  # without an answer
        else:
            self._answer(200 if repeated else 201, self.orders[request_id])

    def do_GET(self) -> None:
        """The outcome of a request id, or the order."""
        found = next((o for i, o in self.orders.items() if i in self.path), None)
        if "/v1/purchases/" in self.path:
            found = {"state": "recorded", "number": found["number"]} if found else {}
            found = {"state": "unknown", "request_id": self.path.rpartition("/")[2]} | found
        self._answer(200, found or {})

    def _answer(self, status: int, content: dict[str, Any]) -> None:
        body = json.dumps(content).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        """Nothing."""


@pytest.fixture
def frontends() -> Iterator[list[str]]:
    """The addresses of two frontends of one store."""
    _Frontend.orders = {}
    servers = [ThreadingHTTPServer(("127.0.0.1", 0), _Frontend) for _ in range(2)]
    for server in servers:
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
    yield [f"http://127.0.0.1:{server.server_port}" for server in servers]
    for server in servers:
        server.shutdown()
        server.server_close()


def test_a_lost_answer_is_repeated_under_the_same_id(frontends: list[str]) -> None:
    """The other frontend has the order already; the customer has one order."""
    _Frontend.losses = 1
    with emporium.Client(frontends) as client:
        outcome = client.buy("4", 2)
        assert isinstance(outcome, emporium.Recorded)
        assert (outcome.number, outcome.quantity, outcome.repeated) == (1, 2, True)
        assert list(_Frontend.orders) == [outcome.request_id]
        again = client.buy("4", 2, request_id=outcome.request_id)
        assert again == outcome


def test_an_unknown_outcome_can_be_asked_for(frontends: list[str]) -> None:
    """It has the request id, under which the store knows the purchase."""
    _Frontend.losses = 1
    with emporium.Client(frontends) as client:
        outcome = client.buy("4", deadline_s=0)
        assert isinstance(outcome, emporium.Unknown)
        assert outcome.reason.startswith("broken connection")
        found = client.purchase(outcome.request_id)
        assert isinstance(found, emporium.Recorded)
        assert (found.number, found.item, found.price) == (1, "4", 700)
        never = client.purchase("another-request-id")
        assert isinstance(never, emporium.Unknown)


def test_the_package_names_what_it_lacks() -> None:
    """`emporium.Client` is imported at its first use; other names fail as usual."""
    with pytest.raises(AttributeError, match="no attribute 'Shop'"):
        getattr(emporium, "Shop")  # noqa: B009 (mypy knows that it is missing)
