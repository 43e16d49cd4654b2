"""The routes of stocks and toys: each with good and bad input, in every dialect."""

import json
from typing import Any
from unittest.mock import ANY

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages.failures import OutcomeUnknown, Overloaded
from emporium.editions.market.dialects import DIALECTS
from emporium.editions.market.routes_requests import FORM
from tests.support.in_memory.frontend import OPERATOR, Frontend, make_frontend

KEY = "k" * 16
DIALECT_NAMES = [pytest.param(*key, id="-".join(key)) for key in DIALECTS]
every_dialect = pytest.mark.parametrize(("edition", "dialect"), DIALECT_NAMES)
both = pytest.mark.parametrize("edition", ["stocks", "toys"])
TUX = {"name": "Tux", "quantity": 2}


def market(edition: str, dialect: str = "course", **more: Any) -> Frontend:
    """A frontend with 5 of Tux at 25.99."""
    shop = make_frontend(edition=edition, dialect=dialect, **more)
    tux = replace(shop.store.items["1"], item="Tux", title="Tux", price=2599, stock=5)
    shop.store.items = {"Tux": tux}
    return shop


def wrong(code: int, message: str, **more: object) -> dict[str, object]:
    """An error of both editions."""
    return {"error": {"code": code, "message": message, **more}}


ITEM = {
    ("stocks", "course"): {"data": {"name": "Tux", "price": 25.99, "quantity": 5}},
    ("stocks", "002"): {"stock_name": "Tux", "price": 25.99, "trade_volume": 0, "quantity": 5},
    ("toys", "course"): {"data": {"name": "Tux", "price": 25.99, "quantity": 5}},
    ("toys", "003"): {"data": {"name": "Tux", "price": 25.99, "stock": 5}},
    ("toys", "004"): {"name": "Tux", "price": 25.99, "quantity": 5},
}
PLACED = {
    ("stocks", "course"): '{"data":{"transaction_number":1}}\n',
    ("stocks", "002"): '{"order_no":1}\n',
    ("toys", "course"): '{"data":{"order_number":1}}\n',
    ("toys", "003"): '{"data":{"order_number":1}}\n',
    ("toys", "004"): "1",
}
ORDER = {
    ("stocks", "course"): {"data": {"number": 1, "name": "Tux", "type": "buy", "quantity": 2}},
    ("stocks", "002"): {
        "data": {"order_no": 1, "stock_name": "Tux", "trade_type": "Buy", "quantity": "2"}
    },
    ("toys", "course"): {"data": {"number": 1, "name": "Tux", "quantity": 2}},
    ("toys", "003"): {"data": {"number": 1, "name": "Tux", "quantity": 2}},
    ("toys", "004"): {"number": 1, "name": "Tux", "quantity": 2},
}
NO_ITEM = {
    ("stocks", "course"): (404, wrong(404, "stock not found")),
    ("stocks", "002"): (404, wrong(404, "Stock not found")),
    ("toys", "course"): (404, wrong(404, "product not found")),
    ("toys", "003"): (200, wrong(404, "product not found")),
    ("toys", "004"): (200, wrong(404, "product not found")),
}
NOT_ENOUGH = {
    ("stocks", "course"): (404, wrong(404, "not enough stock")),
    ("stocks", "002"): (404, {"order_no": -1, "message": "Trade failed!"}),
    ("toys", "course"): (404, wrong(404, "not enough stock")),
    ("toys", "003"): (200, wrong(404, "not enough stock")),
    ("toys", "004"): (200, wrong(404, "product out of stock")),
}
NONE_TO_BUY = NO_ITEM | {("stocks", "002"): (404, {"order_no": -1, "message": "Stock not found!"})}
NO_ORDER = {
    ("stocks", "course"): (404, wrong(404, "order not found")),
    ("stocks", "002"): (404, wrong(404, "Order not found")),
    ("toys", "course"): (404, wrong(404, "order not found")),
    ("toys", "003"): (200, wrong(404, "Order Number Not Found")),
    ("toys", "004"): (200, wrong(404, "order_id does not exist")),
}


def told(answer: Any) -> tuple[int, Any]:
    """Status and JSON."""
    return answer.status_code, json.loads(answer.data)


@every_dialect
def test_an_item_is_shown(edition: str, dialect: str) -> None:
    """By path and by parameter; an unknown one is refused."""
    client, things = market(edition, dialect).client, DIALECTS[edition, dialect].word + "s"
    for path in ("/Tux", "?name=Tux", "?stock_name=Tux"):
        assert told(client.get(f"/{things}{path}")) == (200, ITEM[edition, dialect])
    for path in ("/Cat", "/Big%20Cat", "?name=Cat"):
        assert told(client.get(f"/{things}{path}")) == NO_ITEM[edition, dialect]


def test_the_path_of_another_edition_is_refused_with_those_that_there_are() -> None:
    """Who forgot `--edition` sees it."""
    status, answer = told(market("stocks").client.get("/products/Tux"))
    assert (status, answer["error"]["code"]) == (404, 404)
    assert answer["error"]["message"].startswith("no such path")  # released clients match this
    assert " /stocks," in answer["error"]["message"]
    assert "products" not in answer["error"]["message"]


@every_dialect
def test_an_item_is_traded_and_the_order_read(edition: str, dialect: str) -> None:
    """With the answers of the dialect, refusals too."""
    shop = market(edition, dialect)
    placed = shop.client.post("/orders", json=TUX)
    assert (placed.status_code, placed.text) == (200, PLACED[edition, dialect])
    assert placed.headers["Idempotency-Key"] == shop.store.sales[0].request_id
    for path in ("/1", "?order_no=1", "?order_number=1", "/?order_no=1"):
        assert told(shop.client.get(f"/orders{path}")) == (200, ORDER[edition, dialect])
    for number in (0, -1, 2, 10**30):
        assert told(shop.client.get(f"/orders/{number}")) == NO_ORDER[edition, dialect]
    refused = shop.client.post("/orders", json=TUX | {"quantity": 9})
    assert told(refused) == NOT_ENOUGH[edition, dialect]
    refused = shop.client.post("/orders", json=TUX | {"name": "Cat"})
    assert told(refused) == NONE_TO_BUY[edition, dialect]
    assert shop.store.items["Tux"].stock == 3


@every_dialect
@pytest.mark.parametrize(
    ("path", "body"),
    [
        ("/orders", {"json": TUX}),
        ("/orders/", {"json": TUX}),
        ("/orders/Tux", {"json": TUX}),
        ("/orders", {"json": {"stock_name": "Tux", "trade_type": "Buy", "quantity": "2"}}),
        ("/orders", {"json": {"name": "Tux", "stock_name": "Tux", "type": "BUY", "quantity": 2.0}}),
        ("/orders", {"data": {"name": "Tux", "quantity": "2"}}),
        ("/orders", {"data": json.dumps(TUX)}),
        ("/orders", {"data": json.dumps(TUX), "content_type": "application/x-www-form-urlencoded"}),
    ],
)
def test_a_purchase_is_understood(edition: str, dialect: str, path: str, body: Any) -> None:
    """JSON with its type, without one or with a form's; a form; the names of every design."""
    shop = market(edition, dialect)
    assert shop.client.post(path, **body).status_code == 200
    assert [(sale.item, sale.quantity, sale.side) for sale in shop.store.sales] == [
        ("Tux", 2, "buy")
    ]


@both
@pytest.mark.parametrize(
    ("path", "body", "status", "field"),
    [
        ("/orders", {}, 400, "name"),
        ("/orders", {"name": "Tux"}, 400, "quantity"),
        ("/orders", {"quantity": 1}, 400, "name"),
        ("/orders", TUX | {"name": 7}, 400, "name"),
        ("/orders", TUX | {"name": "a\nb"}, 400, "name"),
        ("/orders", TUX | {"name": "x" * 129}, 400, "name"),
        ("/orders", TUX | {"stock_name": "Cat"}, 400, "stock_name"),
        *[
            ("/orders", TUX | {"quantity": quantity}, 400, "quantity")
            for quantity in (0, -1, 1.5, "1.5", "x", "", True, [1], 1_000_001, "1000001")
        ],
        ("/orders", TUX | {"type": "lend"}, 400, "type"),
        ("/orders", TUX | {"trade_type": ["buy"]}, 400, "trade_type"),
        ("/orders", TUX | {"colour": "red"}, 400, "colour"),
        ("/orders/Cat", TUX, 400, "name"),
        ("/orders?x=1", TUX, 400, "x"),
        ("/orders?request_id=short", TUX, 400, "request_id"),
        ("/orders", [TUX], 400, "body"),
        ("/orders", TUX | {"name": "x" * 3_000}, 413, None),
    ],
)
def test_a_malformed_purchase_names_the_field(
    edition: str, path: str, body: Any, status: int, field: str | None
) -> None:
    """And changes nothing."""
    shop = market(edition)
    code, found = told(shop.client.post(path, json=body))
    assert (code, found["error"]["code"], found["error"].get("field")) == (status, status, field)
    assert shop.store.sales == []


@both
@pytest.mark.parametrize(
    ("method", "path", "status", "field"),
    [
        ("GET", "/ITEMS", 400, "PARAMETER"),
        ("GET", "/ITEMS?name=", 400, "name"),
        ("GET", "/ITEMS?name=a&stock_name=b", 400, "stock_name"),
        ("GET", "/ITEMS?x=1", 400, "x"),
        ("GET", "/ITEMS/Tux?x=1", 400, "x"),
        ("GET", "/ITEMS/a%0Ab", 400, "name"),
        ("GET", "/orders", 400, "order_number"),
        ("GET", "/orders/x", 400, "order_number"),
        ("GET", "/orders/1.5", 400, "order_number"),
        ("GET", "/orders?order_no=x", 400, "order_no"),
        ("GET", "/orders?order_no=1&order_number=2", 400, "order_no"),
        ("GET", "/leader?x=1", 400, "x"),
        ("GET", "/nothing", 404, None),
        ("DELETE", "/orders", 405, None),
        ("PUT", "/ITEMS/Tux", 405, None),
        ("GET", "/invalidate", 405, None),
    ],
)
def test_a_malformed_question_names_the_field(
    edition: str, method: str, path: str, status: int, field: str | None
) -> None:
    """In the edition's form."""
    shop = market(edition)
    forms = DIALECTS[edition, "course"]
    path = path.replace("ITEMS", forms.word + "s")
    field = forms.parameter if field == "PARAMETER" else field
    code, found = told(shop.client.open(path, method=method))
    assert (code, found["error"]["code"], found["error"].get("field")) == (status, status, field)


def test_a_body_that_is_neither_json_nor_a_form_is_named() -> None:
    """A form's text is read as a query is, and isn't called one."""
    answer = market("toys").client.post("/orders", data="hello", content_type=FORM)
    expected = wrong(400, ANY, field="body")
    assert told(answer) == (400, expected)


def test_an_order_number_is_missing_or_no_number() -> None:
    """The error names the field."""
    client = market("toys").client
    for path in ("/orders", "/orders/x"):
        expected = wrong(400, ANY, field="order_number")
        assert told(client.get(path)) == (400, expected)


def test_the_toy_store_004_answers_what_is_no_number() -> None:
    """With 200, and the code inside."""
    client = market("toys", "004").client
    for path in ("/orders/x", "/orders/", "/orders"):
        assert told(client.get(path)) == (200, wrong(404, "invalid order_id"))


@both
def test_a_body_of_another_type_is_refused(edition: str) -> None:
    """415."""
    answer = market(edition).client.post("/orders", data="<a/>", content_type="text/xml")
    assert answer.status_code == 415


@pytest.mark.parametrize("dialect", ["course", "002"])
def test_stocks_are_sold_back(dialect: str) -> None:
    """The type in any case; the stock grows."""
    shop = market("stocks", dialect)
    sale = {"stock_name": "Tux", "trade_type": "SELL", "quantity": 3}
    assert shop.client.post("/orders", json=sale).status_code == 200
    assert shop.store.items["Tux"].stock == 8


def test_the_bazaar_002_shows_how_much_was_traded() -> None:
    """Pieces bought and sold."""
    client = market("stocks", "002").client
    for side in ("Buy", "Sell"):
        client.post("/orders", json=TUX | {"trade_type": side})
    assert told(client.get("/stocks/Tux"))[1]["trade_volume"] == 4


def test_toys_are_not_sold_back() -> None:
    """400, with the field."""
    answer = market("toys").client.post("/orders", json=TUX | {"type": "sell"})
    assert told(answer) == (400, wrong(400, ANY, field="type"))


@both
def test_a_request_id_trades_once(edition: str) -> None:
    """As header or parameter; for another purchase it is a conflict."""
    shop = market(edition)
    for path, headers in (("/orders", {"Idempotency-Key": KEY}), (f"/orders?request_id={KEY}", {})):
        answer = shop.client.post(path, json=TUX, headers=headers)
        assert (answer.status_code, answer.headers["Idempotency-Key"]) == (200, KEY)
    assert len(shop.store.sales) == 1
    other = shop.client.post(f"/orders?request_id={KEY}", json=TUX | {"quantity": 1})
    assert other.status_code == 422


@both
def test_private_orders_are_read_with_their_request_id(edition: str) -> None:
    """Or by an operator; others learn nothing."""
    client = market(edition, private=True).client
    client.post("/orders", json=TUX, headers={"Idempotency-Key": KEY})
    assert told(client.get("/orders/1")) == (404, wrong(404, "order not found"))
    assert client.get(f"/orders/1?request_id={'o' * 16}").status_code == 404
    assert client.get(f"/orders/1?request_id={KEY}").status_code == 200
    assert client.get("/orders/1", headers={"Idempotency-Key": KEY}).status_code == 200
    assert client.get("/orders/1", headers=OPERATOR).status_code == 200


@both
def test_an_unknown_outcome_has_the_request_id(edition: str) -> None:
    """It isn't definite that nothing happened."""
    shop = market(edition, timeout_ms=300.0)
    shop.connections.rule = lambda *_: OutcomeUnknown("x")
    answer = shop.client.post("/orders", json=TUX)
    key = answer.headers["Idempotency-Key"]
    unknown = wrong(503, "the outcome is not known", request_id=key, definite=False)
    assert told(answer) == (503, unknown)
    assert len(key) == 32


@both
def test_an_overloaded_store_has_certainly_done_nothing(edition: str) -> None:
    """503, definite."""
    shop = market(edition, timeout_ms=300.0)
    shop.connections.rule = lambda *_: Overloaded(500)
    code, found = told(shop.client.post("/orders", json=TUX))
    assert (code, found["error"]["definite"]) == (503, True)


@both
def test_one_client_has_a_rate(edition: str) -> None:
    """429 with a time."""
    client = market(edition, purchases=1).client
    client.post("/orders", json=TUX)
    answer = client.post("/orders", json=TUX)
    assert (answer.status_code, answer.headers["Retry-After"] > "0") == (429, True)


@pytest.mark.parametrize(
    ("edition", "dialect", "leader"),
    [("stocks", "course", 2), ("stocks", "002", "8013"), ("toys", "course", 2), ("toys", "004", 2)],
)
def test_the_leader_is_told(edition: str, dialect: str, leader: object) -> None:
    """By id; in 002 by port. While none leads: 503, and it is definite."""
    shop = market(edition, dialect)
    shop.connections.heartbeat("order", 2, leading=True, epoch=2)
    shop.connections.heartbeat("order", 0, leading=False, epoch=2)
    assert told(shop.client.get("/leader")) == (200, {"leader": leader})
    shop.connections.heartbeat("order", 2, leading=False, epoch=3)
    code, found = told(shop.client.get("/leader"))
    assert (code, found["error"]["definite"]) == (503, True)


@every_dialect
def test_only_operators_drop_copies(edition: str, dialect: str) -> None:
    """401 for everybody else."""
    client = market(edition, dialect).client
    for method, path in (
        ("GET", "/rm?name=Tux"),
        ("POST", "/invalidate"),
        ("POST", "/invalidate/Tux"),
    ):
        answer = client.open(path, method=method)
        assert (answer.status_code, told(answer)[1]["error"]["code"]) == (401, 401)
