"""What a frontend does when replicas can't: other replicas, later, or an honest answer."""

from __future__ import annotations

import threading
from collections.abc import Callable
from functools import partial

import pytest
from flask.testing import FlaskClient

from emporium._core.contracts.messages.cache_requests import (
    CacheHit,
    CacheMiss,
    LookupCache,
    PutCache,
    Stored,
)
from emporium._core.contracts.messages.catalog_requests import ItemFound, QueryItem
from emporium._core.contracts.messages.failures import (
    Malformed,
    NotLeader,
    OutcomeUnknown,
    Overloaded,
    Unavailable,
)
from emporium._core.contracts.messages.order_requests import Purchase
from emporium._core.http.overload.request_queue import QueuedRequest, serving
from emporium._core.leases.client import CacheClient
from emporium._core.leases.holder import LeaseHolder
from emporium._core.ops import errors
from emporium._core.ops.clock import SYSTEM
from emporium._core.replication.messages import Invalidate
from emporium._roles.frontend.api.routes.response_cache import REMEMBERED, ResponseCache
from emporium._roles.frontend.routing.copies import CacheServer, OwnCopies
from emporium._roles.frontend.routing.reading import ReadResult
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
def test_a_read_goes_to_another_replica(shop: Frontend, trouble: object) -> None:
    """One that can't answer costs the client nothing but time."""
    first_then_store(shop, trouble)
    assert shop.client.get("/v1/items/1").status_code == 200
    replicas = [replica for _, replica, _ in shop.connections.calls]
    assert len(set(replicas)) == 2


def test_reads_are_spread_evenly(shop: Frontend) -> None:
    """Differing by at most one."""
    for _ in range(7):
        shop.client.get("/v1/items/1")
    counts = [[r for _, r, _ in shop.connections.calls].count(replica) for replica in range(3)]
    assert sorted(counts) == [2, 2, 3]


@in_vain
def test_a_read_that_no_replica_can_answer_is_a_definite_503(shop: Frontend) -> None:
    """With Retry-After, within the deadline."""
    shop.connections.rule = lambda _role, _replica, _payload: Unavailable("no majority")
    answer = shop.client.get("/v1/items/1")
    assert is_problem(answer, 503, "not-serving")
    assert answer.get_json()["definite"] is True
    assert "Retry-After" in answer.headers


@in_vain
def test_a_read_of_the_primary_asks_the_leader_only(shop: Frontend) -> None:
    """Or waits for one."""
    for _ in range(3):
        assert shop.client.get("/v1/items/1?read=primary").status_code == 200
    assert [replica for _, replica, _ in shop.connections.calls] == [0, 0, 0]
    shop.connections.heartbeat("catalog", 0, leading=False)
    assert is_problem(shop.client.get("/v1/items/1?read=primary"), 503, "not-serving")


@in_vain
def test_a_local_read_needs_no_majority(shop: Frontend) -> None:
    """A replica without a majority answers it, and none of the other levels."""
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
def test_a_purchase_is_tried_again_under_the_same_id(shop: Frontend, trouble: object) -> None:
    """And happens once."""
    first_then_store(shop, trouble, trouble)
    assert order(shop.client, BODY).status_code == 201
    purchases = [
        payload for _, _, payload in shop.connections.calls if isinstance(payload, Purchase)
    ]
    assert {purchase.request_id for purchase in purchases} == {KEY}
    assert len(purchases) == 3


@in_vain
def test_an_outcome_that_stays_open_is_told_as_unknown(shop: Frontend) -> None:
    """503, not definite, with the id to ask with."""
    shop.connections.rule = lambda _role, _replica, _payload: OutcomeUnknown(KEY)
    answer = order(shop.client, BODY)
    assert is_problem(answer, 503, "outcome-unknown")
    assert answer.get_json()["definite"] is False
    assert answer.get_json()["request_id"] == KEY


@in_vain
def test_what_surely_didnt_happen_is_definite(shop: Frontend) -> None:
    """Without a leader nothing was sent."""
    shop.connections.heartbeat("order", 0, leading=False)
    answer = order(shop.client, BODY)
    assert is_problem(answer, 503, "not-serving")
    assert answer.get_json()["definite"] is True
    assert shop.connections.calls == []


@in_vain
def test_one_open_try_makes_a_later_sure_refusal_unknown(shop: Frontend) -> None:
    """The first may have bought."""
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
def test_a_sure_refusal_does_not_close_an_id_that_is_open(shop: Frontend) -> None:
    """`definite` speaks of its own request: the first try of the id has bought after all."""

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


def test_the_document_gives_the_scope_of_definite(shop: Frontend) -> None:
    """For programs, too."""
    document = shop.client.get("/v1/openapi.json").get_json()
    problem = document["components"]["schemas"]["Problem"]
    assert problem["properties"]["scope"]["const"] == "this request"
    assert "scope" in problem["required"]


def test_an_overload_is_told_at_once(shop: Frontend) -> None:
    """Trying again would make it worse."""
    shop.connections.rule = lambda _role, _replica, _payload: Overloaded(2_500)
    answer = order(shop.client, BODY)
    assert is_problem(answer, 503, "overloaded")
    assert answer.get_json()["definite"] is True
    assert answer.headers["Retry-After"] == "3"
    assert len(shop.connections.calls) == 1


def test_a_hint_to_a_newer_leader_is_followed(shop: Frontend) -> None:
    """Before its heartbeat has come."""
    first_then_store(shop, NotLeader(2, 9))
    assert order(shop.client, BODY).status_code == 201
    assert [replica for _, replica, _ in shop.connections.calls] == [0, 2]


def test_what_the_service_finds_malformed_is_a_bad_request(shop: Frontend) -> None:
    """With the field."""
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


def test_a_purchase_in_flight_is_given_up_for_a_newer_leader(shop: Frontend) -> None:
    """PROTOCOL 3.5: a stopped primary must not hold the thread."""
    waiting_rule(shop, lambda: shop.connections.heartbeat("order", 1, epoch=2, leading=True))
    assert order(shop.client, BODY).status_code in (200, 201)
    assert [replica for role, replica, _ in shop.connections.calls if role == "order"] == [0, 1]


def test_in_mode_leader_an_order_query_in_flight_is_given_up_too() -> None:
    """Nothing comes late from a dead leader's time; in the other modes any replica answers."""
    for leader_only, asked in ((frozenset({"order"}), [0, 1]), (frozenset[str](), [0])):
        shop = make_frontend(leader_only=leader_only)
        assert order(shop.client, BODY).status_code == 201
        shop.connections.calls.clear()
        heard = partial(shop.connections.heartbeat, "order", 1, epoch=2, leading=True)
        waiting_rule(shop, heard)
        assert shop.client.get("/v1/orders/1").status_code == 200
        assert [replica for role, replica, _ in shop.connections.calls if role == "order"] == asked


def test_a_newer_leader_of_the_other_group_changes_nothing(shop: Frontend) -> None:
    """The order primary finds the catalog's by itself."""
    waiting_rule(shop, lambda: shop.connections.heartbeat("catalog", 1, epoch=2, leading=True))
    assert order(shop.client, BODY).status_code == 201
    assert len(shop.connections.calls) == 1


def test_waiting_places_are_bounded() -> None:
    """One too many is refused at once; copies and the cluster view still answer."""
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


def test_an_own_copy_answers_until_it_is_invalidated() -> None:
    """Without asking the catalog; both forms of the answer come from one copy."""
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


def test_a_ready_answer_is_the_same_as_the_first_but_for_its_times() -> None:
    """Known requests are answered before they are read; what isn't good is never known."""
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


def test_escapes_in_a_path_are_told_apart() -> None:
    """A plus sign and an escaped one mean different topics in the same decoded path."""
    shop, cache_client = own_copies()
    for path in ("/search/c%2B%2B", "/search/c++", "/search/c%2B%2B"):
        shop.client.get(path)
    assert sorted(cache_client.copies()) == ["topic:c  ", "topic:c++"]
    cache_client.close()


def test_known_requests_are_bounded() -> None:
    """Strangers can't fill the memory."""
    response_cache, read = ResponseCache(), ReadResult(None)
    read.again = partial(ReadResult, None)
    for number in range(REMEMBERED + 10):
        environ = {"REQUEST_METHOD": "GET", "RAW_URI": f"/{number}"}
        response_cache.remember(environ, read, "v1", lambda _value: b"")
    response_cache.remember(environ | {"RAW_URI": "/" * 4_000}, read, "v1", lambda _value: b"")
    assert len(response_cache._known) == 10


def test_a_known_request_that_finds_nothing_is_forgotten() -> None:
    """The route reads again to say so; a vanished item must not cost two reads each time."""
    asked: list[int] = []

    def again() -> ReadResult:
        asked.append(1)
        return ReadResult(None)

    environ = {"REQUEST_METHOD": "GET", "RAW_URI": "/v1/items/9"}
    response_cache = ResponseCache()
    response_cache.remember(environ, ReadResult(None, again=again), "v1", lambda _value: b"")
    assert [response_cache(environ), response_cache(environ)] == [None, None]
    assert len(asked) == 1


def test_other_read_levels_pass_the_copies_by() -> None:
    """They ask what they say."""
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


def test_a_cache_process_is_asked_first_and_filled_after_a_miss() -> None:
    """Mode `server`."""
    shop = make_frontend()
    behind = make_frontend(CacheServer(shop.cluster, 1))
    copies = cache_rule(shop)
    assert behind.client.get("/v1/items/1").headers["Cache-Status"] == "emporium; fwd=miss"
    assert isinstance(copies["item:1"], ItemFound)
    answer = behind.client.get("/lookup/1")
    assert answer.headers["Cache-Status"] == "emporium; hit"
    assert "cache;dur=" in answer.headers["Server-Timing"]
    assert len(behind.connections.calls) == 1


def test_a_cache_that_is_gone_or_slow_costs_no_answer() -> None:
    """A slow one is left alone for a while."""
    for trouble, asked in ((errors.Unreachable("gone"), 2), (errors.TimedOut("late"), 1)):
        shop = make_frontend()
        behind = make_frontend(CacheServer(shop.cluster, 1))
        cache_rule(shop, trouble)
        for _ in range(2):
            assert behind.client.get("/v1/items/1").status_code == 200
        assert len(shop.connections.calls) == asked


def test_a_client_above_its_rate_is_told_when_to_come_back() -> None:
    """On every way to buy, with nothing done; an operator isn't counted."""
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


def test_a_purchase_that_waited_for_its_place_counts_once() -> None:
    """It is begun anew, and was counted when it came."""
    shop = make_frontend(purchases=1)
    assert order(shop.client, BODY).status_code == 201
    turn = QueuedRequest(lambda _: None)
    turn.begun = True
    with serving(turn):
        assert order(shop.client, BODY).status_code == 200
