"""The HTTP routes of an order replica."""

import pytest
from flask.testing import FlaskClient

from emporium.core.contracts.messages.audit_requests import CopyDigest
from emporium.core.contracts.messages.failures import Overloaded
from emporium.core.contracts.messages.order_requests import OrderDigest
from emporium.core.http.web import web
from emporium.core.node.app import ReplicaDependencies, create_app
from emporium.core.replication import messages as m
from emporium.editions import find_edition
from tests.support.fakes.fake_store import FakeStore
from tests.support.fakes.fakes import FakeReplica
from tests.support.in_memory.frontend import OPERATOR, TOKEN
from tests.unit.roles.frontend.api.test_frontend_v1 import is_problem

KEY = "k" * 16


def make() -> tuple[FlaskClient, FakeReplica, FakeStore]:
    """An order replica's app."""
    store = FakeStore()

    def rule(role: str, replica: int, payload: object) -> object:
        if isinstance(payload, CopyDigest):
            return OrderDigest(9, "d", 1, "c", "{}")
        return store(role, replica, payload)

    replica = FakeReplica(rule, "order")
    dependencies = ReplicaDependencies("order", replica, web.Limits(1_024, TOKEN))
    app = create_app(dependencies, find_edition("bookstore"))
    return app.test_client(), replica, store


def test_buy_succeeds_until_the_item_is_sold_out() -> None:
    client, _, _ = make()
    told = [client.get("/buy?item_number=2").get_json()["result"] for _ in range(3)]
    assert told == ["Success", "Success", "Failed"]


def test_retries_with_one_idempotency_key_buy_once_and_echo_the_key() -> None:
    """The key may be a query parameter or a header."""
    client, _, store = make()
    for _ in range(2):
        answer = client.get(f"/buy?item_number=1&request_id={KEY}")
        assert answer.headers["Idempotency-Key"] == KEY
        assert answer.headers["Cache-Control"] == "no-store"
    client.get("/buy?item_number=1", headers={"Idempotency-Key": KEY})
    assert [sale.request_id for sale in store.sales] == [KEY]
    answer = client.get(f"/buy?item_number=2&request_id={KEY}")
    assert is_problem(answer, 422, "conflict")


def test_an_unknown_outcome_returns_503_with_the_idempotency_key() -> None:
    client, replica, _ = make()
    replica.rule = lambda _role, _replica, _payload: None
    answer = client.get("/buy?item_number=1")
    assert answer.status_code == 503
    assert answer.get_json()["result"] == "Unknown"
    assert answer.get_json()["request_id"] == answer.headers["Idempotency-Key"]


def test_an_overload_returns_503_with_a_retry_after_header() -> None:
    client, replica, _ = make()
    replica.rule = lambda _role, _replica, _payload: Overloaded(500)
    answer = client.get("/buy?item_number=1")
    assert is_problem(answer, 503, "overloaded")
    assert answer.headers["Retry-After"] == "1"


@pytest.mark.parametrize(
    ("path", "status", "slug", "field"),
    [
        ("/buy", 400, "bad-request", "item_number"),
        ("/buy?item_number=", 400, "bad-request", "item_number"),
        ("/buy?item_number=1&quantity=1", 400, "bad-request", "quantity"),
        ("/buy?item_number=1&request_id=x", 400, "bad-request", "request_id"),
        ("/buy?item_number=1&item_number=2", 400, "bad-request", "item_number"),
        ("/v1/status?x=1", 400, "bad-request", "x"),
        ("/v1/digest?x=1", 400, "bad-request", "x"),
        ("/buy_qty", 404, "not-found", ""),
        ("/shutdown", 404, "not-found", ""),
    ],
)
def test_a_bad_parameter_is_named_in_a_400_an_unknown_path_returns_404_and_nothing_is_bought(
    path: str, status: int, slug: str, field: str
) -> None:
    client, _, store = make()
    assert is_problem(client.get(path, headers=OPERATOR), status, slug, field)
    assert store.sales == []


def test_head_and_post_on_the_buy_route_return_405_and_buy_nothing() -> None:
    client, _, store = make()
    assert client.head("/buy?item_number=1").status_code == 405
    assert client.post("/buy?item_number=1").status_code == 405
    assert store.sales == []


def test_the_status_is_public_and_the_digest_needs_the_operator_token() -> None:
    client, _, _ = make()
    assert client.get("/v1/status").get_json()["role"] == "order"
    assert is_problem(client.get("/v1/digest"), 401, "unauthorized")
    assert client.get("/v1/digest", headers=OPERATOR).get_json()["watermark"] == 1


@pytest.mark.parametrize(
    ("answer", "status", "slug"),
    [
        (m.VotersChanging(9, (0, 1, 2, 3)), 202, ""),
        (m.VotersChanging(0, (0, 1, 2, 3)), 200, ""),
        (m.ChangeRefused(m.NOT_LEADING, "", 2), 421, "misdirected"),
        (m.ChangeRefused(m.CHANGING, "another change", 0), 409, "voters-busy"),
        (m.ChangeRefused(m.NOT_READY, "not caught up", 0), 409, "voters-busy"),
        (m.ChangeRefused(m.NO_MAJORITY, "only 0 is alive", 0), 422, "no-majority"),
    ],
)
def test_a_voter_change_returns_202_if_started_200_if_already_made_and_4xx_if_rejected(
    answer: object, status: int, slug: str
) -> None:
    client, replica, _ = make()
    asked: list[object] = []

    def rule(_role: str, _replica: int, payload: object) -> object:
        asked.append(payload)
        return answer

    replica.rule = rule
    for open_route, voter in ((client.put, True), (client.delete, False)):
        answered = open_route("/v1/voters/3", headers=OPERATOR)
        assert asked.pop() == m.ChangeVoters(3, voter)
        if slug:
            assert is_problem(answered, status, slug)
        else:
            assert (answered.status_code, answered.get_json()) == (status, {"voters": [0, 1, 2, 3]})


def test_a_voter_change_needs_the_operator_token_a_valid_id_and_no_body() -> None:
    client, replica, _ = make()
    replica.rule = lambda *_: pytest.fail("nothing is asked")
    assert is_problem(client.put("/v1/voters/3"), 401, "unauthorized")
    assert is_problem(client.put("/v1/voters/5", headers=OPERATOR), 400, "bad-request", "voter")
    body = client.delete("/v1/voters/3", headers=OPERATOR, json={})
    assert is_problem(body, 400, "bad-request", "body")
