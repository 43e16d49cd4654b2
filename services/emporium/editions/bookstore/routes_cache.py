"""The bookstore's routes at a cache.

| route | access | effect |
|---|---|---|
| `search?topic=`, `lookup?item_number=` | public | return the entry, or null and the session |
| `put_search_cache`, `put_lookup_cache` | operator | store an entry under that session |
| `invalidate_cache?item_number=` | operator | invalidate the entries with the item |

A miss returns the id of the cache's current lease session, which the caller passes back to fill
the entry. The value is not stored if the session has changed or the value was read at an old commit
index, because it may be stale. Frontends fill the cache over its internal port; these routes are
for people and for the course designs' programs.
"""

from collections.abc import Mapping
from typing import Any, Final

from flask import Blueprint, Response

from emporium.core.contracts.messages.cache_requests import (
    CacheHit,
    CacheMiss,
    LookupCache,
    PutCache,
    SearchCache,
    Stored,
    item_key,
    topic_key,
)
from emporium.core.contracts.messages.catalog_requests import (
    MOST_STOCK,
    ItemFound,
    ItemList,
    ItemView,
)
from emporium.core.contracts.rules.limits import LONGEST_TITLE, LONGEST_TOPIC
from emporium.core.http.web import web
from emporium.core.ops import errors
from emporium.editions.bookstore.routes_common import book, item_number, titles
from emporium.editions.money import text_as_cents
from emporium.roles.cache.app import CacheDependencies
from emporium.roles.cache.service import CacheService

NO_STORE: Final = {"Cache-Control": "no-store"}
LONGEST_SESSION: Final = 200
LAST_INDEX: Final = 9_007_199_254_740_991
MOST_BOOKS: Final = 1_000


def blueprint(dependencies: CacheDependencies) -> Blueprint:
    """Build the cache's routes."""
    routes = Blueprint("bookstore", __name__)
    _add_reads(routes, dependencies.service)
    _add_writes(routes, dependencies.service, dependencies.limits)
    return routes


def _add_reads(routes: Blueprint, service: CacheService) -> None:
    @routes.get("/search")
    def search() -> Response:
        topic = _topic(web.parameters("topic").get("topic"))
        return _looked_up(service.answer(SearchCache(topic)))

    @routes.get("/lookup")
    def look_up() -> Response:
        item = item_number(web.parameters("item_number").get("item_number"))
        return _looked_up(service.answer(LookupCache(item)))


def _add_writes(routes: Blueprint, service: CacheService, limits: web.Limits) -> None:
    @routes.post("/put_lookup_cache")
    def put_lookup() -> Response:
        web.require_operator(limits)
        web.parameters()
        given = web.json_body("item_number", "res", "session", "commit_index")
        item, (session, index) = item_number(given.get("item_number")), _fill(given)
        value = ItemFound(_book(item, given.get("res"), index))
        return _stored(service.put(PutCache(item_key(item), value, session)))

    @routes.post("/put_search_cache")
    def put_search() -> Response:
        web.require_operator(limits)
        web.parameters()
        given = web.json_body("topic", "res", "session", "commit_index")
        topic, (session, index) = _topic(given.get("topic")), _fill(given)
        value = ItemList(topic, _books(topic, given.get("res"), index), index)
        return _stored(service.put(PutCache(topic_key(topic), value, session)))

    @routes.route("/invalidate_cache", methods=["GET", "POST"])
    def invalidate() -> Response:
        web.changes_something()
        web.require_operator(limits)
        item = item_number(web.parameters("item_number").get("item_number"))
        web.no_body()
        dropped = service.drop(item)
        return web.answer({"result": "Success", "dropped": dropped}, 200, NO_STORE)


def _looked_up(answer: object) -> Response:
    match answer:
        case CacheHit(value=ItemFound(view=view)):
            return web.answer({"result": book(view)}, 200, NO_STORE)
        case CacheHit(value=ItemList(items=items)):
            return web.answer({"result": titles(items)}, 200, NO_STORE)
        case CacheMiss(session=session):
            return web.answer({"result": None, "session": session}, 200, NO_STORE)
        case _:
            raise errors.NotServing("unexpected response from the cache")


def _stored(answer: object) -> Response:
    stored = isinstance(answer, Stored) and answer.stored
    return web.answer({"result": "Success" if stored else "Failed"}, 200, NO_STORE)


# --- fields ---


def _topic(value: object) -> str:
    return web.words("topic", value, LONGEST_TOPIC)


def _fill(given: Mapping[str, Any]) -> tuple[str, int]:
    """Parse the session and commit index that a cache fill needs. Raises BadRequest."""
    session = web.words("session", given.get("session"), LONGEST_SESSION)
    return session, web.json_number("commit_index", given.get("commit_index"), 1, LAST_INDEX)


def _book(item: str, res: object, index: int) -> ItemView:
    """Parse a book in the response format of `lookup`. Raises BadRequest."""
    names = {"item_number", "cost", "stock", "title", "type"}
    if not isinstance(res, dict) or set(res) != names:
        raise errors.BadRequest(
            "res", f"res must have exactly these fields: {', '.join(sorted(names))}"
        )
    if res["item_number"] != item:
        raise errors.BadRequest("res", "res.item_number must equal item_number")
    try:
        price = text_as_cents(str(res["cost"]))
    except ValueError as error:
        raise errors.BadRequest("cost", f"cost: {error}") from None
    return ItemView(
        item,
        web.words("title", res["title"], LONGEST_TITLE),
        web.words("type", res["type"], LONGEST_TOPIC),
        price,
        web.json_number("stock", res["stock"], 0, MOST_STOCK),
        index,
    )


def _books(topic: str, res: object, index: int) -> tuple[ItemView, ...]:
    """Parse a list of books of one topic, each with all its fields. Raises BadRequest."""
    if not isinstance(res, list) or len(res) > MOST_BOOKS:
        raise errors.BadRequest("res", f"res must be a list of at most {MOST_BOOKS} books")
    books = tuple(
        _book(item_number(each.get("item_number") if isinstance(each, dict) else None), each, index)
        for each in res
    )
    if any(book.topic != topic for book in books):
        raise errors.BadRequest("res", "the type of every book in res must equal topic")
    return books
