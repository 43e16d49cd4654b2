"""The client believes only the store's own response to the request that it sent."""

from collections.abc import Callable
from typing import Any

import pytest
from werkzeug import Response

from emporium import Client, NoAnswerError, Recorded, Refused, RejectedError, StoreError, Unknown
from emporium.core.http.web.documents import problem_document
from emporium.lab.workload import customers
from emporium.lab.workload.store import Store
from tests.support.fakes.gateway import forward, gateway, respond
from tests.support.in_memory.frontend import TOKEN, Frontend, make_frontend

KEY = "the-key-of-a-purchase"
OTHER = {"request_id": "another-purchase-key"}
ORDER = {"number": 9, "request_id": KEY, "item": "1", "quantity": 1, "side": "buy", "price": 1}


def problem(status: int, slug: str, detail: str = "", **more: str) -> tuple[int, Any]:
    """A problem document in the store's form."""
    return status, problem_document(status, slug, "", detail, definite=True) | more


NO_ROUTE = problem(404, "not-found", "no such path; there are: /v1")
FOREIGN = [
    *((status, None) for status in (200, 302, 307, 400, 403, 404, 409, 422)),
    (200, {"state": "refused", "result": "Failed", "items": [], "orders": []}),
    (200, [1]),
    (201, ORDER | OTHER),
    (200, ORDER | {"item": "2"}),
    (200, ORDER | {"number": None}),
    (404, {"type": "about:blank", "status": 404, "definite": True}),
    (200, {"error": {"code": "NotFound"}}),
    NO_ROUTE,
]
UNRELATED = [
    problem(404, "not-found", "there is no item 2"),
    problem(409, "out-of-stock", "item 1: out of stock", **OTHER),
    problem(409, "fault-refused"),
]


@pytest.mark.parametrize("response", FOREIGN + UNRELATED)
def test_another_response_leaves_the_key_open(shop: Frontend, response: tuple[int, Any]) -> None:
    """The gateway delivers the purchase and sends something else. A retry finds the order."""
    lost = respond(*response, after=forward(shop))
    with gateway(lost, lost, forward(shop)) as address, Client(f"http://{address}") as client:
        assert isinstance(client.buy("1", request_id=KEY, deadline_s=0), Unknown)
        outcome = client.buy("1", request_id=KEY)
        assert isinstance(outcome, Recorded)
        assert (outcome.number, outcome.repeated) == (1, True)


@pytest.mark.parametrize("response", FOREIGN)
def test_no_call_takes_a_foreign_response_for_a_result(response: tuple[int, Any]) -> None:
    """Reads and changes raise, and a purchase is unknown even at its first attempt."""
    with (
        gateway(respond(*response)) as address,
        Client(address) as client,
        Store([address]) as books,
    ):
        calls: list[Callable[[], object]] = [
            lambda: client.order(1),
            lambda: client.purchase(KEY),
            lambda: client.lookup("1"),
            lambda: books.lookup_book("1"),
            lambda: client.change("1", price=1, deadline_s=0),
            client.items,
            client.orders,
        ]
        if response is not NO_ROUTE:  # `get` returns the store's own errors
            calls += [lambda: client.get("/v1/cluster"), lambda: client.get("/search/travel")]
        for call in calls:
            with pytest.raises(StoreError):
                call()
        assert isinstance(client.buy("1", deadline_s=0), Unknown)
        assert isinstance(books.buy_book("1", deadline_s=0), Unknown)


@pytest.mark.parametrize(
    ("item", "key", "reason"),
    [("99", None, "unknown_item"), ("1", None, "out_of_stock"), ("1", KEY, "conflict")],
)
def test_a_rejection_settles_an_open_key(shop, item, key, reason):
    """It is recorded under the key, so it covers the attempt whose response was lost."""
    with gateway(forward(shop), respond(502), forward(shop)) as address, Client(address) as client:
        client.buy("1", request_id=KEY)
        outcome = client.buy(item, 1000, request_id=key)
    assert outcome == Refused(outcome.request_id, reason)


def test_a_read_fails_over_from_a_gateway_without_a_route(shop: Frontend) -> None:
    """Only the store can say that an order does not exist."""
    with (
        gateway(respond(404)) as lost,
        gateway(forward(shop)) as good,
        Client([lost, good], first=0) as client,
    ):
        assert client.order(1) is None
        assert client.get("/v1/items/99")["status"] == 404
        assert client.get("/v1/nothing")["status"] == 404
        assert isinstance(client.purchase("a-key-that-nobody-has-used"), Unknown)


def test_a_change_is_retried_under_one_key(shop: Frontend) -> None:
    """After a lost response, a rejected token does not mean that nothing was changed."""
    steps = (respond(502, after=forward(shop)), forward(shop))
    with gateway(*steps) as address, Client(address, token=TOKEN) as client:
        assert client.change("1", price=5)["price"] == 5
    first, second = (payload for _, _, payload in shop.store.asked)
    assert first == second
    with gateway(*steps) as address, Client(address) as client:
        with pytest.raises(NoAnswerError):
            client.change("1", price=5, deadline_s=3600)
        with pytest.raises(StoreError, match="token"):
            client.change("1", price=5)


def test_a_refused_connection_leaves_no_doubt(shop: Frontend) -> None:
    """An invalid request ends the call at once, and is unknown only if its key has bought."""
    with gateway(forward(shop)) as good:
        with gateway(respond(502)) as down:
            pass
        with Client([down, good], first=0, deadline_s=3600) as client:
            assert isinstance(client.buy("a b"), Refused)
            assert isinstance(client.buy("a b", request_id=KEY), Refused)
            client.buy("1", request_id=KEY)
            assert isinstance(client.buy("a b", request_id=KEY), Unknown)
        with (
            Client([down, good], first=0, token=TOKEN) as client,
            pytest.raises(StoreError) as raised,
        ):
            client.change("a b", restock=1)
        assert raised.type is RejectedError


def test_a_private_order_is_read_with_its_key() -> None:
    """Without the key, the store denies that it exists."""
    with gateway(forward(make_frontend(private=True))) as address, Client(address) as client:
        key = client.buy("1").request_id
        assert client.order(1) is None
        assert client.order(1, request_id=key)


@pytest.mark.parametrize("edition", ["bookstore", "toys"])
def test_customers_retry_after_a_gateways_404(edition: str) -> None:
    """`emporium client` counts it as a failed attempt, not as a missing item or order."""
    shop = make_frontend(edition=edition)
    del shop.store.items["7"]  # sold out
    store = forward(shop)
    steps = [respond(404, after=store), store] * 3  # lookup, purchase, check
    settings = customers.CustomerSettings(edition, p=1.0, iterations=1)
    with gateway(store, *steps) as address:
        report = customers.run([address], settings)
    assert (report.orders, report.verified, report.noticed) == (1, 1, {"404": 3})


def test_a_gateways_cookie_is_sent_back() -> None:
    """A load balancer may set one, also in a redirect."""

    def sticky(request):
        if "route" in request.cookies:
            return respond(200, {"edition": "shop"})(request)
        return Response("", 307, {"Location": request.path, "Set-Cookie": "route=1"})

    with gateway(sticky) as address, Client(address, deadline_s=0) as client:
        assert client.get("/v1/cluster")
