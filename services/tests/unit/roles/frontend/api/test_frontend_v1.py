"""`/v1` of a frontend: good and bad input for every route and field."""

import io
import json
from typing import Any

import pytest
from flask.testing import FlaskClient
from openapi_spec_validator import validate

from emporium.editions import find_edition
from emporium.roles.frontend.api.openapi import document
from tests.support.in_memory.frontend import OPERATOR, Frontend, make_frontend

KEY = "k" * 16
JSON = {"Content-Type": "application/json"}


def order(client: FlaskClient, body: object, key: str | None = KEY, **headers: str) -> Any:
    """POST an order."""
    given = {**JSON, **headers} if key is None else {**JSON, "Idempotency-Key": key, **headers}
    data = body if isinstance(body, str | bytes) else json.dumps(body)
    return client.post("/v1/orders", data=data, headers=given)


def is_problem(answer: Any, status: int, slug: str, field: str = "") -> bool:
    """Whether this is the problem document for it; says what it is if it isn't."""
    told = answer.get_json()
    seen = (answer.status_code, told.get("type"), told.get("field", ""), answer.content_type)
    kind = "application/problem+json"
    assert seen == (status, f"urn:emporium:problem:{slug}", field, kind), told
    assert told["status"] == status
    assert isinstance(told["definite"], bool)
    assert told["scope"] == "this request"
    assert answer.headers["X-Request-Id"]
    assert answer.data.endswith(b"}\n")
    return True


# --- items ---


def test_an_item_read_returns_its_fields_with_timing_and_cache_headers(shop: Frontend) -> None:
    """The fields are documented in docs/reference/http.md."""
    answer = shop.client.get("/v1/items/2")
    assert answer.get_json() == {
        "item": "2",
        "title": "RPCs",
        "topic": "distributed systems",
        "price": 2050,
        "stock": 2,
        "commit_index": 7,
        "held": 0,
        "on_sale": True,
        "limit_per_customer": None,
    }
    tiers = [part.partition(";")[0] for part in answer.headers["Server-Timing"].split(", ")]
    assert tiers == ["frontend", "catalog"]
    assert answer.headers["Cache-Status"] == "emporium; fwd=bypass"


def test_a_long_item_list_is_paginated_with_links_that_keep_the_query(shop: Frontend) -> None:
    shop.store.longest_page = 2
    found, path = [], "/v1/items?read=primary"
    while path:
        answer = shop.client.get(path)
        page = answer.get_json()
        found.append([item["item"] for item in page["items"]])
        link = answer.headers.get("Link", "")
        assert bool(link) == bool(page["next"])
        path = link.removeprefix("<").partition(">")[0]
        assert not path or path == "/v1/items?after=2&read=primary"
    assert found == [["1", "2"], ["7"]]
    last = shop.client.get("/v1/items?topic=distributed+systems&after=1&limit=1")
    assert [item["item"] for item in last.get_json()["items"]] == ["2"]
    assert last.get_json()["next"] is None
    assert last.headers["Cache-Status"] == "emporium; fwd=bypass"


@pytest.mark.parametrize(
    ("query", "field"),
    [
        *(
            ("limit=0", "limit"),
            ("limit=1001", "limit"),
            ("limit=x", "limit"),
            ("limit=", "limit"),
        ),
        *(("after=", "after"), ("after=%20", "after"), ("after=3", "after")),
        ("topic=travel&after=1", "after"),
    ],
)
def test_an_invalid_limit_or_cursor_returns_400_and_names_the_field(
    shop: Frontend, query: str, field: str
) -> None:
    assert is_problem(shop.client.get(f"/v1/items?{query}"), 400, "bad-request", field)


def test_the_topic_filter_lists_only_items_whose_topic_matches_exactly(shop: Frontend) -> None:
    numbers = {
        path: [item["item"] for item in shop.client.get(path).get_json()["items"]]
        for path in (
            *("/v1/items", "/v1/items?topic=travel", "/v1/items?topic=trave"),
            "/v1/items?topic=distributed+systems&read=local",
        )
    }
    assert list(numbers.values()) == [["1", "2", "7"], ["7"], [], ["1", "2"]]


@pytest.mark.parametrize(
    ("path", "status", "slug", "field"),
    [
        ("/v1/items?topic=", 400, "bad-request", "topic"),
        (f"/v1/items?topic={'x' * 201}", 400, "bad-request", "topic"),
        ("/v1/items?topic=%07", 400, "bad-request", "topic"),
        ("/v1/items?topic=a&topic=b", 400, "bad-request", "topic"),
        ("/v1/items?topic=%ff", 400, "bad-request", "query"),
        ("/v1/items?topic", 400, "bad-request", "query"),
        ("/v1/items?read=soon", 400, "bad-request", "read"),
        ("/v1/items?read=", 400, "bad-request", "read"),
        ("/v1/items?colour=red", 400, "bad-request", "colour"),
        ("/v1/items?" + "&".join(f"a{n}=1" for n in range(17)), 400, "bad-request", "query"),
        (f"/v1/items?topic={'x' * 3100}", 413, "too-large", ""),
        ("/v1/items/99", 404, "not-found", ""),
        ("/v1/items/a%20b", 400, "bad-request", "item"),
        ("/v1/items/-1", 400, "bad-request", "item"),
        (f"/v1/items/{'9' * 65}", 400, "bad-request", "item"),
        ("/v1/items/1?read=fast", 400, "bad-request", "read"),
        ("/v1/items/1?x=1", 400, "bad-request", "x"),
        ("/v1/nothing", 404, "not-found", ""),
        ("/v1/orders/0", 400, "bad-request", "number"),
        ("/v1/orders/one", 400, "bad-request", "number"),
        ("/v1/orders/-1", 400, "bad-request", "number"),
        (f"/v1/orders/{'9' * 17}", 400, "bad-request", "number"),
        ("/v1/orders/1?request_id=short", 400, "bad-request", "request_id"),
        ("/v1/orders/1?read=x", 400, "bad-request", "read"),
        ("/v1/orders/1?x=x", 400, "bad-request", "x"),
        ("/v1/orders/99", 404, "not-found", ""),
        ("/v1/orders?after=0", 401, "unauthorized", ""),
        ("/v1/purchases/short", 400, "bad-request", "request_id"),
        (f"/v1/purchases/{'a' * 129}", 400, "bad-request", "request_id"),
        (f"/v1/purchases/{KEY}?x=1", 400, "bad-request", "x"),
        ("/v1/cluster?x=1", 400, "bad-request", "x"),
        ("/v1/cluster/events?x=1", 400, "bad-request", "x"),
        ("/v1/openapi.json?x=1", 400, "bad-request", "x"),
    ],
)
def test_a_bad_get_returns_the_matching_4xx_problem_and_field(
    shop: Frontend, path: str, status: int, slug: str, field: str
) -> None:
    assert is_problem(shop.client.get(path), status, slug, field)
    assert shop.store.sales == []


@pytest.mark.parametrize(
    ("method", "path"),
    [
        *[("POST", path) for path in ("/v1/ledger", "/v1/items/1", "/v1/cluster", "/")],
        *[("DELETE", path) for path in ("/v1/orders", "/v1/orders/1", "/v1/items/1", "/buy")],
        *[("PUT", path) for path in ("/v1/purchases/" + KEY, "/search", "/lookup", "/lookup/1")],
        *[("HEAD", path) for path in ("/buy?item_number=1", "/buy/1", "/v1/cluster/events")],
        *[("POST", path) for path in ("/buy?item_number=1", "/buy/1")],
    ],
)
def test_an_unsupported_method_returns_405_and_sells_nothing(
    shop: Frontend, method: str, path: str
) -> None:
    answer = shop.client.open(path, method=method)
    assert answer.status_code == 405
    assert method not in answer.headers["Allow"].split(", ")
    assert shop.store.sales == []
    assert method == "HEAD" or is_problem(answer, 405, "method-not-allowed")


# --- orders ---


def test_a_new_order_returns_201_and_its_retry_returns_200_with_the_same_body(
    shop: Frontend,
) -> None:
    body = {"item": "1", "quantity": 2, "side": "buy"}
    first, second = order(shop.client, body), order(shop.client, body)
    assert (first.status_code, second.status_code) == (201, 200)
    assert first.headers["Location"] == "/v1/orders/1"
    assert first.get_json() == second.get_json()
    assert first.get_json() == {
        "number": 1,
        "item": "1",
        "quantity": 2,
        "side": "buy",
        "price": 1000,
        "request_id": KEY,
        "committed_at": "2023-11-14T22:13:20.001Z",
        "lines": [{"item": "1", "quantity": 2, "price": 1000}],
        "total": 2000,
        "customer": None,
        "expires_at": None,
        "state": "confirmed",
    }
    assert shop.client.get("/v1/orders/1").get_json() == first.get_json()
    assert shop.client.get(f"/v1/purchases/{KEY}").get_json() == {
        "request_id": KEY,
        "state": "recorded",
        "number": 1,
    }


def test_orders_are_sent_directly_to_the_order_leader(shop: Frontend) -> None:
    for number in range(3):
        order(shop.client, {"item": "1", "quantity": 1}, f"{KEY}{number}")
    assert [replica for role, replica, _ in shop.connections.calls if role == "order"] == [0, 0, 0]


@pytest.mark.parametrize(
    ("body", "status", "slug", "state"),
    [
        ({"item": "7", "quantity": 1}, 409, "out-of-stock", "refused"),
        ({"item": "99", "quantity": 1}, 404, "not-found", "refused"),
    ],
)
def test_a_rejected_order_returns_a_definite_error_and_a_lookup_by_its_key_shows_it_refused(
    shop: Frontend, body: object, status: int, slug: str, state: str
) -> None:
    answer = order(shop.client, body)
    assert is_problem(answer, status, slug)
    assert answer.get_json()["definite"] is True
    assert shop.client.get(f"/v1/purchases/{KEY}").get_json()["state"] == state


def test_reusing_an_idempotency_key_with_another_body_returns_422(shop: Frontend) -> None:
    order(shop.client, {"item": "1", "quantity": 1})
    assert is_problem(order(shop.client, {"item": "1", "quantity": 2}), 422, "conflict")


def test_the_fast_path_and_flask_return_the_same_responses_to_single_item_orders() -> None:
    """A charset in the Content-Type header bypasses the fast path."""
    book = {"item": "2", "quantity": 1}
    bodies = (book, book, {**book, "quantity": 2}, {**book, "side": "rent"}, "{")
    told = []
    for kind in ("application/json", "application/json; charset=utf-8"):
        client = make_frontend().client
        answers = [order(client, body, KEY, **{"Content-Type": kind}) for body in bodies]
        for item in ("1", "9"):  # too many, and unknown
            body = {"item": item, "quantity": 9}
            answers.append(order(client, body, item * 16, **{"Content-Type": kind}))
        told.append(
            [(each.status, each.data, each.headers.get("Location")) for each in answers],
        )
    assert told[0] == told[1]
    assert [status[:3] for status, *_ in told[0]] == [
        "201",
        "200",
        "422",
        "400",
        "400",
        "409",
        "404",
    ]


@pytest.mark.parametrize(
    ("body", "field"),
    [
        ("", "body"),
        ("{", "body"),
        ("[]", "body"),
        ('"item"', "body"),
        ("[" * 2_000, "body"),
        (b"\xff\xfe", "body"),
        ('{"item": "1", "quantity": NaN}', "body"),
        ('{"item": "1", "item": "2", "quantity": 1}', "item"),
        ({}, "item"),
        ({"quantity": 1}, "item"),
        ({"item": "1"}, "quantity"),
        ({"item": 1, "quantity": 1}, "item"),
        ({"item": None, "quantity": 1}, "item"),
        ({"item": "", "quantity": 1}, "item"),
        ({"item": "a b", "quantity": 1}, "item"),
        ({"item": "1\n", "quantity": 1}, "item"),
        ({"item": "1", "quantity": 0}, "quantity"),
        ({"item": "1", "quantity": -1}, "quantity"),
        ({"item": "1", "quantity": 1001}, "quantity"),
        ({"item": "1", "quantity": 1.5}, "quantity"),
        ({"item": "1", "quantity": "1"}, "quantity"),
        ({"item": "1", "quantity": True}, "quantity"),
        ({"item": "1", "quantity": 10**30}, "quantity"),
        ({"item": "1", "quantity": 1, "side": "steal"}, "side"),
        ({"item": "1", "quantity": 1, "side": "sell"}, "side"),  # the bookstore buys no books
        ({"item": "1", "quantity": 1, "side": 0}, "side"),
        ({"item": "1", "quantity": 1, "side": ["buy"]}, "side"),
        ({"item": "1", "quantity": 1, "price": 1}, "price"),
    ],
)
def test_an_invalid_order_returns_400_with_the_field_and_calls_no_replica(
    shop: Frontend, body: object, field: str
) -> None:
    assert is_problem(order(shop.client, body), 400, "bad-request", field)
    assert shop.connections.calls == []


@pytest.mark.parametrize(
    "key", [None, "", "k" * 15, "k" * 129, "k" * 15 + " ", "k" * 15 + "é", "k" * 15 + "/"]
)
def test_a_missing_or_malformed_idempotency_key_returns_400_and_calls_no_replica(
    shop: Frontend, key: str | None
) -> None:
    """A key has 16 to 128 characters from a restricted alphabet."""
    answer = order(shop.client, {"item": "1", "quantity": 1}, key)
    assert is_problem(answer, 400, "bad-request", "Idempotency-Key")
    assert shop.connections.calls == []


def test_a_128_character_idempotency_key_with_every_character_class_is_accepted(
    shop: Frontend,
) -> None:
    key = "aZ09._:-" * 16
    assert order(shop.client, {"item": "1", "quantity": 1}, key).status_code == 201


def test_a_form_body_returns_415_and_an_oversized_body_returns_413(shop: Frontend) -> None:
    answer = shop.client.post("/v1/orders", data={"item": "1"}, headers={"Idempotency-Key": KEY})
    assert is_problem(answer, 415, "unsupported-media-type")
    long = {"item": "1", "quantity": 1, "side": "x" * 3_000}
    assert is_problem(order(shop.client, long), 413, "too-large")


def test_a_chunked_body_is_accepted_within_the_size_limit_and_returns_413_above_it(
    shop: Frontend,
) -> None:
    """Truncating the long body would leave a valid order."""
    begun = json.dumps({"item": "1", "quantity": 1}).encode()

    def send(body: bytes) -> Any:
        return FlaskClient(shop.client.application).post(  # as under another WSGI server
            "/v1/orders",
            headers={"Idempotency-Key": KEY, "Content-Type": "application/json"},
            environ_overrides={
                "wsgi.input": io.BytesIO(body),
                "wsgi.input_terminated": True,
                "HTTP_TRANSFER_ENCODING": "chunked",
            },
        )

    assert is_problem(send(begun + b" " * 70_000 + b"GARBAGE"), 413, "too-large")
    assert send(begun).status_code == 201


def test_an_order_with_a_query_parameter_returns_400(shop: Frontend) -> None:
    answer = shop.client.post("/v1/orders?item=1", headers={"Idempotency-Key": KEY})
    assert is_problem(answer, 400, "bad-request", "item")


def test_reading_a_private_order_returns_404_without_its_key_or_the_operator_token() -> None:
    shop = make_frontend(private=True)
    order(shop.client, {"item": "1", "quantity": 1})
    other = "o" * 16
    assert is_problem(shop.client.get("/v1/orders/1"), 404, "not-found")
    assert is_problem(shop.client.get(f"/v1/orders/1?request_id={other}"), 404, "not-found")
    assert shop.client.get(f"/v1/orders/1?request_id={KEY}").status_code == 200
    own = {"Idempotency-Key": KEY}
    assert shop.client.get("/v1/orders/1", headers=own).status_code == 200
    assert shop.client.get("/v1/orders/1", headers=OPERATOR).status_code == 200


def test_an_operator_can_list_orders_after_a_cursor_and_bad_parameters_return_400(
    shop: Frontend,
) -> None:
    for number in range(2):
        order(shop.client, {"item": "1", "quantity": 1}, f"{KEY}{number}")
    page = shop.client.get("/v1/orders?after=1", headers=OPERATOR).get_json()
    assert [each["number"] for each in page["orders"]] == [2]
    assert page["watermark"] == 2
    for query, field in (("after=x", "after"), ("after=-1", "after"), ("read=x", "read")):
        answer = shop.client.get(f"/v1/orders?{query}", headers=OPERATOR)
        assert is_problem(answer, 400, "bad-request", field)


# --- the operator's change ---


def change(client: FlaskClient, body: object, headers: dict[str, str], item: str = "1") -> Any:
    """PATCH an item."""
    return client.patch(f"/v1/items/{item}", json=body, headers=headers)


def test_an_item_edit_changes_the_price_and_returns_a_generated_idempotency_key(
    shop: Frontend,
) -> None:
    answer = change(shop.client, {"price": 999}, OPERATOR)
    assert (answer.get_json()["price"], answer.get_json()["stock"]) == (999, 3)
    assert len(answer.headers["Idempotency-Key"]) == 32


@pytest.mark.parametrize(
    ("body", "item", "status", "slug", "field"),
    [
        ({}, "1", 400, "bad-request", "price"),
        ({"price": -1}, "1", 400, "bad-request", "price"),
        ({"price": 1.5}, "1", 400, "bad-request", "price"),
        ({"price": None}, "1", 400, "bad-request", "price"),
        ({"price": 100_000_001}, "1", 400, "bad-request", "price"),
        ({"restock": "5"}, "1", 400, "bad-request", "restock"),
        ({"restock": 1_000_001}, "1", 400, "bad-request", "restock"),
        ({"stock": 5, "restock": 1}, "1", 400, "bad-request", "stock"),
        ([], "1", 400, "bad-request", "body"),
        ({"restock": -9}, "1", 409, "out-of-stock", ""),
        ({"restock": 1}, "99", 404, "not-found", ""),
        ({"restock": 1}, "a b", 400, "bad-request", "item"),
    ],
)
def test_a_bad_item_edit_returns_the_matching_4xx_problem_and_field(
    shop: Frontend, body: object, item: str, status: int, slug: str, field: str
) -> None:
    headers = OPERATOR | {"Idempotency-Key": "the-key-of-an-edit"}
    assert is_problem(change(shop.client, body, headers, item), status, slug, field)


@pytest.mark.parametrize(
    "headers",
    [
        {},
        {"Authorization": "Bearer wrong"},
        {"Authorization": "Basic an-operators-token"},
        {"Authorization": "Bearer"},
        {"Authorization": "Bearer é"},
    ],
)
def test_an_item_edit_with_a_missing_or_invalid_token_returns_401_and_calls_no_replica(
    shop: Frontend, headers: dict[str, str]
) -> None:
    answer = change(shop.client, {"restock": 1}, headers)
    assert is_problem(answer, 401, "unauthorized")
    assert answer.headers["WWW-Authenticate"].startswith("Bearer")
    assert shop.connections.calls == []


def test_an_item_edit_needs_no_token_when_fault_injection_is_enabled() -> None:
    """The programs of the original course designs send no token."""
    shop = make_frontend(faults=True)
    assert change(shop.client, {"price": 1}, {}).status_code == 200


# --- cluster ---


def test_the_cluster_status_lists_every_replica_and_both_leaders(shop: Frontend) -> None:
    told = shop.client.get("/v1/cluster").get_json()
    assert len(told["replicas"]) == 7
    first = told["replicas"][0]
    for name in ("role", "id", "leader", "epoch", "voter", "commit_index", "lag", "address"):
        assert name in first
    assert told["leaders"] == {
        "catalog": {"id": 0, "epoch": 1},
        "order": {"id": 0, "epoch": 1},
    }
    assert told["replicas"][-1]["role"] == "cache"


@pytest.mark.parametrize("number", ["x", "-1", "1.5", "9" * 20])
def test_an_invalid_last_event_id_returns_400(shop: Frontend, number: str) -> None:
    answer = shop.client.get("/v1/cluster/events", headers={"Last-Event-ID": number})
    assert is_problem(answer, 400, "bad-request", "Last-Event-ID")


# --- traces, page, document ---


def test_a_valid_x_request_id_is_echoed_and_an_invalid_value_is_replaced(shop: Frontend) -> None:
    def traced(value: str) -> str:
        return shop.client.get("/v1/items", headers={"X-Request-Id": value}).headers["X-Request-Id"]

    assert traced("abc-1") == "abc-1"
    assert traced("a b") not in ("a b", "")
    assert traced("x" * 129) != "x" * 129


@pytest.mark.full
def test_the_served_document_is_valid_openapi_3_1(shop: Frontend) -> None:
    told = shop.client.get("/v1/openapi.json").get_json()
    assert told["openapi"] == "3.1.0"
    validate(told)


def test_the_openapi_document_lists_exactly_the_registered_paths_and_methods() -> None:
    routes = {
        (_as_path(rule.rule), method.lower())
        for rule in make_frontend().client.application.url_map.iter_rules()
        for method in (rule.methods or set()) - {"HEAD"}
    }
    documented = {
        (path, method)
        for path, methods in document.document(find_edition("bookstore"))["paths"].items()
        for method in methods
    }
    assert routes == documented


def _as_path(rule: str) -> str:
    return rule.replace("<rest:", "<").replace("<", "{").replace(">", "}")
