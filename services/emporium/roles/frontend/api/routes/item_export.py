"""`/v1/item-export`: exports the items as CSV for editing, one page at a time.

Class names and docstrings are published in the OpenAPI document.
"""

from collections.abc import Iterator
from typing import Final

from flask import Blueprint
from msgspec import Struct

from emporium.core.contracts.messages.catalog_requests import ItemList
from emporium.core.contracts.messages.reports import FiguresReport, ReadFigures
from emporium.core.http.web import access, web
from emporium.core.http.web.loop_routes import async_route
from emporium.core.http.web.replies import Reply, json_reply
from emporium.core.ledger.item_export import page_text
from emporium.core.ops import errors
from emporium.roles.frontend.api.bodies import fields
from emporium.roles.frontend.api.bodies.response_headers import NO_STORE
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.routing.permits import single_permit
from emporium.roles.frontend.routing.reading import LEADER_FIRST

ROUTE: Final = "/v1/item-export"
PAGE_ITEMS: Final = 100
"""The number of items per page. It is small, because orders wait while the catalog reads a page's
items and every item that they name in `uses`."""


class ItemExportPage(Struct):
    """`csv` is a part of the file, with `count` items. Pass `next` as `after` until it is null."""

    csv: str
    count: int
    next: str | None


def pages[Entry](entries: list[Entry]) -> Iterator[list[Entry]]:
    """Split a list with one entry per item into pages, each for one read at the catalog."""
    return (entries[start : start + PAGE_ITEMS] for start in range(0, len(entries), PAGE_ITEMS))


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """Build the item export route."""
    routes = Blueprint("item_export", __name__)
    reader = dependencies.reader

    @routes.get(ROUTE)
    @async_route
    async def export_items() -> Reply:
        access.require(dependencies.limits, access.READ)
        after = fields.AFTER_ITEM.read(web.parameters("after"))
        async with single_permit(reader.list_gate):
            listed = (await reader.topic_async("", after=after, limit=PAGE_ITEMS)).answer
            if listed is None or not isinstance(listed.value, ItemList):
                raise errors.NotServing("the catalog returned no result")
            names = tuple(view.item for view in listed.value.items)
            found = await reader.ask_async("catalog", ReadFigures(names), LEADER_FIRST)
            if not isinstance(found, FiguresReport):
                raise errors.NotServing("the catalog returned no result")
        text = page_text(found.items[: len(names)], dependencies.price_decimals, header=not after)
        return json_reply(ItemExportPage(text, len(names), listed.next or None), 200, NO_STORE)

    return routes
