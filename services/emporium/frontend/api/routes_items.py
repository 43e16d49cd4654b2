"""`/v1/items`: reads of items, and the operator's changes."""

from __future__ import annotations

from flask import Blueprint, Response, request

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
from emporium.contracts.limits import PRICE_LIMIT, QUANTITY_LIMIT
from emporium.frontend.api import fields
from emporium.frontend.api.answer_headers import write_headers
from emporium.frontend.api.routes_answers import read_answer
from emporium.frontend.dependencies import FrontendDependencies
from emporium.http import documents, web
from emporium.http.web import KEY_HEADER
from emporium.ops import errors
from emporium.ops.random_ids import new_request_id

FORM = "v1"


def shown(view: ItemView) -> dict[str, object]:
    """An item as `/v1` shows it, the price in cents."""
    return {
        "item": view.item,
        "title": view.title,
        "topic": view.topic,
        "price": view.price,
        "stock": view.stock,
        "commit_index": view.commit_index,
    }


def encoded(value: ItemFound | ItemList) -> bytes:
    """The JSON of an answer as `/v1` shows it."""
    return documents.encode(_document(value))


def _document(value: ItemFound | ItemList) -> dict[str, object]:
    if isinstance(value, ItemFound):
        return shown(value.view)
    items = [shown(view) for view in value.items]
    return {
        "items": items,
        "topic": value.topic or None,
        "commit_index": value.commit_index,
        "next": value.next or None,
    }


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """The routes."""
    routes = Blueprint("items", __name__)
    clock = dependencies.clock

    @routes.get("/v1/items")
    def list_items() -> Response:
        started = clock.now_ms()
        query = web.parameters("topic", "read", "after", "limit")
        topic = fields.topic(query["topic"]) if "topic" in query else ""
        level = fields.read_level(query.get("read"))
        after = fields.item(query["after"], "after") if "after" in query else ""
        limit = fields.limit(query["limit"]) if "limit" in query else 0
        read = dependencies.reader.topic(topic, level, after=after, limit=limit)
        again = {name: value for name, value in query.items() if name != "after"}
        return read_answer(dependencies, read, encoded, FORM, started, again)

    @routes.get("/v1/items/<item>")
    def get_item(item: str) -> Response:
        started = clock.now_ms()
        level = fields.read_level(web.parameters("read").get("read"))
        wanted = fields.item(item)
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
    request_id = new_request_id() if key is None else web.request_id(KEY_HEADER, key)
    document = web.json_body("price", "restock")
    if not document:
        raise errors.BadRequest("price", "price or restock is required")
    price = restock = None
    if "price" in document:
        price = web.json_number("price", document["price"], 0, PRICE_LIMIT)
    if "restock" in document:
        most = QUANTITY_LIMIT
        restock = web.json_number("restock", document["restock"], -most, most)
    return ChangeItem(fields.item(item), price, restock, request_id)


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
