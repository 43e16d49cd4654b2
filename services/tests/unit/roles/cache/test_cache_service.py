"""The cache service: its responses to frontends, and its lines in the activity log."""

from collections.abc import Iterable

import pytest

from emporium.core.contracts.messages.cache_requests import (
    CacheHit,
    CacheMiss,
    CopiesDropped,
    DropCopies,
    LookupCache,
    PutCache,
    SearchCache,
    Stored,
)
from emporium.core.contracts.messages.catalog_requests import (
    ItemDetails,
    ItemFound,
    ItemList,
    ItemMissing,
    ItemView,
)
from emporium.core.contracts.messages.failures import Malformed
from emporium.core.contracts.messages.offers import ReadOffers, cached_offers
from emporium.core.replication.messages import Invalidate
from emporium.editions.activity import line_of
from emporium.roles.cache.service import CacheService

BOOK = ItemView("7", "Seven", "a", 700, 3, 12)
FOUND = ItemFound(BOOK)
OF_A_TOPIC = ItemList("a", (BOOK,), 13)
OF_ALL = ItemList("", (BOOK,), 14)


class Shelf:
    """Copies by key under one session; what comes below `minimum index` isn't kept."""

    def __init__(self, session: str, minimum_index: int = 0) -> None:
        self.present = session
        self.minimum_index = minimum_index
        self.kept: dict[str, object] = {}

    def get(self, key: str) -> object | None:
        """The copy."""
        return self.kept.get(key)

    def session(self) -> str:
        """The session."""
        return self.present

    def put(self, key: str, value: object, index: int, session: str) -> bool:
        """Keep it, or not."""
        if session != self.present or index < self.minimum_index:
            return False
        self.kept[key] = value
        return True

    def copies(self) -> dict[str, object]:
        """All of them."""
        return self.kept

    def drop(self, keys: Iterable[str]) -> list[str]:
        """Forget."""
        return [key for key in keys if self.kept.pop(key, None) is not None]


def new_service(session: str = "s", minimum_index: int = 0) -> tuple[CacheService, list[str]]:
    """A service, and its activity log."""
    lines: list[str] = []
    service = CacheService(
        Shelf(session, minimum_index), lambda *facts: lines.extend(map(line_of, facts))
    )
    return service, lines


@pytest.mark.parametrize(
    ("key", "value", "question", "lines"),
    [
        ("item:7", FOUND, LookupCache("7"), ["put_lookup_cache,7", "lookup,7"]),
        ("topic:a", OF_A_TOPIC, SearchCache("a"), ["put_search_cache,a", "search,a"]),
        ("lists", OF_ALL, SearchCache(""), ["put_search_cache,", "search,"]),
    ],
)
def test_a_read_after_a_fill_hits_and_both_requests_appear_in_the_activity_log(
    key: str, value: object, question: object, lines: list[str]
) -> None:
    service, written = new_service()
    assert service.answer(PutCache(key, value, "s")) == Stored(stored=True)
    assert service.answer(question) == CacheHit(value)
    assert written == lines


@pytest.mark.parametrize("session", ["s", ""])
def test_a_miss_reports_whether_the_cache_has_a_lease_and_the_lease_session_id(
    session: str,
) -> None:
    service, written = new_service(session)
    assert service.answer(LookupCache("7")) == CacheMiss(session, lease=bool(session))
    assert service.answer(SearchCache("a")) == CacheMiss(session, lease=bool(session))
    assert written == ["lookup,7", "search,a"]


@pytest.mark.parametrize(
    ("key", "value", "index"),
    [("item:7", FOUND, 12), ("topic:a", OF_A_TOPIC, 13), ("lists", OF_ALL, 14)],
)
def test_a_fill_is_stored_only_with_a_recent_log_index_and_the_current_lease_session(
    key: str, value: object, index: int
) -> None:
    assert new_service(minimum_index=index)[0].answer(PutCache(key, value, "s")) == Stored(
        stored=True
    )
    assert new_service(minimum_index=index + 1)[0].answer(PutCache(key, value, "s")) == Stored(
        stored=False
    )
    assert new_service()[0].answer(PutCache(key, value, "other")) == Stored(stored=False)


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("item:8", FOUND),
        ("lists", FOUND),
        ("topic:b", OF_A_TOPIC),
        ("lists", OF_A_TOPIC),
        ("topic:a", OF_ALL),
        ("item:7", ItemMissing("7", 12)),
        ("item:7", None),
    ],
)
def test_a_fill_whose_key_does_not_match_its_value_is_rejected(key: str, value: object) -> None:
    """Otherwise a later read would get the value of a different query."""
    service, written = new_service()
    refused = service.answer(PutCache(key, value, "s"))
    assert isinstance(refused, Malformed)
    assert refused.field == "key"
    assert not written
    assert service.answer(LookupCache("7")) == CacheMiss("s", lease=True)


def test_a_cache_rejects_an_unknown_request() -> None:
    service, written = new_service()
    refused = service.answer(Stored(stored=True))
    assert isinstance(refused, Malformed)
    assert refused.field == "payload"
    assert "Stored" in refused.reason
    assert not written


def test_an_invalidation_logs_a_line_for_each_item_and_none_for_lists() -> None:
    service, written = new_service()
    service.invalidated(Invalidate("s", 20, ("item:7", "topic:a", "lists", "item:3")))
    assert written == ["invalidate_cache,7", "invalidate_cache,3"]


def test_dropping_an_item_removes_only_the_entries_that_contain_it() -> None:
    service, written = new_service()
    other = ItemList("b", (), 1)
    for key, value in (("item:7", FOUND), ("topic:a", OF_A_TOPIC), ("topic:b", other)):
        service.answer(PutCache(key, value, "s"))
    written.clear()
    assert service.answer(DropCopies("7")) == CopiesDropped(("item:7", "topic:a"))
    assert written == ["invalidate_cache,7"]
    assert service.answer(LookupCache("7")) == CacheMiss("s", lease=True)
    assert service.answer(SearchCache("b")) == CacheHit(other)


def test_an_availability_read_misses_if_the_cache_cannot_read_several_entries_atomically():
    """A store that implements only `LeasedCopies` leaves availability to the catalog."""
    service = CacheService(Shelf("s"), lambda _: None)
    assert service.answer(PutCache("item:7", FOUND, "s")) == Stored(stored=True)
    assert isinstance(service.answer(ReadOffers(("7",))), CacheMiss)


def test_an_availability_read_misses_on_an_item_cached_in_the_old_format():
    """Such an entry outlives an upgrade, and lacks the fields that availability needs."""
    query, details = ReadOffers(("7",)), ItemDetails("7", "Seven", "a", 700, 3, 12)
    assert cached_offers(query, {"item:7": FOUND}.get) is None
    assert cached_offers(query, {"item:7": ItemFound(details)}.get).items == (details,)
