"""The OpenAPI document and the app say the same, in both directions.

`contract.py` holds every answer of these tests against the document; here each answer that the
document promises is brought about.
"""

import json
import re
from functools import cache
from http import HTTPStatus
from typing import Any

import jsonschema
import pytest
from flask import Response
from flask.testing import FlaskClient

from emporium.core.contracts.messages.catalog_requests import TakeConflict
from emporium.core.contracts.messages.clock import ClockReport, ClocksDiffer
from emporium.core.contracts.messages.missing_orders import AbandonedSources
from emporium.core.contracts.messages.order_requests import OrderMissing
from emporium.core.contracts.messages.shop_requests import CursorInvalid, Rejection
from emporium.core.contracts.rules.text import is_text
from emporium.core.ops import errors
from emporium.core.ops.errors import Overloaded
from emporium.core.replication.messages import LevelChecked
from emporium.editions import OURS, find_edition
from emporium.roles.frontend.api.openapi import document as openapi
from tests.support import contract
from tests.support.in_memory.cart_frontend import CART, cart_frontend
from tests.support.in_memory.frontend import OPERATOR, Frontend, make_frontend
from tests.support.in_memory.upgrading_frontend import finalized_frontend, upgrading_frontend
from tests.support.in_memory.wired_frontend import WiredFrontend
from tests.support.repository import package_modules
from tests.support.sampling import sampled

KEY = "k" * 16
PURCHASE = {"item": "1", "quantity": 1}
BEFORE_THE_APP = {414, 431}
"""The worker refuses these: `integration/roles/test_serve.py`."""
ALONE = {"showCluster", "showHistory", "showDocument", "showPage", "showPageFile"}
ALONE |= {"showAccess", "dropCopy", "dropCopyByPost", "invalidate", "invalidateByPath"}
ALONE |= {
    "changeFaults",
    "changeLoad",
    "listScenarios",
    "playScenario",
}  # who is silent is left out, or refused
"""They ask no other process: 503 is the worker's, without a free thread."""
PLACES = {"item": "1", "number": "1", "request_id": KEY, "topic": "travel"}
PLACES |= {"file": "main.js", "role": "catalog", "name": "1", "number_or_name": "1"}
QUERIES = {
    "showAvailability": "items=1",
    "search": "topic=travel",
    "lookUp": "item_number=1",
    "buy": "item_number=1",
}
QUERIES |= dict.fromkeys(("getItemByParameter", "dropCopy", "dropCopyByPost"), "name=1")
QUERIES |= dict.fromkeys(("getOrderByParameter", "getOrderWithSlash"), "order_no=1")
OTHER_KEY = {"Idempotency-Key": "o" * 16}
BODIES = {"placeOrder": PURCHASE, "changeItem": {"price": 5}, "invalidate": {"name": "1"}}
BODIES |= {"changeFaults": {"action": "heal"}, "changeLoad": {"clients": 4}}
BODIES |= {"chooseLeader": {"id": 0}}
BODIES |= {"createItems": {"item": "a", "price": 1, "stock": 1}}
BODIES |= {"changeItems": {"items": [{"item": "1", "stock": 1}]}}
BODIES |= {"previewItems": {"change": [{"item": "1", "price": 1}]}}
BODIES |= {"confirmOrder": {}, "cancelOrder": {}}
TRADES = ("placeOrderByName", "placeOrderWithSlash", "placeOrderByPath")
BODIES |= {name: {"name": "1", "quantity": 1} for name in TRADES}


@cache
def operations(edition: str = "bookstore") -> list[tuple[str, str, str]]:
    """Operation, method, path with examples."""
    found = []
    for path, methods in openapi.document(find_edition(edition))["paths"].items():
        for method, operation in methods.items():
            found.append((operation["operationId"], method.upper(), path.format(**PLACES)))
    return found


def ask(
    client: FlaskClient, wanted: str, query: str = "", *, operator: bool = True, **named: Any
) -> Any:
    """A request of this operation as it should be, but for what is given."""
    edition = client.application.config["EDITION"]
    (method, path) = next(rest for name, *rest in operations(edition) if name == wanted)
    key = {} if wanted == "changeItem" else {"Idempotency-Key": KEY}  # KEY belongs to order 1
    headers = key | (OPERATOR if operator else {}) | named.pop("headers", {})
    if wanted in BODIES:
        named = {"json": BODIES[wanted]} | named
    query = "&".join(filter(None, (QUERIES.get(wanted, ""), query)))
    with client.open(path, method=method, query_string=query, headers=headers, **named) as answer:
        return answer


def order_first(shop: Frontend) -> None:
    """Order 1 is there, under KEY."""
    assert ask(shop.client, "placeOrder").status_code == HTTPStatus.CREATED


def everything_that_the_app_promises(edition: str) -> None:
    """Ask so that every documented answer comes."""
    plain, foreign = (
        make_frontend(edition=edition),
        make_frontend(edition=edition, hosts=frozenset()),
    )
    down, empty = make_frontend(edition=edition), make_frontend(edition=edition)
    down.connections.rule = lambda *_: Overloaded(500)
    empty.store.items.clear()
    order_first(plain)
    names = [name for name, _, _ in operations(edition)]
    for name in names:
        ask(plain.client, name)
        ask(plain.client, name, operator=False)
        ask(plain.client, name, "view=1")  # invalid for the web UI, and unknown elsewhere
        ask(plain.client, name, "view=" + "x" * 3_072)
        ask(foreign.client, name, headers={"Host": "other.example"})
        ask(down.client, name)
        ask(empty.client, name)
    with make_frontend(edition=edition).client as client, client.get("/v1/cluster/events"):
        ask(client, "watchCluster")
    for name in BODIES.keys() & names:
        ask(plain.client, name, json="x" * 3_000)
        ask(plain.client, name, data=b"{}", json=None, headers={"Content-Type": "text/plain"})
    ask(plain.client, "placeOrder", json=PURCHASE | {"quantity": 2})
    ask(plain.client, "placeOrder", json=PURCHASE | {"quantity": 9}, headers=OTHER_KEY)
    ask(plain.client, "changeItem", json={"restock": -9}, headers={"Idempotency-Key": "r" * 16})
    private = make_frontend(edition=edition, private=True)
    for name in names:
        if name.startswith(("showLedger", "showAudit", "getOrder", "findPurchase")):
            ask(private.client, name, headers={"Authorization": "Bearer revoked"})
    ask(plain.client, "changeFaults", json={"action": "kill", "target": "order-2"})
    ask(plain.client, "chooseLeader", json={"id": 1})
    for name in ("changeLoad", "playScenario"):
        ask(make_frontend(edition=edition, supervised=True).client, name)
    for name in ("showUpgrade", "finalizeUpgrade"):
        ask(upgrading_frontend(edition).client, name)
        ask(upgrading_frontend(edition, order=LevelChecked(("order-1",), ())).client, name)
    for name in ("previewClockReset", "resetClock"):
        for response in (ClockReport(1, 9_000, 0, 1, ("a",), 0, ()), ClocksDiffer(())):
            ask(finalized_frontend(response, edition).client, name)
    for name in ("previewResumeSales", "resumeSales"):
        ask(finalized_frontend(AbandonedSources(("order-1",)), edition).client, name)
    conflict = make_frontend(edition=edition)
    conflict.connections.rule = lambda *_: TakeConflict()
    ask(conflict.client, "changeItem")
    limited = make_frontend(edition=edition, purchases=1)
    closed = make_frontend(edition=edition, ordering_needs_token=True)
    for name in {"placeOrder", "buy", "buyPath", *TRADES} & {*names}:
        ask(closed.client, name, operator=False)
        ask(limited.client, name, operator=False)
        ask(limited.client, name, operator=False, headers=OTHER_KEY)
    of_carts_and_items(edition)
    OF_ONE_EDITION.get(edition, of_a_market)(plain)
    for name in ("showPage", "showPageFile"):
        ask(plain.client, name, headers={"If-None-Match": "*"})
    plain.client.get("/page/none.js")
    plain.store.longest_page = 1
    plain.client.get("/v1/items")


def of_carts_and_items(edition: str) -> None:
    """The responses that depend on the feature level."""
    old, shop = make_frontend(edition=edition), cart_frontend(edition=edition)
    ask(old.client, "listItems", "q=a")
    for name in ("listOrders", "showLedger", "exportOrders"):
        ask(old.client, name, "customer=a")
    for item in ("1", "unknown"):
        shop.client.get(f"/v1/availability?items={item}")
    wired = WiredFrontend(edition=edition).client
    ask(wired, "exportItems")
    ask(wired, "findItemWrite")
    ask(wired, "previewItems", json={"change": [{"item": "a", "price": 1}]})
    ask(shop.client, "showSales")
    ask(shop.client, "showSales", "items=unknown")
    shop.store.sales.append(CART)
    shop.store.longest_page = 1
    ask(shop.client, "exportOrders", "limit=1")
    shop.connections.rule = lambda *_: CursorInvalid()
    for operation in "exportOrders", "listOrders", "showLedger":
        ask(shop.client, operation, f"at=1-{'0' * 32}")
    for name, failure in (
        ("createItems", TakeConflict()),
        ("changeItems", TakeConflict()),
        ("changeItems", Rejection("unknown_item", 0)),
        ("confirmOrder", OrderMissing(1)),
        ("cancelOrder", OrderMissing(1)),
        ("showOrderHistory", OrderMissing(1)),
        ("readEvents", CursorInvalid()),
    ):
        shop.connections.rule = lambda *_, failure=failure: failure
        ask(shop.client, name)
        shop.connections.rule = shop.store
        for _ in range(2):
            ask(shop.client, name, headers={"Idempotency-Key": CART.request_id})


def of_the_bookstore(shop: Frontend) -> None:
    """A conflict, and a list in pages."""
    for path in ("/buy?item_number=2&", "/buy/2?"):
        shop.client.get(f"{path}request_id={KEY}")
    shop.store.longest_page = 1
    for path in ("/search?topic=distributed+systems", "/search/distributed+systems"):
        shop.client.get(path)


def of_a_market(shop: Frontend) -> None:
    """A conflict, and no leader."""
    for name in TRADES:
        ask(shop.client, name, json={"name": "1", "quantity": 2})
    shop.connections.heartbeat("order", 0, leading=False, epoch=2)
    ask(shop.client, "showLeader")


OF_ONE_EDITION = {"bookstore": of_the_bookstore, "shop": lambda _: None}


@pytest.mark.parametrize("edition", sampled(OURS))
def test_the_app_returns_exactly_the_documented_statuses_and_every_documented_header(
    edition: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    seen: set[tuple[str, int]] = set()
    headers: set[tuple[str, str]] = set()
    monkeypatch.setattr(contract.CheckedClient, "seen", seen)
    monkeypatch.setattr(contract.CheckedClient, "headers", headers)
    everything_that_the_app_promises(edition)
    paths = openapi.document(find_edition(edition))["paths"].values()
    answers = [
        (operation, status)
        for methods in paths
        for operation in methods.values()
        for status in operation["responses"]
    ]
    promised_headers = {
        promised
        for operation, status in answers
        for promised in contract.promised_headers(operation, status, edition)
    }
    assert promised_headers - headers == set()
    promised = {
        (operation["operationId"], int(status))
        for operation, status in answers
        if int(status) not in BEFORE_THE_APP
    } - {(name, 503) for name in ALONE}
    assert promised - seen == set()
    assert seen - promised == set()


@pytest.mark.parametrize("controls", [False, True])
def test_the_served_openapi_document_lists_exactly_the_registered_routes(controls):
    """A shop has the fault, load and scenario routes only under `--faults`."""
    client = make_frontend(edition="shop", controls=controls).client
    routes = {contract.as_path(rule.rule) for rule in client.application.url_map.iter_rules()}
    assert set(client.get("/v1/openapi.json").json["paths"]) == routes


def test_the_test_client_raises_on_a_response_that_violates_the_openapi_document(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    client = make_frontend().client
    answers = [
        Response(b"{}", 418, content_type="application/json"),
        Response(b"{}", 200, content_type="text/plain"),
        Response(b'{"replicas":1}', 200, content_type="application/json"),
        Response(b"{}", 503, {"X-New": "1"}, content_type="application/problem+json"),
    ]
    for answer in answers:
        monkeypatch.setitem(client.application.view_functions, "cluster.show", lambda a=answer: a)
        with pytest.raises((AssertionError, jsonschema.ValidationError)):
            client.get("/v1/cluster")


@pytest.mark.parametrize(
    "text", ["travel", "東京\u3000", "a\nb", "\x85", "\u2028", "\U0001f600", ""]
)
def test_the_openapi_schema_and_the_text_validator_accept_the_same_topics(text: str) -> None:
    schema = openapi.document(find_edition("bookstore"))["components"]["schemas"]["TopicName"]
    assert jsonschema.Draft202012Validator(schema).is_valid(text) is is_text(text, 200)


@pytest.mark.parametrize(("used", "valid"), [("hall", True), ("a hall", False)])
def test_the_openapi_schema_accepts_only_valid_item_ids_as_shared_capacity_items(
    used: str, valid: bool
) -> None:
    """The patterns must also work in JavaScript, which has no anchors but ^ and $."""
    document = openapi.document(find_edition("shop"))
    validator = jsonschema.Draft202012Validator(document["components"]["schemas"]["ItemChange"])
    assert validator.is_valid({"uses": {used: 1}}) is valid
    assert not re.findall(r"\\[AZ]", json.dumps(document))


def test_the_openapi_document_lists_every_problem_type_except_fatal_errors() -> None:
    """The list includes the types that only the HTTP server sends. A fatal error ends the process
    and never becomes a response."""
    schema = openapi.document(find_edition("shop"))["components"]["schemas"]["Problem"]
    listed = {each.rpartition(":")[2] for each in schema["properties"]["type"]["enum"]}
    source = "".join(module.text for module in package_modules())
    declared = set(re.findall(r'(?m)^    slug\b.* = "(.+)"$', source))
    fatal = (errors.FatalError, errors.SettingsError)
    classes = (each for each in vars(errors).values() if isinstance(each, type))
    assert declared - listed == {each.slug for each in classes if issubclass(each, fatal)}
    assert listed >= {"malformed-request", "method-not-allowed", "unsupported-media-type"}


def test_following_the_openapi_links_of_a_new_order_returns_200() -> None:
    shop = make_frontend()
    placed = ask(shop.client, "placeOrder").get_json()
    document = openapi.document(find_edition("bookstore"))
    links = document["paths"]["/v1/orders"]["post"]["responses"]["201"]["links"]
    paths = {name: path for name, _, path in operations()}
    assert links
    for link in links.values():
        for name, pointer in link["parameters"].items():
            member = pointer.removeprefix("$response.body#/")
            path = paths[link["operationId"]].replace(PLACES[name], str(placed[member]))
            assert shop.client.get(path, headers=OPERATOR).status_code == HTTPStatus.OK
