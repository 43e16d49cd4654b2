"""Parses the bodies of carts and item writes into requests. Every parser raises BadRequest."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from msgspec import UNSET, structs
from werkzeug.exceptions import RequestEntityTooLarge

from emporium.core.contracts.messages.catalog_requests import ChangeItem
from emporium.core.contracts.messages.events import ItemState
from emporium.core.contracts.messages.shop_requests import (
    ANY_PRICE,
    CartLine,
    CreateItems,
    EditItems,
    ItemEdit,
    PlaceOrder,
)
from emporium.core.contracts.rules import shop_limits
from emporium.core.contracts.rules.attribute_kinds import (
    NO_OWN_LIMIT,
    InvalidValueError,
    json_values,
)
from emporium.core.contracts.rules.attributes import (
    EDIT_ATTRIBUTES,
    EXTENDED_CART_ATTRIBUTES,
    ITEM_ATTRIBUTES,
    REMOVALS,
)
from emporium.core.contracts.rules.extended import (
    batch_of,
    edited_values,
    editing,
    item_values,
    with_item_values,
    with_order_values,
)
from emporium.core.contracts.rules.supply_rules import (
    DEDUCT,
    NOT_WITH_CAPACITY,
    choice_rule,
    limit_problem,
    missing_choices,
    supply_problems,
    with_defaults,
)
from emporium.core.http.server import batch_bodies
from emporium.core.http.web import validation, web
from emporium.core.http.web.current import current_request
from emporium.core.http.web.nulls import without_nulls
from emporium.core.ops import errors
from emporium.roles.frontend.api.bodies import fields

Document = dict[str, Any]
_OWN_FIELDS: Final = ("item", "title", "topic", "price", "stock", "restock")
_EXTENDED_FIELDS: Final = tuple(each.name for each in EXTENDED_CART_ATTRIBUTES)
CART_FIELDS: Final = ("lines", "customer", "hold_seconds", *_EXTENDED_FIELDS)
"""An order request with any of these fields is a cart."""
_HOW_TO_REMOVE: Final = (
    'remove uses with {}, limit_per_customer with 0, and capacity or a sale time with ""'
)


def batch_document(limits: web.Limits, batch: str | tuple[str, ...], *known: str) -> Document:
    """Parse the request's JSON body, which may have only the `known` fields. Null fields are
    dropped, because callers choose the request type by which fields are present. The body may
    exceed the usual size limit if it has a field that `batch` names. Also raises
    RequestEntityTooLarge and UnsupportedMediaType."""
    http_request = current_request()
    limit = http_request.max_content_length = batch_bodies.limit(limits.max_body_bytes)
    if (http_request.content_length or 0) > limit and web.has_type(web.JSON):
        raise RequestEntityTooLarge(f"the body exceeds {limit} bytes")
    content = web.body(web.JSON)
    names = (batch,) if isinstance(batch, str) else batch
    if len(content) > limits.max_body_bytes and all(
        f'"{name}"'.encode() not in content for name in names
    ):
        raise RequestEntityTooLarge(f"the body exceeds {limits.max_body_bytes} bytes")
    return without_nulls(web.json_fields(content, *known))


def cart(key: str, document: Document) -> PlaceOrder:
    """Parse a `Cart` or `SingleItemCart` body."""
    body: fields.Cart | fields.SingleItemCart
    if "lines" in document or "item" not in document:
        body = validation.convert(document, fields.Cart)
        lines = tuple(
            CartLine(line.item, line.quantity, ANY_PRICE if line.price is UNSET else line.price)
            for line in body.lines
        )
    else:
        body = validation.convert(document, fields.SingleItemCart)
        lines = (CartLine(body.item, body.quantity),)
    request = PlaceOrder(key, lines, body.customer or "", body.hold_seconds or 0)
    if not document.keys().isdisjoint(_EXTENDED_FIELDS):
        request = with_order_values(request, json_values(body, EXTENDED_CART_ATTRIBUTES))
    return _within_limits(request)


def new_items(key: str, document: Document) -> CreateItems:
    """Parse a `NewItem` or `NewItems` body."""
    if is_batch := "items" in document:
        if isinstance(given := document["items"], list):
            document = document | {"items": [_completed(each) for each in given]}
        items = validation.convert(document, fields.NewItems).items
    else:
        items = [validation.convert(with_defaults(document), fields.NewItem)]
    states = (_state(each, f"items[{at}]." if is_batch else "") for at, each in enumerate(items))
    return _within_limits(batch_of(CreateItems(key, tuple(states))))


def _completed(new: object) -> object:
    return with_defaults(new) if isinstance(new, dict) else new


def check_limit(before: Document, change: Document, prefix: str) -> None:
    """Reject a change that would leave an item without any limit (see `limit_problem`)."""
    if problem := limit_problem(before, change):
        name, rule = problem
        raise errors.BadRequest(prefix + name, f"{prefix}{name} {rule}")


def check_choices(
    items: Mapping[str, Mapping[str, Any]], changes: Sequence[Document], *, is_batch: bool
) -> None:
    """Reject changes that must set `deduct_earlier_sales` (see `missing_choices`)."""
    for at, used in missing_choices(items, changes):
        field = f"items[{at}].uses" if is_batch else "uses"
        raise errors.BadRequest(
            field,
            f"{field} {choice_rule(used)}; first turn on {DEDUCT} for {used}, and for a gift turn"
            " it off again afterwards. A batch can also set it to true or false with this change",
        )


def removable_nulls(change: Document) -> list[str]:
    """The fields in `REMOVALS` that are null in a change, as it was sent."""
    return [name for name in REMOVALS if change.get(name, UNSET) is None]


def check_nulls(before: Document, change: Document, prefix: str) -> None:
    """Reject a null in place of a value that the item has. It could be an unset field of the
    sender's encoder or an intended removal, and either guess could oversell."""
    for name in removable_nulls(change):
        is_shown_as_null = name == "capacity" and before.get(name) == NO_OWN_LIMIT
        if before.get(name) is not None and not is_shown_as_null:
            raise errors.BadRequest(
                prefix + name,
                f"{prefix}{name} is null, but item {before['item']} has a value; omit the field to"
                f" keep it, or {_HOW_TO_REMOVE}",
            )


def json_of(write: ItemState | ItemEdit | ChangeItem) -> Document:
    """The fields that a new item or an edit sets, in the API's JSON form."""
    values = item_values(write) if isinstance(write, ItemState) else {}
    values |= edited_values(write) if isinstance(write, ItemEdit) else {}
    own = {name: getattr(write, name, None) for name in _OWN_FIELDS}
    return without_nulls(own) | {
        each.name: each.kind.to_json(values[each.name])
        for each in ITEM_ATTRIBUTES
        if each.name in values
    }


def _state(new: fields.NewItem, prefix: str) -> ItemState:
    values = _item_values(new, prefix)
    if (new.stock is UNSET) == (values["capacity"] is None):
        rule = (
            "or capacity is required for an item without uses"
            if new.stock is UNSET
            else NOT_WITH_CAPACITY
        )
        raise errors.BadRequest(f"{prefix}stock", f"{prefix}stock {rule}")
    check_limit({}, values, prefix)
    stock = values["capacity"] if new.stock is UNSET else new.stock
    state = ItemState(new.item, new.title or new.item, new.topic, new.price, stock)
    return with_item_values(state, values)


def item_change(key: str, item: str, change: fields.ItemChange) -> ChangeItem | EditItems:
    """The request to change one item. If it changes only `price` and `restock`, it is a
    `ChangeItem`, which works at every feature level."""
    edit = _edit(item, change, "")
    fields.ITEM.parse(item)
    if edit == ItemEdit(item, price=edit.price, restock=edit.restock):
        return ChangeItem(item, edit.price, edit.restock, key)
    return batch_of(EditItems(key, (edit,)))


def item_changes(key: str, document: Document) -> EditItems:
    """Parse an `ItemChanges` body."""
    changes = validation.convert(document, fields.ItemChanges).items
    edits = tuple(_edit(each.item, each, f"items[{at}].") for at, each in enumerate(changes))
    return _within_limits(batch_of(EditItems(key, edits)))


def _edit(item: str, change: fields.ItemChange, prefix: str) -> ItemEdit:
    attributes = _item_values(change, prefix)
    values: Document = {
        name: value
        for name, value in structs.asdict(change).items()
        if value is not UNSET and name != "item" and name not in attributes
    }
    if not values and attributes.keys() <= {"if_revision"}:
        names = ", ".join(
            n for n in validation.field_names(fields.ItemChange) if n != "if_revision"
        )
        rule = f"at least one of {names} is required, and null changes nothing; {_HOW_TO_REMOVE}"
        raise errors.BadRequest(f"{prefix}price", rule)
    edit = editing(ItemEdit(item, **values), attributes)
    for name, rule in supply_problems(edit):
        raise errors.BadRequest(prefix + name, f"{prefix}{name} {rule}")
    return edit


def _item_values(body: object, prefix: str) -> Document:
    try:
        if not isinstance(body, fields.ItemChange):
            return json_values(body, ITEM_ATTRIBUTES)
        removed = {name: None for name, x in REMOVALS.items() if getattr(body, name) == x}
        return json_values(structs.replace(body, **removed), EDIT_ATTRIBUTES)
    except InvalidValueError as error:
        name, rule = error.args
        raise errors.BadRequest(prefix + name, f"{prefix}{name} {rule}") from None


def _within_limits[R: (PlaceOrder, CreateItems, EditItems)](request: R) -> R:
    """Check the rules that span several lines or items."""
    if problem := shop_limits.problem(request):
        raise errors.BadRequest(problem.field, f"{problem.field} {problem.reason}")
    return request
