"""A cache with a real lease holder: its responses to frontends, and its HTTP routes."""

from typing import Any

import pytest
from flask.testing import FlaskClient

from emporium.core.contracts.messages.cache_requests import (
    CacheHit,
    CacheMiss,
    LookupCache,
    PutCache,
    SearchCache,
    Stored,
)
from emporium.core.contracts.messages.catalog_requests import ItemFound, ItemList, ItemView
from emporium.core.contracts.messages.failures import Malformed
from emporium.core.http.web import web
from emporium.core.leases.client import CacheClient
from emporium.core.leases.holder import LeaseHolder
from emporium.core.ops.clock import ManualClock
from emporium.core.replication.messages import Invalidate, Invalidated, Renew, ReturnLease
from emporium.editions import find_edition
from emporium.editions.activity import line_of
from emporium.roles.cache.app import CacheDependencies, create_app
from emporium.roles.cache.service import CacheService
from tests.support.fakes.fake_store import FakeStore
from tests.support.fakes.fakes import FakeConnections, give_lease
from tests.support.in_memory.frontend import OPERATOR, TOKEN
from tests.support.waiting import eventually
from tests.unit.roles.frontend.api.test_frontend_v1 import is_problem

SESSION = "1-0-1"
BOOK = {"item_number": "1", "cost": "10", "stock": 3, "title": "A", "type": "t"}
VIEW = ItemView("1", "A", "t", 1000, 3, 7)
FILL = {"item_number": "1", "res": BOOK, "session": SESSION, "commit_index": 7}
LIST = {"topic": "t", "res": [BOOK], "session": SESSION, "commit_index": 7}


class Cache:
    """A cache with a lease, on a clock that stands still."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self.connections = FakeConnections(FakeStore())
        self.clock = ManualClock()
        holder = LeaseHolder("cache-0-x", copies=10, lease_ms=400)
        give_lease(holder, 0.0)
        self.cache_client = CacheClient(
            holder, self.connections, 1_000.0, self._invalidated, self.clock
        )
        self.service = CacheService(
            self.cache_client, lambda *facts: self.lines.extend(map(line_of, facts))
        )
        limits = web.Limits(4_096, TOKEN)
        dependencies = CacheDependencies(self.service, self.cache_client, limits)
        app = create_app(dependencies, find_edition("bookstore"))
        self.client: FlaskClient = app.test_client()

    def _invalidated(self, message: Invalidate) -> None:
        self.service.invalidated(message)

    def put(self, route: str, body: Any) -> Any:
        """POST as operator."""
        return self.client.post(route, json=body, headers=OPERATOR)


@pytest.fixture
def cache() -> Cache:
    """A fresh one."""
    return Cache()


# --- for frontends ---


def test_a_read_misses_before_a_fill_and_hits_after_it(cache: Cache) -> None:
    assert cache.service.answer(LookupCache("1")) == CacheMiss(SESSION, lease=True)
    fill = PutCache("item:1", ItemFound(VIEW), SESSION)
    assert cache.service.answer(fill) == Stored(stored=True)
    assert cache.service.answer(LookupCache("1")) == CacheHit(ItemFound(VIEW))
    listed = ItemList("t", (VIEW,), 7)
    assert cache.service.answer(SearchCache("t")) == CacheMiss(SESSION, lease=True)
    assert cache.service.answer(PutCache("topic:t", listed, SESSION)) == Stored(stored=True)
    assert cache.service.answer(SearchCache("t")) == CacheHit(listed)
    assert cache.lines == [
        *("lookup,1", "put_lookup_cache,1", "lookup,1"),
        *("search,t", "put_search_cache,t", "search,t"),
    ]


def test_an_invalidation_drops_the_entry_and_is_acknowledged_and_logged(cache: Cache) -> None:
    cache.service.answer(PutCache("item:1", ItemFound(VIEW), SESSION))
    cache.connections.tell(0, Invalidate(SESSION, 8, ("item:1", "topic:t", "lists", "item:1")))
    assert cache.service.answer(LookupCache("1")) == CacheMiss(SESSION, lease=True)
    assert cache.lines.count("invalidate_cache,1") == 2
    assert cache.connections.sent == [("catalog", 0, Invalidated("cache-0-x", SESSION, 8))]
    refused = cache.service.answer(PutCache("item:1", ItemFound(VIEW), SESSION))
    assert refused == Stored(stored=False)


def test_a_closed_cache_returns_its_lease_to_the_catalog_and_then_misses(cache: Cache) -> None:
    cache.service.answer(PutCache("item:1", ItemFound(VIEW), SESSION))
    cache.cache_client.close()
    assert cache.service.answer(LookupCache("1")) == CacheMiss("", lease=False)
    assert cache.connections.sent[-1] == ("catalog", 0, ReturnLease("cache-0-x", SESSION))


@pytest.mark.parametrize(
    "payload",
    [
        "lookup",
        PutCache("item:2", ItemFound(VIEW), SESSION),
        PutCache("topic:t", ItemFound(VIEW), SESSION),
        PutCache("topic:u", ItemList("t", (), 7), SESSION),
        PutCache("item:1", "text", SESSION),
    ],
)
def test_an_unknown_request_or_a_fill_with_a_mismatched_key_is_rejected(
    cache: Cache, payload: object
) -> None:
    assert isinstance(cache.service.answer(payload), Malformed)
    assert cache.cache_client.copies() == {}


def test_the_cache_requests_a_lease_from_the_leader_that_a_heartbeat_announces(
    cache: Cache,
) -> None:
    cache.cache_client.start()
    cache.connections.heartbeat("catalog", 1, epoch=2, leading=True)
    eventually(lambda: cache.connections.sent, "the holder asks the new leader")
    role, replica, message = cache.connections.sent[0]
    assert (role, replica) == ("catalog", 1)
    assert isinstance(message, Renew)
    assert message.session == ""
    cache.cache_client.close()
    assert cache.cache_client.ticker.join(2)


# --- routes ---


def test_the_lookup_and_search_routes_miss_before_a_fill_and_hit_after_it(cache: Cache) -> None:
    miss = {"result": None, "session": SESSION}
    assert cache.client.get("/lookup?item_number=1").get_json() == miss
    assert cache.client.get("/search?topic=t").get_json() == miss
    assert cache.put("/put_lookup_cache", FILL).get_json() == {"result": "Success"}
    assert cache.put("/put_search_cache", LIST).get_json() == {"result": "Success"}
    assert cache.client.get("/lookup?item_number=1").get_json() == {"result": BOOK}
    assert cache.client.get("/search?topic=t").get_json() == {
        "result": [{"item_number": "1", "title": "A"}]
    }


@pytest.mark.parametrize("changed", [{"session": "1-0-0"}, {"session": "x"}, {"commit_index": 1}])
def test_a_fill_from_another_lease_session_or_older_than_an_invalidation_is_not_stored(
    cache: Cache, changed: dict[str, Any]
) -> None:
    cache.connections.tell(0, Invalidate(SESSION, 7, ("item:1", "topic:t")))
    assert cache.put("/put_lookup_cache", {**FILL, **changed}).get_json() == {"result": "Failed"}
    assert cache.put("/put_search_cache", {**LIST, **changed}).get_json() == {"result": "Failed"}
    assert cache.cache_client.copies() == {}


def test_the_invalidate_route_drops_the_items_entry_and_the_lists_that_contain_the_item(
    cache: Cache,
) -> None:
    cache.put("/put_lookup_cache", FILL)
    cache.put("/put_search_cache", LIST)
    answer = cache.client.get("/invalidate_cache?item_number=1", headers=OPERATOR)
    assert answer.get_json() == {"result": "Success", "dropped": ["item:1", "topic:t"]}
    assert cache.cache_client.copies() == {}
    assert cache.lines[-1] == "invalidate_cache,1"


@pytest.mark.parametrize(
    ("path", "field"),
    [
        ("/lookup", "item_number"),
        ("/lookup?item_number=", "item_number"),
        ("/lookup?item_number=1&x=1", "x"),
        ("/search", "topic"),
        ("/search?topic=", "topic"),
        (f"/search?topic={'x' * 201}", "topic"),
        ("/search?topic=a&x=1", "x"),
        ("/invalidate_cache", "item_number"),
        ("/invalidate_cache?item_number=a b", "item_number"),
        ("/invalidate_cache?item_number=1&x=1", "x"),
        ("/v1/status?x=1", "x"),
    ],
)
def test_a_get_with_a_bad_parameter_returns_400_and_names_the_field(
    cache: Cache, path: str, field: str
) -> None:
    answer = cache.client.get(path, headers=OPERATOR)
    assert is_problem(answer, 400, "bad-request", field)


@pytest.mark.parametrize(
    ("route", "changed", "field"),
    [
        ("/put_lookup_cache", {"item_number": None}, "item_number"),
        ("/put_lookup_cache", {"item_number": "2"}, "res"),
        ("/put_lookup_cache", {"session": ""}, "session"),
        ("/put_lookup_cache", {"session": 1}, "session"),
        ("/put_lookup_cache", {"commit_index": 0}, "commit_index"),
        ("/put_lookup_cache", {"commit_index": "7"}, "commit_index"),
        ("/put_lookup_cache", {"res": None}, "res"),
        ("/put_lookup_cache", {"res": {**BOOK, "x": 1}}, "res"),
        ("/put_lookup_cache", {"res": {**BOOK, "cost": "x"}}, "cost"),
        ("/put_lookup_cache", {"res": {**BOOK, "stock": -1}}, "stock"),
        ("/put_lookup_cache", {"res": {**BOOK, "title": ""}}, "title"),
        ("/put_lookup_cache", {"res": {**BOOK, "type": 1}}, "type"),
        ("/put_lookup_cache", {"x": 1}, "x"),
        ("/put_search_cache", {"topic": ""}, "topic"),
        ("/put_search_cache", {"topic": "u"}, "res"),
        ("/put_search_cache", {"res": BOOK}, "res"),
        ("/put_search_cache", {"res": ["x"]}, "item_number"),
        ("/put_search_cache", {"x": 1}, "x"),
    ],
)
def test_a_bad_fill_returns_400_and_names_the_field(
    cache: Cache, route: str, changed: dict[str, Any], field: str
) -> None:
    good = FILL if route == "/put_lookup_cache" else LIST
    assert is_problem(cache.put(route, {**good, **changed}), 400, "bad-request", field)
    assert cache.cache_client.copies() == {}


@pytest.mark.parametrize(
    ("method", "path"),
    [
        ("POST", "/put_lookup_cache"),
        ("POST", "/put_search_cache"),
        ("GET", "/invalidate_cache?item_number=1"),
    ],
)
def test_write_routes_need_the_operator_token_and_the_right_method(
    cache: Cache, method: str, path: str
) -> None:
    assert is_problem(cache.client.open(path, method=method), 401, "unauthorized")
    assert cache.client.open(path, method="PUT", headers=OPERATOR).status_code == 405
    assert cache.client.head("/invalidate_cache?item_number=1").status_code == 405


def test_the_status_shows_the_role_whether_a_lease_is_held_and_the_hit_count(cache: Cache) -> None:
    told = cache.client.get("/v1/status").get_json()
    assert told["role"] == "cache"
    assert told["lease"] is True
    assert told["hits"] == 0
