"""Converts the catalog's rejections of carts and item writes to errors."""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Final, NamedTuple

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.catalog_requests import (
    MOST_STOCK,
    OUT_OF_STOCK,
    STOCK_LIMIT,
    UNKNOWN_ITEM,
)
from emporium.core.contracts.messages.events import CANCELLED
from emporium.core.contracts.messages.shop_requests import (
    INVALID_ITEM,
    LINE_LIMIT,
    ORDER_STATE,
    ORDER_STATES,
    UNKNOWN_ORDER,
    ExplainedRejection,
)
from emporium.core.contracts.rules.attribute_kinds import time_text
from emporium.core.contracts.rules.item_rules import ITEM_CHANGED
from emporium.core.ops import errors

_Members = dict[str, str | int]
_NO_DETAILS: Final = ExplainedRejection("")
_WINDOW: Final = {"sale_starts_at": "start of the sale:", "sale_ends_at": "end of the sale:"}


class _ItemChanged(errors.RequestError):
    """The item no longer has the revision or the limits that the edit relies on."""

    status = 409
    slug = "item-changed"
    title = "Item has changed"


class _Problem(NamedTuple):
    error: Callable[[str], errors.RequestError]
    detail: str
    value_name: str = ""  # the field of the problem document that gets `Rejection.value`


_PROBLEMS: Final = {
    UNKNOWN_ITEM: _Problem(errors.NotFound, "there is no item {item}"),
    OUT_OF_STOCK: _Problem(errors.OutOfStock, "item {item}: {value} in stock", "available"),
    STOCK_LIMIT: _Problem(errors.OutOfStock, f"item {{item}}: stock cannot exceed {MOST_STOCK}"),
    shop.PRICE_CHANGED: _Problem(
        errors.PriceChanged,
        "item {item}: the price is now {value} in the currency's smallest unit",
        "price",
    ),
    shop.CUSTOMER_LIMIT: _Problem(
        errors.CustomerLimit, "item {item}: the limit is {value} per customer", "limit"
    ),
    shop.CUSTOMER_REQUIRED: _Problem(
        errors.CustomerRequired, "item {item}: a limit per customer applies; send `customer`"
    ),
    shop.NOT_ON_SALE: _Problem(errors.NotOnSale, "item {item}: not on sale"),
    shop.HOLD_LIMIT: _Problem(errors.HoldLimit, "the limit is {value} open holds", "limit"),
    shop.ITEM_EXISTS: _Problem(errors.ItemExists, "item {item} already exists"),
    shop.ITEM_LIMIT: _Problem(errors.ItemLimit, "the limit is {value} items per store", "limit"),
    ITEM_CHANGED: _Problem(_ItemChanged, "item {item} has just been changed; read it again"),
    UNKNOWN_ORDER: _Problem(
        errors.NotFound, "the order in `replaces` does not exist or has another idempotency key"
    ),
    LINE_LIMIT: _Problem(
        partial(errors.BadRequest, "lines"),
        "lines and the items that they use must not exceed {value} together",
        "limit",
    ),
}


def error_of(
    rejection: shop.Rejection, key: str, items: Sequence[str], prefix: str = ""
) -> errors.RequestError:
    """The error that reports a rejection as the final outcome of the idempotency key `key`. `items`
    are the request's item ids, in order. `prefix` is prepended to the name of an invalid field."""
    found = rejection if isinstance(rejection, ExplainedRejection) else _NO_DETAILS
    members: _Members = {"reason": rejection.reason}
    if 0 <= rejection.line < len(items):
        members |= {"line": rejection.line, "item": found.item or items[rejection.line]}
    error: errors.RequestError
    if rejection.reason == INVALID_ITEM:
        error = errors.BadRequest(prefix + found.field, f"{prefix}{found.field} {found.rule}")
    elif rejection.reason == ORDER_STATE:
        members["state"] = ORDER_STATES[rejection.value]
        members |= {"replaced_by": found.replaced_by} if found.replaced_by else {}
        error = errors.WrongOrderState(_why_irreplaceable(members))
    else:
        problem = _PROBLEMS[rejection.reason]
        if problem.value_name:
            members[problem.value_name] = rejection.value
        detail = problem.detail.format(item=members.get("item", ""), value=rejection.value)
        for name, words in _WINDOW.items():
            if stamp := getattr(found, name):
                members[name] = time_text(stamp)
                detail += f"; {words} {members[name]}"
        error = problem.error(detail)
    return error.settling(key).with_members(**members)


def _why_irreplaceable(members: _Members) -> str:
    if "replaced_by" in members:
        return f"the order was already replaced by order {members['replaced_by']}"
    if members["state"] == CANCELLED:
        return "a cancelled order cannot be replaced"
    return "a hold cannot replace a confirmed order, and a sale to the store cannot be replaced"
