"""The cache service: what frontends ask, and the lines in the activity log."""

from __future__ import annotations

from collections.abc import Iterable

import pytest

from emporium._core.contracts.messages.cache_requests import (
    CacheHit,
    CacheMiss,
    CopiesDropped,
    DropCopies,
    LookupCache,
    PutCache,
    SearchCache,
    Stored,
)
from emporium._core.contracts.messages.catalog_requests import (
    ItemDetails,
    ItemFound,
    ItemList,
    ItemMissing,
    ItemView,
)
from emporium._core.contracts.messages.failures import Malformed
from emporium._core.contracts.messages.offers import ReadOffers, cached_offers
from emporium._core.replication.messages import Invalidate
from emporium._roles.cache.service import CacheService
from emporium._roles.editions.activity import line_of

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
    service = CacheService(Shelf(session, minimum_index), lambda fact: lines.append(line_of(fact)))
    return service, lines


@pytest.mark.parametrize(
    ("key", "value", "question", "lines"),
    [
        ("item:7", FOUND, LookupCache("7"), ["put_lookup_cache,7", "lookup,7"]),
        ("topic:a", OF_A_TOPIC, SearchCache("a"), ["put_search_cache,a", "search,a"]),
        ("lists", OF_ALL, SearchCache(""), ["put_search_cache,", "search,"]),
    ],
)
def test_what_is_filled_is_found_and_each_question_has_its_line(
    key: str, value: object, question: object, lines: list[str]
) -> None:
    """An item, the list of a topic, and that of all items, each under its own key."""
    service, written = new_service()
    assert service.answer(PutCache(key, value, "s")) == Stored(stored=True)
    assert service.answer(question) == CacheHit(value)
    assert written == lines


@pytest.mark.parametrize("session", ["s", ""])
def test_a_miss_tells_the_session_of_the_fill(session: str) -> None:
    """And whether there is a lease to fill under."""
    service, written = new_service(session)
    assert service.answer(LookupCache("7")) == CacheMiss(session, lease=bool(session))
    assert service.answer(SearchCache("a")) == CacheMiss(session, lease=bool(session))
    assert written == ["lookup,7", "search,a"]


@pytest.mark.parametrize(
    ("key", "value", "index"),
    [("item:7", FOUND, 12), ("topic:a", OF_A_TOPIC, 13), ("lists", OF_ALL, 14)],
)
def test_a_fill_is_as_new_as_its_value_says(key: str, value: object, index: int) -> None:
    """A value that is older than the minimum index isn't stored, nor one of another session."""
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
def test_a_fill_under_a_key_that_isnt_its_values_is_malformed(key: str, value: object) -> None:
    """It would be answered to a question that it doesn't fit; nothing is logged of it."""
    service, written = new_service()
    refused = service.answer(PutCache(key, value, "s"))
    assert isinstance(refused, Malformed)
    assert refused.field == "key"
    assert not written
    assert service.answer(LookupCache("7")) == CacheMiss("s", lease=True)


def test_what_a_cache_isnt_asked_is_malformed() -> None:
    """The answer names the kind of the request."""
    service, written = new_service()
    refused = service.answer(Stored(stored=True))
    assert isinstance(refused, Malformed)
    assert refused.field == "payload"
    assert "Stored" in refused.reason
    assert not written


def test_an_invalidation_has_a_line_for_each_item_and_none_for_lists() -> None:
    """Lists are dropped with the items that they show."""
    service, written = new_service()
    service.invalidated(Invalidate("s", 20, ("item:7", "topic:a", "lists", "item:3")))
    assert written == ["invalidate_cache,7", "invalidate_cache,3"]


def test_an_operator_drops_every_copy_that_shows_an_item() -> None:
    """That of the item and of the lists that have it; the answer names those that were there."""
    service, written = new_service()
    other = ItemList("b", (), 1)
    for key, value in (("item:7", FOUND), ("topic:a", OF_A_TOPIC), ("topic:b", other)):
        service.answer(PutCache(key, value, "s"))
    written.clear()
    assert service.answer(DropCopies("7")) == CopiesDropped(("item:7", "topic:a"))
    assert written == ["invalidate_cache,7"]
    assert service.answer(LookupCache("7")) == CacheMiss("s", lease=True)
    assert service.answer(SearchCache("b")) == CacheHit(other)


def test_offers_miss_without_an_atomic_read():
    """Copies that implement only `LeasedCopies` leave availability to the catalog."""
    service = CacheService(Shelf("s"), lambda _: None)
    assert service.answer(PutCache("item:7", FOUND, "s")) == Stored(stored=True)
    assert isinstance(service.answer(ReadOffers(("7",))), CacheMiss)


def test_offers_miss_on_an_entry_from_before_level_3():
    """Such an entry outlives an upgrade, and lacks the fields that availability needs."""
    query, details = ReadOffers(("7",)), ItemDetails("7", "Seven", "a", 700, 3, 12)
    assert cached_offers(query, {"item:7": FOUND}.get) is None
    assert cached_offers(query, {"item:7": ItemFound(details)}.get).items == (details,)
