"""Converts the catalog's rejections of carts and item writes to errors."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from emporium.contracts import shop_requests as shop
from emporium.contracts.catalog_requests import MOST_STOCK, OUT_OF_STOCK, STOCK_LIMIT, UNKNOWN_ITEM
from emporium.ops import errors


class _Problem(NamedTuple):
    error: type[errors.RequestError]
    detail: str
    value_name: str = ""  # the member for `Rejection.value`


_PROBLEMS: Final = {
    UNKNOWN_ITEM: _Problem(errors.NotFound, "there is no item {item}"),
    OUT_OF_STOCK: _Problem(errors.OutOfStock, "item {item}: {value} in stock", "available"),
    STOCK_LIMIT: _Problem(errors.OutOfStock, f"item {{item}}: stock cannot exceed {MOST_STOCK}"),
    shop.PRICE_CHANGED: _Problem(
        errors.PriceChanged, "item {item}: the price is now {value} cents", "price"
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
}


def error_of(rejection: shop.Rejection, key: str, items: Sequence[str]) -> errors.RequestError:
    """The error that settles `key`. `items` are the item ids of the request, in order."""
    problem = _PROBLEMS[rejection.reason]
    members: dict[str, str | int] = {"reason": rejection.reason}
    if 0 <= rejection.line < len(items):
        members |= {"line": rejection.line, "item": items[rejection.line]}
    if problem.value_name:
        members[problem.value_name] = rejection.value
    detail = problem.detail.format(item=members.get("item", ""), value=rejection.value)
    return problem.error(detail).settling(key).with_members(**members)
