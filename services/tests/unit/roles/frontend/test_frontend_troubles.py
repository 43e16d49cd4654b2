"""What a frontend does when replicas can't: other replicas, later, or an honest answer."""

import threading
from collections.abc import Callable
from functools import partial

import pytest
from flask.testing import FlaskClient

from emporium.core.contracts.messages.cache_requests import (
    CacheHit,
    CacheMiss,
    LookupCache,
    PutCache,
    Stored,
)
from emporium.core.contracts.messages.catalog_requests import ItemFound, QueryItem
from emporium.core.contracts.messages.failures import (
    Malformed,
    NotLeader,
    OutcomeUnknown,
    Overloaded,
    Unavailable,
)
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.http.overload.request_queue import QueuedRequest, serving
from emporium.core.leases.client import CacheClient
from emporium.core.leases.holder import LeaseHolder
from emporium.core.ops import errors
from emporium.core.ops.clock import SYSTEM
from emporium.core.replication.messages import Invalidate
from emporium.roles.frontend.api.routes.response_cache import REMEMBERED, ResponseCache
from emporium.roles.frontend.routing.copies import CacheServer, OwnCopies
from emporium.roles.frontend.routing.reading import ReadResult
from tests.support.fakes.fakes import give_lease
from tests.support.in_memory.frontend import OPERATOR, PATIENT_MS, Frontend, in_vain, make_frontend
from tests.unit.roles.frontend.api.test_frontend_v1 import KEY, is_problem, order

BODY = {"item": "1", "quantity": 1}


def first_then_store(shop: Frontend, *answers: object) -> None:
    """Answer the first purchases or reads with these (errors are raised), then as the store."""
    rest = list(answers)

    def rule(role: str, replica: int, payload: object) -> object:
        if rest and isinstance(payload, Purchase | QueryItem):
            answer = rest.pop(0)
            if isinstance(answer, Exception):
                raise answer
            return answer
        return shop.store(role, replica, payload)

    shop.connections.rule = rule


# --- reads ---


@pytest.mark.parametrize(
    "trouble",
    [
        Unavailable("no majority"),
        NotLeader(1, 1),
        errors.Unreachable("gone"),
        errors.TimedOut("late"),
        errors.Abandoned(),
    ],
)
def test_a_failed_read_is_retried_on_another_replica(shop: Frontend, trouble: object) -> None:
    first_then_store(shop, trouble)
    assert shop.client.get("/v1/items/1").status_code == 200
    replicas = [replica for _, replica, _ in shop.connections.calls]
    assert len(set(replicas)) == 2


def test_reads_are_spread_evenly_over_the_replicas(shop: Frontend) -> None:
    for _ in range(7):
        shop.client.get("/v1/items/1")
    counts = [[r for _, r, _ in shop.connections.calls].count(replica) for replica in range(3)]
    assert sorted(counts) == [2, 2, 3]


@in_vain
def test_a_read_that_no_replica_can_serve_gets_a_definite_503_with_retry_after(
    shop: Frontend,
) -> None:
    shop.connections.rule = lambda _role, _replica, _payload: Unavailable("no majority")
    answer = shop.client.get("/v1/items/1")
    assert is_problem(answer, 503, "not-serving")
    assert answer.get_json()["definite"] is True
    assert "Retry-After" in answer.headers


@in_vain
def test_a_read_with_read_set_to_primary_goes_only_to_the_leader_and_gets_503_without_one(
    shop: Frontend,
) -> None:
    for _ in range(3):
        assert shop.client.get("/v1/items/1?read=primary").status_code == 200
    assert [replica for _, replica, _ in shop.connections.calls] == [0, 0, 0]
    shop.connections.heartbeat("catalog", 0, leading=False)
    assert is_problem(shop.client.get("/v1/items/1?read=primary"), 503, "not-serving")


@in_vain
def test_without_a_majority_a_local_read_succeeds_and_a_default_read_gets_503(
    shop: Frontend,
) -> None:
    for replica in range(3):
        shop.connections.heartbeat("catalog", replica, leading=False, reaches_majority=False)
    assert shop.client.get("/v1/items/1?read=local").status_code == 200
    assert is_problem(shop.client.get("/v1/items/1"), 503, "not-serving")


# --- purchases ---


@pytest.mark.parametrize(
    "trouble",
    [
        OutcomeUnknown(KEY),
        NotLeader(-1, 1),
        Unavailable("behind"),
        errors.Unreachable("gone"),
        errors.Abandoned(),
    ],
)
def test_the_frontend_retries_a_purchase_with_the_same_idempotency_key_after_a_transient_error(
    shop: Frontend, trouble: object
) -> None:
    first_then_store(shop, trouble, trouble)
    assert order(shop.client, BODY).status_code == 201
    purchases = [
        payload for _, _, payload in shop.connections.calls if isinstance(payload, Purchase)
    ]
    assert {purchase.request_id for purchase in purchases} == {KEY}
    assert len(purchases) == 3


@in_vain
def test_a_purchase_whose_outcome_stays_unknown_gets_an_indefinite_503_with_its_key(
    shop: Frontend,
) -> None:
    shop.connections.rule = lambda _role, _replica, _payload: OutcomeUnknown(KEY)
    answer = order(shop.client, BODY)
    assert is_problem(answer, 503, "outcome-unknown")
    assert answer.get_json()["definite"] is False
    assert answer.get_json()["request_id"] == KEY


@in_vain
def test_without_a_leader_a_purchase_is_not_sent_and_gets_a_definite_503(shop: Frontend) -> None:
    shop.connections.heartbeat("order", 0, leading=False)
    answer = order(shop.client, BODY)
    assert is_problem(answer, 503, "not-serving")
    assert answer.get_json()["definite"] is True
    assert shop.connections.calls == []


@in_vain
def test_an_overload_error_after_an_indefinite_attempt_is_reported_as_outcome_unknown(
    shop: Frontend,
) -> None:
    """The first attempt may have made the purchase."""
    calls: list[int] = []

    def rule(_role: str, _replica: int, _payload: object) -> object:
        calls.append(1)
        if len(calls) == 1:
            raise errors.Unreachable("gone")
        return Overloaded(1_000)

    shop.connections.rule = rule
    assert is_problem(order(shop.client, BODY), 503, "outcome-unknown")
    assert len(calls) > 1


@in_vain
def test_a_retry_can_fail_definitely_although_an_earlier_request_with_its_key_made_the_purchase(
    shop: Frontend,
) -> None:
    """An earlier request with the same key may have made the purchase, as it has here."""

    def taken_but_not_told(role: str, replica: int, payload: object) -> object:
        shop.store(role, replica, payload)
        return OutcomeUnknown(KEY)

    shop.connections.rule = taken_but_not_told
    first = order(shop.client, BODY)
    assert is_problem(first, 503, "outcome-unknown")
    assert (first.get_json()["definite"], first.get_json()["scope"]) == (False, "this request")
    shop.connections.heartbeat("order", 0, leading=False)
    second = order(shop.client, BODY)
    assert is_problem(second, 503, "not-serving")
    assert (second.get_json()["definite"], second.get_json()["scope"]) == (True, "this request")
    shop.connections.rule = shop.store
    shop.connections.heartbeat("order", 0, epoch=2)
    shop.live._parts.writer._timeout_ms = PATIENT_MS  # the retry must not race the near deadline
    told = shop.client.get(f"/v1/purchases/{KEY}").get_json()
    assert (told["state"], told["number"]) == ("recorded", 1)
    assert order(shop.client, BODY).status_code == 200
    assert len(shop.store.sales) == 1


def test_the_openapi_error_schema_requires_a_scope_field_with_the_value_this_request(
    shop: Frontend,
) -> None:
    document = shop.client.get("/v1/openapi.json").get_json()
    problem = document["components"]["schemas"]["Problem"]
    assert problem["properties"]["scope"]["const"] == "this request"
    assert "scope" in problem["required"]


def test_a_purchase_that_an_overloaded_leader_rejects_gets_503_with_retry_after_and_is_not_retried(
    shop: Frontend,
) -> None:
    """A retry would make the overload worse."""
    shop.connections.rule = lambda _role, _replica, _payload: Overloaded(2_500)
    answer = order(shop.client, BODY)
    assert is_problem(answer, 503, "overloaded")
    assert answer.get_json()["definite"] is True
    assert answer.headers["Retry-After"] == "3"
    assert len(shop.connections.calls) == 1


def test_a_hint_to_a_newer_leader_is_followed_before_its_heartbeat_arrives(shop: Frontend) -> None:
    first_then_store(shop, NotLeader(2, 9))
    assert order(shop.client, BODY).status_code == 201
    assert [replica for _, replica, _ in shop.connections.calls] == [0, 2]


def test_a_purchase_that_the_replica_finds_malformed_gets_400_and_names_the_field(
    shop: Frontend,
) -> None:
    first_then_store(shop, Malformed("quantity", "must be small"))
    assert is_problem(order(shop.client, BODY), 400, "bad-request", "quantity")


def waiting_rule(shop: Frontend, then: Callable[[], None]) -> None:
    """The first call does `then` while it is in flight."""
    calls: list[int] = []

    def rule(role: str, replica: int, payload: object) -> object:
        calls.append(1)
        if len(calls) == 1:
            then()
        return shop.store(role, replica, payload)

    shop.connections.rule = rule


def test_a_purchase_in_flight_is_resent_when_a_newer_order_leader_appears(shop: Frontend) -> None:
    """PROTOCOL 3.5: a stalled leader must not block the thread."""
    waiting_rule(shop, lambda: shop.connections.heartbeat("order", 1, epoch=2, leading=True))
    assert order(shop.client, BODY).status_code in (200, 201)
    assert [replica for role, replica, _ in shop.connections.calls if role == "order"] == [0, 1]


def test_an_order_read_is_resent_to_a_new_leader_only_if_followers_may_not_serve_reads() -> None:
    """In the other modes any replica may respond, so a change of leader does not matter."""
    for leader_only, asked in ((frozenset({"order"}), [0, 1]), (frozenset[str](), [0])):
        shop = make_frontend(leader_only=leader_only)
        assert order(shop.client, BODY).status_code == 201
        shop.connections.calls.clear()
        heard = partial(shop.connections.heartbeat, "order", 1, epoch=2, leading=True)
        waiting_rule(shop, heard)
        assert shop.client.get("/v1/orders/1").status_code == 200
        assert [replica for role, replica, _ in shop.connections.calls if role == "order"] == asked


def test_a_new_catalog_leader_does_not_interrupt_a_purchase_in_flight(shop: Frontend) -> None:
    """The order leader finds the catalog leader by itself."""
    waiting_rule(shop, lambda: shop.connections.heartbeat("catalog", 1, epoch=2, leading=True))
    assert order(shop.client, BODY).status_code == 201
    assert len(shop.connections.calls) == 1


def test_when_too_many_requests_await_replicas_a_read_gets_503_but_cluster_status_works() -> None:
    shop = make_frontend(waiters=1)
    inside, leave = threading.Event(), threading.Event()

    def wait() -> None:
        inside.set()
        leave.wait(30)

    waiting_rule(shop, wait)
    threaded = FlaskClient(shop.client.application)  # as under another WSGI server
    thread = threading.Thread(target=lambda: order(threaded, BODY))
    thread.start()
    assert inside.wait(30)
    assert is_problem(shop.client.get("/v1/items/1"), 503, "overloaded")
    assert shop.client.get("/v1/cluster").status_code == 200
    leave.set()
    thread.join(30)


# --- copies ---


def own_copies() -> tuple[Frontend, CacheClient]:
    """A frontend that is a holder with a lease."""
    shop = make_frontend()
    holder = LeaseHolder("frontend-0-x", copies=10, lease_ms=400)
    cache_client = CacheClient(holder, shop.connections, 1_000.0)
    give_lease(holder, SYSTEM.now_ms())
    again = make_frontend(
        OwnCopies(cache_client), response_cache=ResponseCache(cache_client.get_quietly)
    )
    return again, cache_client


def test_a_local_cache_entry_serves_v1_and_legacy_reads_until_it_is_invalidated() -> None:
    shop, cache_client = own_copies()
    first = shop.client.get("/v1/items/1")
    second = shop.client.get("/v1/items/1")
    third = shop.client.get("/lookup/1")
    assert first.get_json() == second.get_json()
    assert third.get_json()["result"]["stock"] == 3
    assert [each.headers["Cache-Status"] for each in (first, second, third)] == [
        *("emporium; fwd=miss", "emporium; hit", "emporium; hit"),
    ]
    assert len(shop.connections.calls) == 1
    assert "catalog" not in second.headers["Server-Timing"]
    cache_client._on_message("catalog", 0, Invalidate("1-0-1", 8, ("item:1",)))
    shop.client.get("/v1/items/1")
    assert len(shop.connections.calls) == 2
    cache_client.close()


def test_a_repeated_get_is_served_from_the_response_cache_and_a_bad_get_still_gets_400() -> None:
    """The response cache responds before the request is parsed."""
    shop, cache_client = own_copies()
    paths = ("/v1/items", "/v1/items/2", "/lookup?item_number=2", "/search/distributed+systems")
    for path in paths:
        told = [shop.client.get(path, headers={"X-Request-Id": "t-1"}) for _ in range(3)]
        assert len({answer.get_data() for answer in told}) == 1
        for answer in told:
            assert answer.content_type == "application/json"
            assert answer.headers["X-Request-Id"] == "t-1"
            assert answer.headers["Cache-Control"] == "no-store"
            assert answer.headers["Server-Timing"].startswith("frontend;dur=")
        assert [answer.headers["Cache-Status"] for answer in told[1:]] == ["emporium; hit"] * 2
        assert shop.client.head(path).status_code == 200
        assert is_problem(shop.client.delete(path), 405, "method-not-allowed")
    for path in ("/lookup?item_number=2&x=1", "/v1/items/2?read=soon", "/v1/items/%2e%2e"):
        assert [shop.client.get(path).status_code for _ in range(2)] == [400, 400]
    cache_client.close()


def test_a_plus_sign_and_an_escaped_plus_sign_in_a_search_path_are_cached_separately() -> None:
    """Both decode to the same path, but they mean different topics."""
    shop, cache_client = own_copies()
    for path in ("/search/c%2B%2B", "/search/c++", "/search/c%2B%2B"):
        shop.client.get(path)
    assert sorted(cache_client.copies()) == ["topic:c  ", "topic:c++"]
    cache_client.close()


def test_the_response_cache_is_bounded_and_ignores_very_long_uris() -> None:
    """Otherwise anonymous clients could exhaust the memory."""
    response_cache, read = ResponseCache(), ReadResult(None)
    read.again = partial(ReadResult, None)
    for number in range(REMEMBERED + 10):
        environ = {"REQUEST_METHOD": "GET", "RAW_URI": f"/{number}"}
        response_cache.remember(environ, read, "v1", lambda _value: b"")
    response_cache.remember(environ | {"RAW_URI": "/" * 4_000}, read, "v1", lambda _value: b"")
    assert len(response_cache._known) == 10


def test_the_response_cache_forgets_a_request_whose_read_finds_nothing() -> None:
    """The route repeats the read, so a missing item would otherwise cost two reads each time."""
    asked: list[int] = []

    def again() -> ReadResult:
        asked.append(1)
        return ReadResult(None)

    environ = {"REQUEST_METHOD": "GET", "RAW_URI": "/v1/items/9"}
    response_cache = ResponseCache()
    response_cache.remember(environ, ReadResult(None, again=again), "v1", lambda _value: b"")
    assert [response_cache(environ), response_cache(environ)] == [None, None]
    assert len(asked) == 1


def test_local_and_primary_reads_bypass_the_cache() -> None:
    shop, cache_client = own_copies()
    for level in ("local", "primary", "local"):
        shop.client.get(f"/v1/items/1?read={level}")
    assert len(shop.connections.calls) == 3
    cache_client.close()


def cache_rule(shop: Frontend, lease: object = None) -> dict[str, object]:
    """Put a cache process beside the store; its copies."""
    copies: dict[str, object] = {}

    def rule(role: str, replica: int, payload: object) -> object:
        match payload:
            case LookupCache(item=item):
                if isinstance(lease, Exception):
                    raise lease
                key = f"item:{item}"
                return CacheHit(copies[key]) if key in copies else CacheMiss("s", lease=True)
            case PutCache(key=key, value=value):
                copies[key] = value
                return Stored(stored=True)
            case _:
                return shop.store(role, replica, payload)

    shop.connections.rule = rule
    return copies


def test_a_cache_server_is_queried_first_and_filled_after_a_miss() -> None:
    shop = make_frontend()
    behind = make_frontend(CacheServer(shop.cluster, 1))
    copies = cache_rule(shop)
    assert behind.client.get("/v1/items/1").headers["Cache-Status"] == "emporium; fwd=miss"
    assert isinstance(copies["item:1"], ItemFound)
    answer = behind.client.get("/lookup/1")
    assert answer.headers["Cache-Status"] == "emporium; hit"
    assert "cache;dur=" in answer.headers["Server-Timing"]
    assert len(behind.connections.calls) == 1


def test_reads_survive_a_failed_cache_server_and_skip_it_after_a_timeout() -> None:
    for trouble, asked in ((errors.Unreachable("gone"), 2), (errors.TimedOut("late"), 1)):
        shop = make_frontend()
        behind = make_frontend(CacheServer(shop.cluster, 1))
        cache_rule(shop, trouble)
        for _ in range(2):
            assert behind.client.get("/v1/items/1").status_code == 200
        assert len(shop.connections.calls) == asked


def test_purchases_above_the_rate_limit_get_429_except_for_operators() -> None:
    shop = make_frontend(purchases=2)
    assert order(shop.client, BODY).status_code == 201
    assert shop.client.get("/buy?item_number=1").get_json() == {"result": "Success"}
    for answer in (order(shop.client, BODY, "another-key-00001"), shop.client.get("/buy/1")):
        assert is_problem(answer, 429, "too-many")
        assert answer.get_json()["definite"] is True
        assert 1 <= int(answer.headers["Retry-After"]) <= 30
    assert len(shop.store.sales) == 2
    assert shop.client.get("/v1/items/1").status_code == 200
    assert shop.client.get("/buy/1", headers=OPERATOR).get_json() == {"result": "Success"}


def test_a_purchase_that_resumes_from_the_queue_is_not_charged_to_the_rate_limit_again() -> None:
    """It was counted on arrival, and its handler runs again when it gets a slot."""
    shop = make_frontend(purchases=1)
    assert order(shop.client, BODY).status_code == 201
    turn = QueuedRequest(lambda _: None)
    turn.begun = True
    with serving(turn):
        assert order(shop.client, BODY, "another-key-00001").status_code == 201
