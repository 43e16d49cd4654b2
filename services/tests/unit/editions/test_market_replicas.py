"""The routes of stocks and toys at the replicas of both groups, and the copies of frontends."""

from typing import Any

import pytest
from flask.testing import FlaskClient
from msgspec.structs import replace

from emporium.core.contracts.messages.cache_requests import CopiesDropped, DropCopies
from emporium.core.contracts.messages.catalog_requests import ItemFound, Order, QueryItem
from emporium.core.contracts.messages.events import Line
from emporium.core.contracts.messages.order_requests import OrderPage
from emporium.core.http.web import web
from emporium.core.leases.client import CacheClient
from emporium.core.leases.holder import LeaseHolder
from emporium.core.node.app import ReplicaDependencies, create_app
from emporium.core.ops.clock import SYSTEM
from emporium.editions import find_edition
from emporium.editions.market.dialects import DIALECTS
from emporium.editions.market.routes_requests import MESSAGES
from emporium.roles.frontend.routing.copies import CacheServer, OwnCopies
from tests.support.fakes.fake_store import FakeStore
from tests.support.fakes.fakes import FakeReplica, give_lease
from tests.support.in_memory.frontend import OPERATOR, TOKEN, make_frontend
from tests.unit.editions.test_market import (
    ITEM,
    KEY,
    NO_ITEM,
    ORDER,
    PLACED,
    TUX,
    every_dialect,
    told,
)


def replica_of(
    role: str, edition: str = "toys", dialect: str = "course", *, private: bool = False
) -> tuple[FlaskClient, FakeReplica]:
    """A replica's app over a store with 5 of Tux."""
    store = FakeStore()
    store.items = {"Tux": replace(store.items["1"], item="Tux", price=2599, stock=5)}
    replica = FakeReplica(store, role)
    limits = web.Limits(1_024, TOKEN, orders_private=private)
    dependencies = ReplicaDependencies(role, replica, limits)
    app = create_app(dependencies, find_edition(edition, dialect=dialect))
    return app.test_client(), replica


def missed(edition: str, number: int) -> dict[str, Any]:
    """An order in the list for a returning replica."""
    more = {"type": "buy"} if edition == "stocks" else {}
    return {str(number): {"name": "Tux", "price": 25.99, "quantity": 2, **more}}


@every_dialect
def test_an_order_replica_has_the_routes_of_the_designs(edition: str, dialect: str) -> None:
    """Purchases, the orders that somebody missed, and one order."""
    client, _ = replica_of("order", edition, dialect)
    assert client.post("/order", json=TUX).text == PLACED[edition, dialect]
    assert client.post("/order", json=TUX).status_code == 200
    assert told(client.get("/latest_order_no")) == (200, {"latest_order_no": 2})
    for path in ("/orders_since/1", "/orders_since?order_no=1"):
        assert told(client.get(path)) == (200, missed(edition, 2))
    every = missed(edition, 1) | missed(edition, 2)
    assert list(told(client.get("/orders_since/0"))[1].items()) == list(every.items())
    assert told(client.get("/query/1")) == (200, ORDER[edition, dialect])


@pytest.mark.parametrize(
    ("edition", "dialect", "replica"),
    [("stocks", "course", 0), ("stocks", "002", 1), ("toys", "003", 0)],
)
def test_a_replica_says_whether_it_serves(edition: str, dialect: str, replica: int) -> None:
    """200, or 503; the ids of 002 begin with 1."""
    client, behind = replica_of("order", edition, dialect)
    assert client.get("/health_check").text == "OK"
    assert told(client.get("/ping")) == (200, {"alive order server": replica, "port": "80"})
    behind.up = False
    for path in ("/health_check", "/ping"):
        code, found = told(client.get(path))
        assert (code, found["error"]["definite"]) == (503, True)


def test_private_orders_are_private_at_a_replica_too() -> None:
    """One is read with its request id, a list by operators."""
    client, _ = replica_of("order", private=True)
    client.post("/order", json=TUX, headers={"Idempotency-Key": KEY})
    assert client.get("/query/1").status_code == 404
    assert client.get(f"/query/1?request_id={KEY}").status_code == 200
    assert client.get("/orders_since/0").status_code == 401
    assert client.get("/orders_since/0", headers=OPERATOR).status_code == 200


@every_dialect
def test_a_catalog_replica_shows_items_and_is_restocked(edition: str, dialect: str) -> None:
    """By operators, once per request id."""
    client, behind = replica_of("catalog", edition, dialect)
    for path in ("/query/Tux", "/query?stock_name=Tux"):
        assert told(client.get(path)) == (200, ITEM[edition, dialect])
    assert told(client.get("/query/Cat")) == NO_ITEM[edition, dialect]
    assert client.post("/restock", json=TUX).status_code == 401
    answer = client.post("/restock", json=TUX, headers=OPERATOR | {"Idempotency-Key": KEY})
    assert (answer.status_code, answer.headers["Idempotency-Key"]) == (200, KEY)
    found, _ = behind.ask(QueryItem("Tux", "local"), 1.0)
    assert isinstance(found, ItemFound)
    assert found.view.stock == 7


@pytest.mark.parametrize(
    ("role", "method", "path", "field"),
    [
        ("order", "GET", "/orders_since", "order_number"),
        ("order", "GET", "/orders_since/x", "order_number"),
        ("order", "GET", "/latest_order_no?x=1", "x"),
        ("order", "GET", "/query/x", "order_number"),
        ("order", "GET", "/ping?x=1", "x"),
        ("order", "POST", "/order", "name"),
        ("catalog", "GET", "/query", "name"),
        ("catalog", "GET", "/query/Tux?x=1", "x"),
        ("catalog", "POST", "/restock", "name"),
    ],
)
def test_bad_input_at_a_replica_names_the_field(
    role: str, method: str, path: str, field: str
) -> None:
    """400."""
    client, _ = replica_of(role)
    body: object = {} if method == "POST" else None
    code, found = told(client.open(path, method=method, headers=OPERATOR, json=body))
    assert (code, found["error"]["code"], found["error"]["field"]) == (400, 400, field)


@pytest.mark.parametrize("role", ["catalog", "order"])
@pytest.mark.parametrize("message", MESSAGES.split(","))
def test_messages_between_replicas_are_no_routes(role: str, message: str) -> None:
    """404, with the page that says what stands for them."""
    client, _ = replica_of(role)
    for answer in (client.get(f"/{message}"), client.post(f"/{message}", json={})):
        code, found = told(answer)
        assert code == 404
        assert "docs/" in found["error"]["message"]


# --- copies ---


@every_dialect
def test_an_operator_drops_a_frontends_own_copy(edition: str, dialect: str) -> None:
    """And is told whether there was one."""
    connections = make_frontend().connections
    holder = LeaseHolder("frontend-0-x", copies=10, lease_ms=400)
    cache_client = CacheClient(holder, connections, 1_000.0)
    give_lease(holder, SYSTEM.now_ms())
    client = make_frontend(OwnCopies(cache_client), edition=edition, dialect=dialect).client
    forms = DIALECTS[edition, dialect]
    drops = (
        ("/rm?stock_name=1", None),
        ("/invalidate/1", None),
        ("/invalidate", {"name": "1"}),
    )
    for path, body in drops:
        client.get(f"/{forms.word}s/1")
        for found in (True, False):
            answer = client.post(path, json=body, headers=OPERATOR)
            assert told(answer) == (200, forms.dropped("1", found))
    cache_client.close()


def test_an_operator_drops_the_copies_of_every_cache_process() -> None:
    """Cache mode `server`: one of two has a copy."""
    shop = make_frontend()
    behind = make_frontend(CacheServer(shop.cluster, 2), edition="toys")
    asked = []

    def rule(role: str, replica: int, payload: object) -> object:
        asked.append((role, replica, payload))
        return CopiesDropped(("item:1",) if replica else ())

    shop.connections.rule = rule
    answer = behind.client.post("/invalidate/1", headers=OPERATOR)
    assert told(answer)[1]["dropped"] is True
    assert asked == [("cache", each, DropCopies("1")) for each in (0, 1)]


@pytest.mark.parametrize(("lines", "count"), [(2, 256), (2_000, 10)])
def test_short_pages_of_carts_are_joined(lines, count):
    """A response ends at 256 orders or at its line limit, and links to the rest."""
    client, replica = replica_of("order")
    cart = ("Tux", 1, "buy", 1, 0, "", (Line("Tux", 1, 1),) * lines, "ann", "held", 1, True)
    orders = [Order(number, KEY, *cart) for number in range(1, 301)]
    replica.ask = lambda query, _: (OrderPage(tuple(orders[query.after :][:5]), 300), {})
    page = client.get("/orders_since/0")
    assert list(page.json) == [str(number + 1) for number in range(count)]
    assert len(page.json["1"]["lines"]) == lines
    assert f"</orders_since/{count}>" in page.headers["Link"]
    assert "Link" not in client.get("/orders_since/295").headers
