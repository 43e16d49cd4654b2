"""`/v1/items`: reads of items, and changes with the manage or operator token."""

from flask import Blueprint, Response, request

from emporium.core.contracts.messages.catalog_requests import (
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
from emporium.core.contracts.messages.reports import ListUsers
from emporium.core.contracts.messages.shop_requests import (
    CreateItems,
    EditItems,
    ItemsWritten,
    Rejection,
    SearchItems,
)
from emporium.core.contracts.rules.extended import without_resets
from emporium.core.http.web import audit, documents, logged_keys, validation, web
from emporium.core.http.web.access import require_manager
from emporium.core.http.web.loop_routes import async_route
from emporium.core.http.web.replies import Reply
from emporium.core.http.web.web import KEY_HEADER
from emporium.core.ops import errors
from emporium.core.ops.coroutines import run_blocking
from emporium.core.ops.random_ids import new_request_id
from emporium.roles.frontend.api.bodies import fields, rejections, responses, write_requests
from emporium.roles.frontend.api.bodies.read_responses import read_reply
from emporium.roles.frontend.api.bodies.representations import item_of
from emporium.roles.frontend.api.bodies.response_headers import write_headers
from emporium.roles.frontend.api.routes import item_edits
from emporium.roles.frontend.api.routes.sales import ItemIds
from emporium.roles.frontend.dependencies import FrontendDependencies

FORM = "v1"
USES = validation.Parameter[str](
    "uses", "query", ItemIds, "Lists the items that use any of these comma-separated items"
)


def encoded(value: ItemFound | ItemList) -> bytes:
    """Encode an item or a page of items as a `/v1` response body."""
    if isinstance(value, ItemFound):
        return documents.encode(item_of(value.view))
    items = [item_of(view) for view in value.items]
    page = responses.ItemList(items, value.topic or None, value.commit_index, value.next or None)
    return documents.encode(page)


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """Build the item routes."""
    routes = Blueprint("items", __name__)
    clock, limits = dependencies.clock, dependencies.limits

    @routes.get("/v1/items")
    @async_route
    async def list_items() -> Reply:
        started = clock.now_ms()
        query = web.parameters("topic", "read", "after", "limit", "q", "uses")
        topic, level = fields.TOPIC.read(query), fields.READ.read(query)
        after, limit = fields.AFTER_ITEM.read(query), fields.ITEM_LIMIT.read(query)
        text = fields.SEARCH.read(query).strip()
        if used := USES.read(query):
            if text or topic:
                raise errors.BadRequest(USES.name, "uses cannot be combined with q or topic")
            users = ListUsers(tuple(used.split(",")), level, after, limit)
            read = await dependencies.reader.search(users)
        elif text:
            read = await dependencies.reader.search(SearchItems(text, topic, level, after, limit))
        else:
            read = await dependencies.reader.topic_async(topic, level, after=after, limit=limit)
        again = {name: value for name, value in query.items() if name != "after"}
        return read_reply(dependencies, read, encoded, FORM, started, again)

    @routes.get("/v1/items/<item>")
    @async_route
    async def get_item(item: str) -> Reply:
        started = clock.now_ms()
        level = fields.READ.read(web.parameters("read"))
        wanted = fields.ITEM.parse(item)
        read = await dependencies.reader.item_async(wanted, level)
        if read.answer is None:
            raise errors.NotFound(f"there is no item {wanted}")
        return read_reply(dependencies, read, encoded, FORM, started)

    @routes.post("/v1/items")
    def create_items() -> Response:
        started, key = clock.now_ms(), _authorized_key(limits)
        known = (*validation.field_names(fields.NewItem), "items")
        document = write_requests.batch_document(limits, "items", *known)
        creation = write_requests.new_items(key, document)
        is_batch = "items" in document
        run_blocking(item_edits.check_windows(dependencies, creation, is_batch=is_batch))
        items, repeated, headers = _write(dependencies, creation, started, is_batch=is_batch)
        status = 200 if repeated else 201
        if is_batch:
            return web.answer(responses.WrittenItems(items), status, headers)
        return web.answer(items[0], status, headers | {"Location": f"/v1/items/{items[0].item}"})

    @routes.patch("/v1/items")
    def change_items() -> Response:
        started, key = clock.now_ms(), _authorized_key(limits)
        document = write_requests.batch_document(limits, "items", "items")
        changes = write_requests.item_changes(key, document)
        items, headers = _edit(dependencies, changes, document["items"], started, is_batch=True)
        return web.answer(responses.WrittenItems(items), 200, headers)

    @routes.patch("/v1/items/<item>")
    def change_item(item: str) -> Response:
        started, key = clock.now_ms(), _authorized_key(limits)
        body = web.json_body(*validation.field_names(fields.ItemChange))
        change = write_requests.item_change(key, item, validation.convert(body, fields.ItemChange))
        items, headers = _edit(dependencies, change, [body], started, is_batch=False)
        return web.answer(items[0], 200, headers)

    return routes


def _authorized_key(limits: web.Limits) -> str:
    """Authorize an item write, and return its idempotency key. Raises Unauthorized, BadRequest."""
    require_manager(limits)
    logged_keys.mark_public(request.environ, limits)
    web.parameters()
    key = request.headers.get(KEY_HEADER)
    return new_request_id() if key is None else fields.KEY.parse(key)


def _edit(
    dependencies: FrontendDependencies,
    write: ChangeItem | EditItems,
    bodies: list[write_requests.Document],
    started: float,
    *,
    is_batch: bool,
) -> tuple[list[responses.Item], dict[str, str]]:
    """Check and submit an edit. Returns the items and the response headers."""
    edits = write.items if isinstance(write, EditItems) else (write,)
    if KEY_HEADER not in request.headers and any(each.restock for each in edits):
        detail = f"{KEY_HEADER} is required with restock, so that a retry does not add twice"
        raise errors.BadRequest(KEY_HEADER, detail)
    run_blocking(item_edits.check_windows(dependencies, write, is_batch=is_batch))
    deductions = run_blocking(item_edits.check(dependencies, write, bodies, is_batch=is_batch))
    item_edits.deduct(dependencies, deductions.before)
    items, _, headers = _write(dependencies, write, started, is_batch=is_batch)
    try:
        item_edits.deduct(dependencies, deductions.after)  # a simultaneous change made it valid
    except errors.NotServing as error:  # which would claim that nothing was written
        raise errors.OutcomeUnknown(write.request_id) from error
    return items, headers


def _write(
    dependencies: FrontendDependencies,
    write: ChangeItem | CreateItems | EditItems,
    started: float,
    *,
    is_batch: bool = False,
) -> tuple[list[responses.Item], bool, dict[str, str]]:
    """Submit an item write to the catalog. Returns the items after the write, whether the request
    was a retry, and the response headers."""
    key = write.request_id
    try:
        outcome, timings = dependencies.writer.submit("catalog", write, key, in_turn=False)
    except errors.FeatureNotEnabled:
        if (
            isinstance(write, EditItems)
            and (lower := without_resets(write)).min_level < write.min_level
        ):
            return _write(dependencies, lower, started, is_batch=is_batch)
        raise
    headers = write_headers(timings, dependencies.clock.now_ms() - started) | {KEY_HEADER: key}
    if isinstance(write, ChangeItem):
        return [item_of(_changed(outcome, write))], False, headers
    match outcome:
        case ItemsWritten(items=items, repeated=repeated):
            audit.note("unchanged" if repeated else "ok")
            return [item_of(item) for item in items], repeated, headers
        case Rejection():
            prefix = f"items[{outcome.line}]." if is_batch else ""
            raise rejections.error_of(outcome, key, [each.item for each in write.items], prefix)
        case TakeConflict():
            raise errors.Conflict().settling(key)
        case _:
            raise errors.OutcomeUnknown(key)


def _changed(answer: object, change: ChangeItem) -> ItemView:
    key = change.request_id
    match answer:
        case ItemChanged(view=view):
            return view
        case ItemMissing():
            raise errors.NotFound(f"there is no item {change.item}").settling(key)
        case Rejection():
            raise rejections.error_of(answer, key, [change.item])
        case TakeRefused(reason=reason) if reason == STOCK_LIMIT:
            raise errors.OutOfStock(f"stock cannot exceed {MOST_STOCK}").settling(key)
        case TakeRefused():
            raise errors.OutOfStock("stock or capacity cannot go below zero").settling(key)
        case TakeConflict():
            raise errors.Conflict().settling(key)
        case _:
            raise errors.OutcomeUnknown(key)
