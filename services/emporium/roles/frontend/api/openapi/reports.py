"""The reports in the OpenAPI document: availability, sales, previews, exports and histories."""

from emporium.core.contracts.preview.records import Effect, Preview, PreviewedItem, ValueChange
from emporium.roles.frontend.api.bodies import responses
from emporium.roles.frontend.api.openapi import json_schemas
from emporium.roles.frontend.api.openapi.blocks import (
    READER,
    Document,
    answers,
    body,
    declared,
    json_request,
    operation,
    ref,
    with_headers,
)
from emporium.roles.frontend.api.routes import (
    availability,
    item_export,
    item_preview,
    order_lists,
    order_reports,
    sales,
)
from emporium.roles.frontend.api.routes.order_reports import OrderHistory


def paths() -> Document:
    """The OpenAPI operations, by path."""
    get_availability = operation(
        "showAvailability",
        "Get how many units can be bought now",
        answers({200: body("The availability", "AvailabilityList")}, 404, 409),
        parameters=[declared(availability.ITEMS) | {"required": True}],
        description="This says nothing about an idempotency key. Always send a retry to"
        " `POST /v1/orders`, because the first attempt may have taken the last unit.",
    )
    get_sales = operation(
        "showSales",
        "Get revenue, sales over time and sales by item (read token)",
        answers({200: body("The sales", "Sales")}, 401, 404, 409),
        parameters=[declared(each) for each in sales.PARAMETERS],
        security=READER,
    )
    rows = {
        "description": f"A row for each order line: {', '.join(order_reports.COLUMNS)}",
        "content": {"text/csv": {"schema": {"type": "string"}}},
    }
    export = operation(
        "exportOrders",
        "List orders as CSV (read token)",
        answers({200: rows | with_headers("Link")}, 401, 409, 410),
        *("After", "Customer", "OrderedItem", "State", "Reference", "OrderSearch"),
        description="Streams all orders as of one instant. With `limit`, it returns one page and a"
        " `Link` to the next, and only the first page has a header row.",
        security=READER,
    )
    export["parameters"] += map(
        declared, (order_reports.LIMIT, order_lists.AT, order_reports.TITLES)
    )
    history = operation(
        "showOrderHistory",
        "Get the times at which an order changed its state (read token)",
        answers({200: body("The history", "OrderHistory")}, 401, 404, 409),
        "Number",
        security=READER,
    )
    items = operation(
        "exportItems",
        "List items as CSV for editing (read token)",
        answers({200: body("A page of the file", "ItemExportPage")}, 401, 409),
        "AfterItem",
        description="Join the `csv` of all pages. `emporium import` applies only edited cells.",
        security=READER,
    )
    preview = operation(
        "previewItems",
        "Predict the result of item writes, and write nothing (read token)",
        answers({200: body("The changes and their effects", "Preview")}, 401, 404, 415),
        requestBody=json_request("ProposedItems"),
        security=READER,
    )
    write = operation(
        "findItemWrite",
        "Find out whether a batch of item writes has used an idempotency key (read token)",
        answers({200: body("The write's position", "ItemWriteState")}, 401),
        "RequestId",
        security=READER,
    )
    return {
        item_preview.ROUTE: {"post": preview},
        "/v1/item-writes/{request_id}": {"get": write},
        item_export.ROUTE: {"get": items},
        availability.ROUTE: {"get": get_availability},
        "/v1/sales": {"get": get_sales},
        order_reports.CSV_ROUTE: {"get": export},
        "/v1/orders/{number}/history": {"get": history},
    }


def schemas() -> Document:
    """The schemas of the response bodies, by name."""
    batches = {
        name: {"type": ["array", "null"], "items": ref("schemas", entry)}
        for name, entry in (("create", "NewItem"), ("change", "BatchedItemChange"))
    }
    proposed = {"type": "object", "properties": batches, "additionalProperties": False}
    return {"ProposedItems": proposed} | json_schemas.components(
        *(Preview, PreviewedItem, Effect, ValueChange, item_preview.ItemWriteState),
        item_export.ItemExportPage,
        sales.Sales,
        responses.Item,
        OrderHistory,
        availability.AvailabilityList,
    )
