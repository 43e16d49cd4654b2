"""The HTTP routes of a catalog replica."""

import io
import sys
from typing import Any

import pytest
from flask.testing import FlaskClient

from emporium.contracts.activity import FaultHookCalled
from emporium.core.contracts.messages.audit_requests import CopyDigest
from emporium.core.contracts.messages.catalog_requests import StateDigest
from emporium.core.contracts.messages.failures import NotLeader, Unavailable
from emporium.core.http.web import replica_routes, web
from emporium.core.node.app import ReplicaDependencies, create_app
from emporium.editions import find_edition
from tests.support.fakes.fake_store import FakeStore
from tests.support.fakes.fakes import FakeReplica
from tests.support.in_memory.frontend import OPERATOR, TOKEN
from tests.unit.roles.frontend.api.test_frontend_v1 import is_problem


def make(*, faults: bool = False) -> tuple[FlaskClient, FakeReplica, FakeStore]:
    """A catalog replica's app."""
    store = FakeStore()

    def rule(role: str, replica: int, payload: object) -> object:
        if isinstance(payload, CopyDigest):
            return StateDigest(9, "d", 1, "c", "{}")
        return store(role, replica, payload)

    replica = FakeReplica(rule)
    dependencies = ReplicaDependencies("catalog", replica, web.Limits(1_024, TOKEN, faults))
    app = create_app(dependencies, find_edition("bookstore"))
    return app.test_client(), replica, store


def test_topic_and_item_queries_respond_in_the_bookstore_json_format() -> None:
    client, _, _ = make()
    assert client.get("/query_by_topic?topic=travel").get_json() == {
        "result": [{"item_number": "7", "title": "Spring"}]
    }
    answer = client.get("/query_by_item?item_number=1")
    assert answer.get_data(as_text=True) == (
        '{"result":{"cost":"10","item_number":"1","stock":3,"title":"How to wait",'
        '"type":"distributed systems"}}\n'
    )
    assert answer.headers["Server-Timing"] == "catalog;dur=0.500"


@pytest.mark.parametrize(
    ("query", "price", "stock"),
    [
        ("item_number=1&cost=na&stock=5", 1000, 8),
        ("item_number=1&cost=na&stock=-2", 1000, 1),
        ("item_number=1&cost=12.50&stock=na", 1250, 3),
        ("item_number=1&cost=12&stock=%2B1", 1200, 4),
        ("item_number=1&stock=1", 1000, 4),
    ],
)
def test_an_operator_updates_cost_and_stock(query: str, price: int, stock: int) -> None:
    """`na` leaves a field unchanged."""
    client, _, store = make()
    answer = client.get(f"/update?{query}", headers=OPERATOR)
    assert answer.get_json() == {"result": "Success"}
    assert (store.items["1"].price, store.items["1"].stock) == (price, stock)


@pytest.mark.parametrize("body", [b'{"item_number":"2","stock":7}', b""])
@pytest.mark.parametrize("query", ["?item_number=1&stock=1", ""])
def test_a_chunked_update_succeeds_only_with_a_non_empty_body_and_no_query_string(
    query: str, body: bytes
) -> None:
    """A body together with a query string is rejected, because the request is ambiguous."""
    client, _, store = make()
    answer = client.post(
        f"/update{query}",
        input_stream=io.BytesIO(body),
        headers={**OPERATOR, "Transfer-Encoding": "chunked", "Content-Type": "application/json"},
        environ_overrides={"wsgi.input_terminated": True},
    )
    fine = bool(body) and not query
    assert answer.status_code == (200 if fine else 400), answer.data
    assert [store.items[item].stock for item in ("1", "2")] == ([3, 9] if fine else [3, 2])


@pytest.mark.parametrize("headers", [{"Transfer-Encoding": "chunked"}, {"Content-Length": "2"}])
def test_a_get_update_with_a_body_is_rejected(headers: dict[str, str]) -> None:
    client, _, store = make()
    answer = client.get(
        "/update?item_number=1&stock=1", data=b"{}", headers={**OPERATOR, **headers}
    )
    assert answer.status_code == 400
    assert answer.get_json()["field"] == "body"
    assert store.items["1"].stock == 3


def test_an_update_echoes_the_idempotency_key_from_its_body_or_header() -> None:
    client, _, _ = make()
    body = {"item_number": "1", "stock": "1", "request_id": "r" * 16}
    answer = client.post("/update", json=body, headers=OPERATOR)
    assert answer.headers["Idempotency-Key"] == "r" * 16
    headers = {**OPERATOR, "Idempotency-Key": "k" * 16}
    answer = client.get("/update?item_number=1&stock=1", headers=headers)
    assert answer.headers["Idempotency-Key"] == "k" * 16


def test_a_null_in_an_update_keeps_the_current_value() -> None:
    client, _, store = make()
    price = store.items["1"].price
    body = {"item_number": "1", "cost": None, "stock": 2, "request_id": None}
    assert client.post("/update", json=body, headers=OPERATOR).status_code == 200
    assert (store.items["1"].price, store.items["1"].stock) == (price, 5)


def test_an_update_that_would_make_the_stock_negative_returns_the_result_failed() -> None:
    client, _, _ = make()
    answer = client.get("/update?item_number=1&stock=-9", headers=OPERATOR)
    assert answer.get_json() == {"result": "Failed"}


@pytest.mark.parametrize(
    ("path", "status", "slug", "field"),
    [
        ("/query_by_topic", 400, "bad-request", "topic"),
        ("/query_by_topic?topic=", 400, "bad-request", "topic"),
        (f"/query_by_topic?topic={'x' * 201}", 400, "bad-request", "topic"),
        ("/query_by_topic?topic=a&x=1", 400, "bad-request", "x"),
        ("/query_by_item", 400, "bad-request", "item_number"),
        ("/query_by_item?item_number=a/b", 400, "bad-request", "item_number"),
        ("/query_by_item?item_number=1&x=1", 400, "bad-request", "x"),
        ("/query_by_item?item_number=99", 404, "not-found", ""),
        ("/update", 400, "bad-request", "item_number"),
        ("/update?item_number=1", 400, "bad-request", "cost"),
        ("/update?item_number=1&cost=na&stock=na", 400, "bad-request", "cost"),
        ("/update?item_number=1&cost=-1", 400, "bad-request", "cost"),
        ("/update?item_number=1&cost=1.234", 400, "bad-request", "cost"),
        ("/update?item_number=1&stock=1.5", 400, "bad-request", "stock"),
        ("/update?item_number=1&stock=1000001", 400, "bad-request", "stock"),
        ("/update?item_number=1&stock=x", 400, "bad-request", "stock"),
        ("/update?item_number=&stock=1", 400, "bad-request", "item_number"),
        ("/update?item_number=1&stock=1&price=1", 400, "bad-request", "price"),
        ("/update?item_number=1&stock=1&request_id=x", 400, "bad-request", "request_id"),
        ("/update?item_number=99&stock=1", 404, "not-found", ""),
        ("/shutdown?now=1", 400, "bad-request", "now"),
        ("/recover?now=1", 400, "bad-request", "now"),
        ("/v1/status?x=1", 400, "bad-request", "x"),
        ("/v1/digest?x=1", 400, "bad-request", "x"),
        ("/v1/faults?x=1", 400, "bad-request", "x"),
        ("/internal_update", 404, "not-found", ""),
        ("/resync", 404, "not-found", ""),
        ("/heart_beat", 404, "not-found", ""),
    ],
)
def test_a_bad_parameter_gets_a_400_that_names_it_and_an_unknown_item_or_route_gets_404(
    path: str, status: int, slug: str, field: str
) -> None:
    """Internal messages have no routes."""
    client, replica, _ = make()
    assert is_problem(client.get(path, headers=OPERATOR), status, slug, field)
    assert replica.up


@pytest.mark.parametrize(
    ("method", "path"),
    [
        ("GET", "/update?item_number=1&stock=1"),
        ("GET", "/shutdown"),
        ("POST", "/recover"),
        ("GET", "/v1/digest"),
        ("GET", "/v1/faults"),
        ("POST", "/v1/faults"),
        ("DELETE", "/v1/faults"),
    ],
)
def test_operator_routes_need_the_token_unless_fault_injection_is_on(
    method: str, path: str
) -> None:
    client, replica, store = make()
    assert is_problem(client.open(path, method=method), 401, "unauthorized")
    assert replica.up
    assert store.items["1"].stock == 3
    open_client, _, _ = make(faults=True)
    assert open_client.open(path, method=method).status_code != 401


def test_queries_updates_and_status_return_503_between_the_shutdown_and_recover_calls() -> None:
    client, replica, _ = make(faults=True)
    assert client.get("/shutdown").get_json() == {"result": "Succeed"}
    for path in ("/query_by_item?item_number=1", "/query_by_topic?topic=travel", "/v1/status"):
        assert is_problem(client.get(path), 503, "not-serving")
    assert is_problem(client.get("/update?item_number=1&stock=1"), 503, "not-serving")
    assert client.get("/recover").get_json() == {"result": "Succeed"}
    assert client.get("/query_by_item?item_number=1").status_code == 200
    assert client.get("/v1/status").get_json()["up"] is True
    assert replica.activity == [FaultHookCalled("shutdown"), FaultHookCalled("recover")]


@pytest.mark.parametrize("hook", ["/shutdown", "/recover"])
def test_shutdown_and_recover_return_503_while_the_replica_copies_a_peers_ledger(hook: str) -> None:
    """They would wait for minutes, and then stop the replica that has just started."""
    client, replica, _ = make(faults=True)
    replica.starting = "copies the rows of catalog-1"
    assert is_problem(client.get(hook), 503, "not-serving")
    assert replica.up
    assert not replica.activity


def test_recover_returns_503_if_the_replica_does_not_recover_in_time() -> None:
    client, replica, _ = make(faults=True)
    client.get("/shutdown")
    replica.recovers = False
    assert is_problem(client.get("/recover"), 503, "not-serving")


@pytest.mark.parametrize("path", ["/shutdown", "/recover", "/update?item_number=1&stock=1"])
def test_a_head_request_to_a_mutating_route_gets_405_and_changes_nothing(path: str) -> None:
    client, replica, store = make(faults=True)
    assert client.head(path).status_code == 405
    assert replica.up
    assert store.items["1"].stock == 3


def test_an_update_at_a_non_leader_gets_421_with_a_leader_hint() -> None:
    client, replica, _ = make(faults=True)
    replica.rule = lambda _role, _replica, _payload: NotLeader(2, 4)
    answer = client.get("/update?item_number=1&stock=1")
    assert is_problem(answer, 421, "misdirected")
    assert (answer.get_json()["hint"], answer.get_json()["definite"]) == (2, True)


def test_a_read_without_a_majority_and_an_update_without_a_reply_both_get_503() -> None:
    """The outcome of the update is unknown, so the response includes its idempotency key."""
    client, replica, _ = make(faults=True)
    replica.rule = lambda _role, _replica, _payload: Unavailable("no majority")
    assert is_problem(client.get("/query_by_item?item_number=1"), 503, "not-serving")
    replica.rule = lambda _role, _replica, _payload: None
    answer = client.get("/update?item_number=1&stock=1")
    assert is_problem(answer, 503, "outcome-unknown")
    assert len(answer.get_json()["request_id"]) == 32


def test_the_digest_route_returns_the_state_hashes_item_totals_and_restock_settings() -> None:
    client, _, _ = make(faults=True)
    told = client.get("/v1/digest").get_json()
    assert told == {
        "applied": 9,
        "digest": "d",
        "length": 1,
        "chain": "c",
        "items": "{}",
        "restock_below": 0,
        "restock_level": 0,
    }


def test_injected_network_faults_can_be_set_listed_and_cleared() -> None:
    client, replica, _ = make(faults=True)
    assert client.post("/v1/faults", json={"to": "catalog-1", "loss": 0.5}).status_code == 200
    told = client.post("/v1/faults", json={"cut": ["order-0", "*"]}).get_json()
    assert [rule["to"] for rule in told["faults"]] == ["catalog-1", "order-0", "*"]
    assert client.get("/v1/faults").get_json() == told
    assert client.delete("/v1/faults").get_json() == {"faults": []}
    assert replica.faults.rules == []


def test_a_disk_delay_fault_can_be_injected_without_naming_a_peer() -> None:
    client, replica, _ = make(faults=True)
    assert client.post("/v1/faults", json={"disk_delay_ms": 400, "to": None}).status_code == 200
    assert replica.faults.rules == [{"disk_delay_ms": 400}]


@pytest.mark.parametrize(
    ("body", "field"),
    [
        ({}, "to"),
        ({"to": "nobody"}, "to"),
        ({"to": 1}, "to"),
        ({"to": "catalog-1", "loss": 2}, "loss"),
        ({"to": "catalog-1", "jitter": 1}, "jitter"),
        ({"disk_delay_ms": 400, "to": "catalog-1"}, "disk_delay_ms"),
        ({"disk_delay_ms": 400, "cut": ["catalog-1"]}, "disk_delay_ms"),
        ({"cut": []}, "cut"),
        ({"cut": ["x"]}, "cut"),
        ({"cut": ["catalog-1"] * 17}, "cut"),
        ({"cut": ["catalog-1"], "to": "catalog-1"}, "cut"),
        ({"crash": False}, "crash"),
        ({"crash": 1}, "crash"),
        ({"crash": True, "to": "catalog-1"}, "crash"),
        ([], "body"),
    ],
)
def test_an_invalid_fault_injection_request_gets_a_400_that_names_the_field(
    body: Any, field: str
) -> None:
    client, replica, _ = make(faults=True)
    assert is_problem(client.post("/v1/faults", json=body), 400, "bad-request", field)
    assert replica.faults.rules == []


def test_only_the_operator_can_request_a_crash(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(replica_routes, "leave_at_once", lambda _reason, code: sys.exit(code))
    client, _, _ = make()
    assert client.post("/v1/faults", json={"crash": True}).status_code == 401
    with pytest.raises(SystemExit):
        client.post("/v1/faults", json={"crash": True}, headers=OPERATOR)


def test_a_route_that_takes_no_body_rejects_a_request_with_a_body() -> None:
    client, replica, _ = make(faults=True)
    assert is_problem(client.post("/shutdown", json={}), 400, "bad-request", "body")
    assert is_problem(client.delete("/v1/faults", json={}), 400, "bad-request", "body")
    assert replica.up
