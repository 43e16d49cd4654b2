"""The OpenAPI document of the frontend. The edition adds its own part, a YAML file.

`tests/http` compares the document with the app's routes and with every answer in the tests.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import yaml  # type: ignore[import-untyped]

from emporium.contracts.catalog_requests import BUY
from emporium.contracts.edition import Edition
from emporium.contracts.limits import (
    LAST_NUMBER,
    LEVELS,
    LINEARIZABLE,
    LONGEST_TOPIC,
    PRICE_LIMIT,
    QUANTITY_LIMIT,
)
from emporium.contracts.text import PATTERN as TEXT_PATTERN
from emporium.frontend.api import fields, openapi_books, openapi_cluster
from emporium.frontend.api.openapi_blocks import (
    OPERATOR,
    Document,
    answers,
    body,
    json_request,
    operation,
    parameter,
    record,
    ref,
    with_headers,
)
from emporium.http.documents import SCOPE
from emporium.ops.telemetry.meanings import VERSION

_OPEN_TEXT: Final = (
    "A key that was ever answered with definite: false, or got no answer, stays open until this"
    " route answers it with 200, 201, 404, 409 or 422, or /v1/purchases says recorded or refused."
    " A later 503 with definite: true doesn't close it: repeat under the same key, never a new one."
)
_ELSE_TEXT: Final = (
    "A path that isn't here is answered 404, another method 405 with Allow, both with a Problem"
    " document. So would be a fault of the store's own: 500."
)
_PAGES_TEXT: Final = (
    "A list that is too long for one answer, or longer than `limit`, comes in pages: `next` is null"
    " in the last one, else what `after` is for the next. Each is read at its own commit_index."
)
_SCOPE_TEXT: Final = "`definite` speaks of this request, not of earlier ones under its request id"


def document(edition: Edition) -> Document:
    """Return the document of a frontend with this edition. Its operations get the answers and the
    headers that all routes have in common."""
    found = _own_document(edition)
    part: Document = yaml.safe_load(edition.openapi())
    for kind, components in part.get("components", {}).items():
        found["components"][kind] |= components
    responses = part.get("components", {}).get("responses", {})
    for response in responses.values():
        response["headers"] = with_headers()["headers"] | response.get("headers", {})
    common = answers({})
    if "Error" in responses:
        common = dict.fromkeys(common, ref("responses", "Error"))
    for methods in part["paths"].values():
        for each in methods.values():
            each["responses"] = common | each["responses"]
    found["paths"] |= part["paths"]
    return found


def _own_document(edition: Edition) -> Document:
    paths = {**_items(), **_orders(), **openapi_cluster.paths(), **openapi_books.paths()}
    return {
        "openapi": "3.1.0",
        "info": {
            "title": "Emporium",
            "version": VERSION,
            "summary": f"An online store whose own services are replicated; edition {edition.name}",
            "description": _ELSE_TEXT,
            "license": {"name": "Apache-2.0", "identifier": "Apache-2.0"},
        },
        "paths": paths,
        "components": {
            "schemas": _schemas(edition.sides),
            "parameters": _parameters(),
            "responses": _problems(),
            "headers": _headers(),
            "securitySchemes": {"operator": {"type": "http", "scheme": "bearer"}},
        },
    }


# --- paths ---


def _items() -> Document:
    lists = answers({200: body("The items", "ItemList", "json", "Link")})
    found = answers({200: body("The item", "Item")}, 404)
    changed = answers(
        {200: body("The item after the change", "Item")},
        *(401, 404, 409, 415, 422),
    )
    change = operation(
        "changeItem",
        "A new price, and pieces added or taken away (operator)",
        changed,
        "Item",
        "MaybeIdempotencyKey",
        requestBody=json_request("ItemChange"),
        security=OPERATOR,
    )
    return {
        "/v1/items": {
            "get": operation(
                *("listItems", "The items of a topic, or all", lists),
                *("Topic", "Read", "AfterItem", "Limit"),
                description=_PAGES_TEXT,
            )
        },
        "/v1/items/{item}": {
            "get": operation("getItem", "One item", found, "Item", "Read"),
            "patch": change,
        },
    }


def _orders() -> Document:
    placed = answers(
        {201: _placed("The new order"), 200: _placed("The order that this key has already")},
        *(404, 409, 415, 422, 429),
    )
    place = operation(
        "placeOrder",
        "Buy (or sell, where customers may), exactly once per Idempotency-Key",
        placed,
        "IdempotencyKey",
        requestBody=json_request("Purchase"),
        description=_OPEN_TEXT,
    )
    page = answers({200: body("At most 256 orders", "OrderPage")}, 401)
    found = answers({200: body("The order", "Order")}, 404)
    asked = answers({200: body("What is known", "PurchaseState")})
    return {
        "/v1/orders": {
            "post": place,
            "get": operation(
                "listOrders", "Orders (operator)", page, "After", "Read", security=OPERATOR
            ),
        },
        "/v1/orders/{number}": {
            "get": operation(
                *("getOrder", "One order", found),
                *("Number", "Read", "OwnRequestId", "MaybeIdempotencyKey"),
            )
        },
        "/v1/purchases/{request_id}": {
            "get": operation("findPurchase", "What became of a request id", asked, "RequestId")
        },
    }


def _placed(text: str) -> Document:
    links = {
        "order": {"operationId": "getOrder", "parameters": {"number": "$response.body#/number"}},
        "purchase": {
            "operationId": "findPurchase",
            "parameters": {"request_id": "$response.body#/request_id"},
        },
    }
    return {**body(text, "Order", "json", "Location"), "links": links}


# --- components ---


def _problems() -> Document:
    wrong, problem = "What was wrong", ("Problem", "problem+json")
    return {
        "Problem": body(wrong, *problem),
        "Busy": body(wrong, *problem, "Retry-After"),
        "Unauthorized": body(wrong, *problem, "WWW-Authenticate"),
    }


def _headers() -> Document:
    text = {"type": "string"}
    return {
        "X-Request-Id": {"schema": text, "description": "The trace: the caller's, or a new one"},
        "Retry-After": {"schema": {"type": "integer", "minimum": 1}, "description": "Seconds"},
        "Link": {"schema": text, "description": "The next page, where a list goes on"},
        "ETag": {"schema": text, "description": "A strong tag of the file, for If-None-Match"},
        "X-Accel-Buffering": {"schema": text, "description": "no: proxies must not buffer"},
        "Location": {"schema": text, "description": "Where the order is"},
        "WWW-Authenticate": {"schema": text, "description": "That a bearer token is wanted"},
    }


def _parameters() -> Document:
    item, topic = ref("schemas", "ItemId"), ref("schemas", "TopicName")
    request_id = {"type": "string", "pattern": fields.REQUEST_ID_PATTERN}
    level = {"type": "string", "enum": list(LEVELS), "default": LINEARIZABLE}
    number = {"type": "integer", "minimum": 1, "maximum": LAST_NUMBER}
    after = {"type": "integer", "minimum": 0, "maximum": LAST_NUMBER, "default": 0}
    limit = {"type": "integer", "minimum": 1, "maximum": fields.MOST_LISTED}
    key, own = "Idempotency-Key", "The request id of the purchase"
    found = {
        "Item": parameter("item", "path", item, "An item's id"),
        "Topic": parameter("topic", "query", topic, "Exactly this topic; all items without it"),
        "Read": parameter("read", "query", level, "How old the answer may be"),
        "IdempotencyKey": parameter(key, "header", request_id, own),
        "MaybeIdempotencyKey": parameter(key, "header", request_id, own),
        "AfterItem": parameter("after", "query", item, "Items after this one: `next` of a page"),
        "Limit": parameter("limit", "query", limit, "At most so many items"),
        "Number": parameter("number", "path", number, "An order's number"),
        "After": parameter("after", "query", after, "Orders after this number"),
        "OwnRequestId": parameter("request_id", "query", request_id, own),
        "RequestId": parameter("request_id", "path", request_id, own),
        "MaybeRequestId": parameter("request_id", "query", request_id, own),
    }
    found["IdempotencyKey"]["required"] = True
    return found


def _schemas(sides: Sequence[str]) -> Document:
    text, whole, flag = {"type": "string"}, {"type": "integer"}, {"type": "boolean"}
    cents = {"type": "integer", "minimum": 0, "description": "Cents"}
    item = record(
        {
            "item": text,
            "title": text,
            "topic": text,
            "price": cents,
            "stock": {"type": "integer", "minimum": 0},
            "commit_index": whole,
        }
    )
    name = {"type": "string", "minLength": 1, "maxLength": LONGEST_TOPIC, "pattern": TEXT_PATTERN}
    topic = {"type": ["string", "null"]}
    items = {"type": "array", "items": ref("schemas", "Item")}
    return {
        "ItemId": {"type": "string", "pattern": fields.ITEM_PATTERN},
        "TopicName": name,
        "Item": item,
        "ItemList": record(
            {"items": items, "topic": topic, "commit_index": whole, "next": {**topic}}
        ),
        "ItemChange": {**_change(), "additionalProperties": False, "minProperties": 1},
        "Purchase": {**_purchase(sides), "additionalProperties": False},
        "Order": _order(text, whole, cents),
        "OrderPage": record(
            {"orders": {"type": "array", "items": ref("schemas", "Order")}, "watermark": whole}
        ),
        "PurchaseState": record(
            {
                "request_id": text,
                "state": {"type": "string", "enum": ["recorded", "refused", "unknown"]},
                "number": whole,
                "reason": text,
            },
            *("number", "reason"),
        ),
        **openapi_cluster.schemas(),
        **openapi_books.schemas(),
        "Problem": _problem(text, whole, flag),
    }


def _change() -> Document:
    most = QUANTITY_LIMIT
    price = {"type": "integer", "minimum": 0, "maximum": PRICE_LIMIT}
    restock = {"type": "integer", "minimum": -most, "maximum": most}
    return record({"price": price, "restock": restock}, "price", "restock")


def _purchase(sides: Sequence[str]) -> Document:
    quantity = {"type": "integer", "minimum": 1, "maximum": fields.MOST_PIECES}
    side = {"type": "string", "enum": list(sides), "default": BUY}
    item = ref("schemas", "ItemId")
    return record({"item": item, "quantity": quantity, "side": side}, "side")


def _order(text: Document, whole: Document, cents: Document) -> Document:
    committed = {"type": "string", "format": "date-time"}
    return record(
        {
            "number": whole,
            "item": text,
            "quantity": whole,
            "side": text,
            "price": cents,
            "request_id": text,
            "committed_at": committed,
        }
    )


def _problem(text: Document, whole: Document, flag: Document) -> Document:
    definite = {**flag, "description": "Whether this request has surely done nothing"}
    scope = {"const": SCOPE, "description": _SCOPE_TEXT}
    always = {"type": text, "title": text, "status": whole, "detail": text}
    always |= {"definite": definite, "scope": scope}
    some = {"field": text, "request_id": text, "hint": whole, "epoch": whole}
    return record({**always, **some}, *some)
