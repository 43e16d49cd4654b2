"""Assembles the frontend's OpenAPI document. The edition adds its own routes from a YAML file.

Schemas are generated from the structs in `bodies/`. `test_contract.py` compares the document with
the app's routes, and `tests/support/contract.py` validates the responses in the tests against it.
"""

import json
from collections.abc import Sequence
from http import HTTPStatus
from itertools import combinations
from typing import Final

import yaml  # type: ignore[import-untyped]

from emporium.contracts.edition import Edition
from emporium.core.http.server import malformed
from emporium.core.http.web import documents
from emporium.core.http.web.private_store import OPEN_ROUTES
from emporium.core.ops import errors
from emporium.core.ops.version import VERSION
from emporium.roles.frontend.api.bodies import fields, responses
from emporium.roles.frontend.api.bodies.fields import Cancellation
from emporium.roles.frontend.api.bodies.write_requests import CART_FIELDS
from emporium.roles.frontend.api.openapi import cluster, events, json_schemas, ledger, reports
from emporium.roles.frontend.api.openapi.blocks import (
    MANAGER,
    READER,
    SELLER,
    Document,
    answers,
    body,
    declared,
    json_request,
    operation,
    ref,
    with_headers,
)
from emporium.roles.frontend.api.routes import items, order_lists

_CONTROLS: Final = ("/v1/cluster/faults", "/v1/cluster/load", "/v1/scenarios")
_OPEN_TEXT: Final = (
    "After a lost response or `definite: false`, retry with the same key until a response names"
    " the key in `request_id`: an order (200, 201), a rejection (404, 409, 422), or the state"
    " `recorded` or `refused` from /v1/purchases. A later 503 with `definite: true` does not settle"
    " the key, and a new key can buy twice."
)
_REPLACES_TEXT: Final = (
    "A cart with `replaces` needs the sell token and `replaces_request_id`, or a staff token. It"
    " atomically cancels that order and places the new order, or changes nothing."
    " The response is 404 if the order does not exist or"
    " `replaces_request_id` is not its key, and 409 `order-state` if it cannot be replaced."
)
_RESTOCK_TEXT: Final = "A change with `restock` requires the `Idempotency-Key` header."
_ELSE_TEXT: Final = (
    "An unknown path returns 404, an unsupported method returns 405 with an Allow header, and an"
    " internal error returns 500. Each has a Problem document as its body."
)
_PAGES_TEXT: Final = (
    "Long lists are paginated. Pass `next` as `after` to get the next page, until `next` is null."
    " Each page is read at its own `commit_index`."
)


def document(edition: Edition) -> Document:
    """Return the OpenAPI document of a frontend with this edition. The responses and headers that
    all routes share are added to the edition's operations."""
    found = _own_document(edition)
    part: Document = yaml.safe_load(edition.openapi())
    for kind, components in part.get("components", {}).items():
        found["components"][kind] |= components
    shared = part.get("components", {}).get("responses", {})
    for response in shared.values():
        response["headers"] = with_headers()["headers"] | response.get("headers", {})
    common = answers({})
    if "Error" in shared:
        common = dict.fromkeys(common, ref("responses", "Error"))
    for methods in part["paths"].values():
        for each in methods.values():
            each["responses"] = common | each["responses"]
    found["paths"] |= part["paths"]
    return found


def with_required_tokens(description: Document) -> Document:
    """Adapt the OpenAPI document to a private store, where nearly every route requires a token.
    Each operation must declare that, because generated clients otherwise send no token."""
    reading = description["paths"]["/v1/orders"]["get"]

    def restricted(each: Document, default: object) -> Document:
        security = list(filter(None, each.get("security", ()))) or default
        responses = {"401": reading["responses"]["401"]} | each["responses"]
        return each | {"security": security, "responses": responses}

    paths = {
        path: {
            method: restricted(each, READER if method == "get" else SELLER)
            for method, each in operations.items()
        }
        for path, operations in description["paths"].items()
        if path not in OPEN_ROUTES and not path.startswith("/page/")
    }
    return description | {"paths": description["paths"] | paths}


def without_controls(full: Document) -> Document:
    """Return the OpenAPI document without the fault, load and scenario routes."""
    paths = {path: each for path, each in full["paths"].items() if not path.startswith(_CONTROLS)}
    return full | {"paths": paths}


def _own_document(edition: Edition) -> Document:
    paths = {**_items(), **_orders(), **cluster.paths(), **ledger.paths()}
    paths |= events.paths() | reports.paths()
    return {
        "openapi": "3.1.0",
        "info": {
            "title": "Emporium",
            "version": VERSION,
            "summary": f"A replicated inventory and order service (edition {edition.name})",
            "description": _ELSE_TEXT,
            "license": {"name": "Apache-2.0", "identifier": "Apache-2.0"},
        },
        "paths": paths,
        "components": {
            "schemas": _schemas(edition.sides),
            "parameters": _parameters(),
            "responses": _problems(),
            "headers": _headers(),
            "securitySchemes": {
                name: {"type": "http", "scheme": "bearer"}
                for name in ("operator", "manage", "sell", "read")
            },
        },
    }


# --- paths ---


def _items() -> Document:
    lists = answers({200: body("The items", "ItemList", "json", "Link")}, 409)
    found = answers({200: body("The item", "Item")}, 404)
    rejected = (401, 409, 415, 422)
    changed = answers({200: body("The item after the change", "Item")}, 404, *rejected)
    created = {
        status: body(text, "CreatedItems", "json", "Location")
        for status, text in ((201, "The new item or items"), (200, "The response to a retry"))
    }
    create = operation(
        "createItems",
        "Create one item, or several atomically (manage token)",
        answers(created, *rejected),
        "MaybeIdempotencyKey",
        requestBody=json_request("ItemCreation"),
        security=MANAGER,
    )
    change_several = operation(
        "changeItems",
        "Change several items atomically (manage token)",
        answers({200: body("The items after the change", "WrittenItems")}, 404, *rejected),
        "MaybeIdempotencyKey",
        requestBody=json_request("ItemChanges"),
        description=_RESTOCK_TEXT,
        security=MANAGER,
    )
    change = operation(
        "changeItem",
        "Change an item (manage token)",
        changed,
        "ItemInPath",
        "MaybeIdempotencyKey",
        requestBody=json_request("ItemChange"),
        description=_RESTOCK_TEXT,
        security=MANAGER,
    )
    return {
        "/v1/items": {
            "get": operation(
                "listItems",
                "List or search items",
                lists,
                "Topic",
                "Read",
                "AfterItem",
                "Limit",
                "Search",
                "Uses",
                description=_PAGES_TEXT,
            ),
            "post": create,
            "patch": change_several,
        },
        "/v1/items/{item}": {
            "get": operation("getItem", "Get an item", found, "ItemInPath", "Read"),
            "patch": change,
        },
    }


def _orders() -> Document:
    placed = answers(
        {201: _placed("The new order"), 200: _placed("The existing order for this key")},
        *(401, 404, 409, 415, 422, 429),
    )
    place = operation(
        "placeOrder",
        "Place an order, exactly once per Idempotency-Key",
        placed,
        "IdempotencyKey",
        requestBody=json_request("OrderRequest"),
        security=[{}, *SELLER],
        description=f"{_OPEN_TEXT}\n\n{_REPLACES_TEXT}",
    )
    page = answers({200: body("At most `limit` orders", "OrderPage")}, 401, 409, 410)
    found = answers({200: body("The order", "Order")}, 401, 404)
    asked = answers({200: body("The outcome", "PurchaseState")}, 401)
    return {
        "/v1/orders": {
            "post": place,
            "get": operation(
                "listOrders",
                "List orders",
                page,
                "After",
                "Read",
                "OrderLimit",
                *("Customer", "OrderedItem", "State", "Reference", "OrderSearch", "OrdersAt"),
                security=READER,
            ),
        },
        "/v1/orders/{number}": {
            "get": operation(
                "getOrder",
                "Get an order",
                found,
                "Number",
                "Read",
                "OwnRequestId",
                "MaybeIdempotencyKey",
                security=[{}, *READER],
            )
        },
        "/v1/orders/{number}/confirm": _settlement(
            "confirmOrder",
            "Confirm a held order",
            {"type": "object", "additionalProperties": False},
        ),
        "/v1/orders/{number}/cancel": _settlement(
            "cancelOrder", "Cancel an order and return its stock", ref("schemas", "Cancellation")
        ),
        "/v1/purchases/{request_id}": {
            "get": operation("findPurchase", "Get a purchase's outcome", asked, "RequestId")
        },
    }


def _settlement(name: str, summary: str, schema: Document) -> Document:
    order = body("The order in the requested state", "Order") | with_headers("Emporium-Changed")
    settled = answers({200: order}, 401, 404, 409, 415)
    return {
        "post": operation(
            *(name, summary, settled, "Number", "OwnRequestId", "MaybeIdempotencyKey"),
            requestBody={"content": {"application/json": {"schema": schema}}},
            security=[{}, *SELLER],
            description="Safe to repeat. Send the order's key as `request_id`, or else in the"
            " header; only the manage and operator tokens may omit it. Another key gives 404, and a"
            " replaced order gives 409 with `replaced_by`. A shop requires the sell token.",
        )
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
    wrong, problem = "The request failed", ("Problem", "problem+json")
    return {
        "Problem": body(wrong, *problem),
        "Busy": body(wrong, *problem, "Retry-After"),
        "Unauthorized": body(wrong, *problem, "WWW-Authenticate"),
    }


def _headers() -> Document:
    text = {"type": "string"}
    return {
        "X-Request-Id": {"schema": text, "description": "The request's correlation id in the logs"},
        "Retry-After": {"schema": {"type": "integer", "minimum": 1}, "description": "Seconds"},
        "Link": {"schema": text, "description": "The URL of the next page, if there is one"},
        "ETag": {"schema": text, "description": "A strong validator for If-None-Match"},
        "X-Accel-Buffering": {
            "schema": text,
            "description": "Always `no`, to disable proxy buffering",
        },
        "Location": {"schema": text, "description": "The URL of the order or item"},
        "Emporium-Changed": {
            "schema": text | {"enum": ["true", "false"]},
            "description": "`false` if an earlier request or attempt gave the order this state",
        },
        "WWW-Authenticate": {"schema": text, "description": "The bearer token challenge"},
    }


def _parameters() -> Document:
    return {
        "ItemInPath": declared(fields.ITEM),
        "Topic": declared(fields.TOPIC),
        "Search": declared(fields.SEARCH),
        "Uses": declared(items.USES),
        "Customer": declared(fields.CUSTOMER),
        "OrderedItem": declared(order_lists.ITEM),
        "State": declared(order_lists.STATE),
        "Reference": declared(order_lists.REFERENCE),
        "OrderSearch": declared(order_lists.SEARCH),
        "OrdersAt": declared(order_lists.AT),
        "OrderLimit": declared(fields.ORDER_LIST_LIMIT),
        "Read": declared(fields.READ),
        "IdempotencyKey": declared(fields.KEY) | {"required": True},
        "MaybeIdempotencyKey": declared(fields.KEY),
        "AfterItem": declared(fields.AFTER_ITEM),
        "Limit": declared(fields.ITEM_LIMIT),
        "Number": declared(fields.ORDER_NUMBER),
        "After": declared(fields.AFTER_ORDER),
        "OwnRequestId": declared(fields.KEY_IN_QUERY),
        "RequestId": declared(fields.KEY_IN_PATH),
        "MaybeRequestId": declared(fields.KEY_IN_QUERY),
    }


def _schemas(sides: Sequence[str]) -> Document:
    found = json_schemas.components(
        fields.ItemId,
        fields.TopicName,
        fields.ItemChange,
        fields.BatchedItemChange,
        fields.ItemChanges,
        fields.NewItem,
        fields.NewItems,
        fields.Purchase,
        fields.Cart,
        fields.CartLine,
        fields.SingleItemCart,
        Cancellation,
        responses.WrittenItems,
        responses.OrderLine,
        responses.Item,
        responses.ItemList,
        responses.Order,
        responses.OrderPage,
        responses.PurchaseState,
        responses.Problem,
    )
    for name, options in (
        ("OrderRequest", ("Purchase", "Cart", "SingleItemCart")),
        ("ItemCreation", ("NewItem", "NewItems")),
        ("CreatedItems", ("Item", "WrittenItems")),
    ):
        found[name] = {"oneOf": [ref("schemas", option) for option in options]}
    # Repeat the fields of `Item` on the union, so that a TypeScript client can read them without
    # first narrowing the type. The batch's `items` field is not repeated, because the test `"items"
    # in data` would then no longer narrow the union.
    found["CreatedItems"] |= {"type": "object", "properties": found["Item"]["properties"]}
    found["Problem"]["properties"]["type"]["enum"] = _problem_types()
    # Rules that a struct cannot express; the routes check them.
    pairs = [_having(*pair) for pair in combinations(("stock", "restock", "capacity"), 2)]
    for name, count in (("ItemChange", 1), ("BatchedItemChange", 2)):
        found[name] |= {"minProperties": count, "not": {"anyOf": pairs}}
        _omit_unset_fields(found[name])
    _describe_new_item(found["NewItem"])
    # Wrap the `anyOf` in `allOf`. Otherwise openapi-typescript generates a type that allows any
    # value.
    present = [{"required": [name]} for name in CART_FIELDS if name != "lines"]
    found["SingleItemCart"]["allOf"] = [{"anyOf": present}]
    found["Purchase"]["properties"]["side"]["enum"] = list(sides)
    found |= cluster.schemas() | ledger.schemas() | events.schemas() | reports.schemas()
    for name in found.keys() & vars(fields).keys():  # the request bodies
        _allow_nulls(found[name])
        _describe_defaults(found[name])
    return found


def _omit_unset_fields(schema: Document) -> None:
    """Make Go clients omit an unset field. By default they send null, which may be rejected."""
    for name, field in schema["properties"].items():
        if name not in schema["required"]:
            field["x-omitempty"] = True


def _describe_new_item(schema: Document) -> None:
    """Add the rules of `with_defaults`, which completes a body before it is validated."""

    def absent(*names: str) -> Document:
        return {"properties": {name: {"type": "null"} for name in names}}

    no_uses = {"properties": {"uses": {"maxProperties": 0}}}
    closed = {"properties": {"on_sale": {"enum": [False, None]}}}
    is_room = {"allOf": [_having("capacity"), no_uses, closed]}
    schema["required"].remove("price")
    schema["not"] = {
        "anyOf": [
            {"allOf": [absent("stock", "capacity"), no_uses]},
            _having("stock", "capacity"),
            absent("price") | {"not": is_room},
        ]
    }


def _having(*names: str) -> Document:
    """Build a JSON Schema that matches an object in which all fields in `names` are integers."""
    return {"required": list(names), "properties": {name: {"type": "integer"} for name in names}}


def _problem_types() -> list[str]:
    """The types of the errors that a request can cause, including an edition's own errors."""
    classes: list[type[errors.EmporiumError]] = [errors.RequestError, errors.ServiceError]
    for each in classes:
        classes += each.__subclasses__()
    slugs = {each.slug for each in classes} | {documents.slug_of(each) for each in HTTPStatus}
    of_server = {json.loads(malformed.problem_parts(each, "")[2])["type"] for each in HTTPStatus}
    return sorted(of_server | {documents.PROBLEM_TYPE + slug for slug in slugs})


def _describe_defaults(schema: Document) -> None:
    """Move each field's `default` into its description, because openapi-typescript treats a field
    with a default as required."""
    for field in schema.get("properties", {}).values():
        if "default" in field and (default := field.pop("default")) is not None:
            text = f"{field.get('description', 'Optional')} (default: {json.dumps(default)})"
            field["description"] = text


def _allow_nulls(schema: Document) -> None:
    """Make optional fields nullable, because the routes treat null as absent."""
    for name, field in schema.get("properties", {}).items():
        if name in schema["required"]:
            continue
        if "type" not in field:
            field["anyOf"].append({"type": "null"})
        elif isinstance(field["type"], str):
            field["type"] = [field["type"], "null"]
            field.get("enum", []).append(None)
