"""`/v1/items`: reads of items, and the operator's changes."""

from __future__ import annotations

from flask import Blueprint, Response, request
from msgspec import UNSET, structs

from emporium.contracts.catalog_requests import (
    MOST_STOCK,
    STOCK_LIMIT,
    ChangeItem,
    ItemChanged,
    ItemFound,
    ItemList,
    ItemMissing,
    ItemView,
    TakeConflict,
    TakeRefused,
)
from emporium.frontend.api import fields, responses
from emporium.frontend.api.answer_headers import write_headers
from emporium.frontend.api.routes_answers import read_answer
from emporium.frontend.dependencies import FrontendDependencies
from emporium.http import documents, validation, web
from emporium.http.web import KEY_HEADER
from emporium.ops import errors
from emporium.ops.random_ids import new_request_id

FORM = "v1"


def shown(view: ItemView) -> dict[str, object]:
    """An item as `/v1` shows it, the price in cents."""
    return structs.asdict(_item(view))


def _item(view: ItemView) -> responses.Item:
    return responses.Item(
        view.item, view.title, view.topic, view.price, view.stock, view.commit_index
    )


def encoded(value: ItemFound | ItemList) -> bytes:
    """The JSON of an answer as `/v1` shows it."""
    if isinstance(value, ItemFound):
        return documents.encode(shown(value.view))
    items = [_item(view) for view in value.items]
    page = responses.ItemList(items, value.topic or None, value.commit_index, value.next or None)
    return documents.encode(page)


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """The routes."""
    routes = Blueprint("items", __name__)
    clock = dependencies.clock

    @routes.get("/v1/items")
    def list_items() -> Response:
        started = clock.now_ms()
        query = web.parameters("topic", "read", "after", "limit")
        topic, level = fields.TOPIC.read(query), fields.READ.read(query)
        after, limit = fields.AFTER_ITEM.read(query), fields.ITEM_LIMIT.read(query)
        read = dependencies.reader.topic(topic, level, after=after, limit=limit)
        again = {name: value for name, value in query.items() if name != "after"}
        return read_answer(dependencies, read, encoded, FORM, started, again)

    @routes.get("/v1/items/<item>")
    def get_item(item: str) -> Response:
        started = clock.now_ms()
        level = fields.READ.read(web.parameters("read"))
        wanted = fields.ITEM.parse(item)
        read = dependencies.reader.item(wanted, level)
        if read.answer is None:
            raise errors.NotFound(f"there is no item {wanted}")
        return read_answer(dependencies, read, encoded, FORM, started)

    @routes.patch("/v1/items/<item>")
    def change_item(item: str) -> Response:
        started = clock.now_ms()
        web.require_operator(dependencies.limits)
        change = _change(item)
        answer, timings = dependencies.writer.submit(
            "catalog", change, change.request_id, in_turn=False
        )
        headers = write_headers(timings, dependencies.clock.now_ms() - started)
        headers[KEY_HEADER] = change.request_id
        return web.answer(shown(_changed(answer, change)), 200, headers)

    return routes


def _change(item: str) -> ChangeItem:
    web.parameters()
    key = request.headers.get(KEY_HEADER)
    request_id = new_request_id() if key is None else fields.KEY.parse(key)
    change = validation.body(fields.ItemChange)
    price, restock = (None if each is UNSET else each for each in (change.price, change.restock))
    if price is None and restock is None:
        raise errors.BadRequest("price", "price or restock is required")
    return ChangeItem(fields.ITEM.parse(item), price, restock, request_id)


def _changed(answer: object, change: ChangeItem) -> ItemView:
    key = change.request_id
    match answer:
        case ItemChanged(view=view):
            return view
        case ItemMissing():
            raise errors.NotFound(f"there is no item {change.item}").settling(key)
        case TakeRefused(reason=reason) if reason == STOCK_LIMIT:
            raise errors.OutOfStock(f"stock cannot exceed {MOST_STOCK}").settling(key)
        case TakeRefused():
            raise errors.OutOfStock("stock cannot go below zero").settling(key)
        case TakeConflict():
            raise errors.Conflict().settling(key)
        case _:
            raise errors.OutcomeUnknown(key)
