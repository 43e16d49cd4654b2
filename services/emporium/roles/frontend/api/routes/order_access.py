"""Decides who sees an order's idempotency key and attributes, and who may confirm or cancel it."""

import hmac
from dataclasses import dataclass

from emporium.core.contracts.messages.catalog_requests import Sale
from emporium.core.contracts.rules.attributes import ORDER_ATTRIBUTES
from emporium.core.contracts.rules.plain_purchases import is_cart
from emporium.core.http.web import access
from emporium.core.http.web.limits import Limits
from emporium.core.ops import errors
from emporium.roles.frontend.api.bodies import responses
from emporium.roles.frontend.api.bodies.representations import order_of


@dataclass(frozen=True, slots=True)
class Viewer:
    """A caller, with its token's scope and the idempotency key that it presented, if any."""

    scope: access.Scope
    key: str
    in_shop: bool

    @classmethod
    def current(cls, limits: Limits, key: str = "") -> Viewer:
        """Build the `Viewer` of the current request."""
        return cls(access.caller_scope(limits), key, limits.keys_private)

    def names(self, sale: Sale) -> bool:
        """Whether the caller presented the order's key."""
        return hmac.compare_digest(self.key.encode(), sale.request_id.encode())

    def owns(self, sale: Sale) -> bool:
        """Whether the caller's key authorizes it. Only a cart's key in a course edition does.
        Anyone can read a plain purchase's key there, and a shop's buyer may know its checkout's
        key."""
        return not self.in_shop and is_cart(sale) and self.names(sale)

    def view(self, sale: Sale) -> responses.Order:
        """The order without the fields that this caller must not see."""
        order = order_of(sale)
        if self.scope < access.SELL and (self.in_shop or is_cart(sale)) and not self.names(sale):
            order.request_id = ""
        if self.scope < access.READ and not self.owns(sale):
            for each in ORDER_ATTRIBUTES:
                setattr(order, each.name, each.in_response(each.default))
        return order


def require_reader(limits: Limits) -> None:
    """Raises Unauthorized if the request reads a shop's private orders without a token."""
    if limits.keys_private and limits.orders_private:
        access.require(limits, access.READ)


def require_order_key(limits: Limits, field: str, key: str) -> None:
    """Raises BadRequest if the sell token changes an order without naming its `key` in `field`.

    A restore reuses the numbers of lost orders, so a number that a backend has stored may belong to
    another customer. Staff name the order that they see in the store, and need no key.
    """
    if not key and access.caller_token(limits) == "sell":
        detail = "send the order's idempotency key, because a restore reuses order numbers"
        raise errors.BadRequest(field, f"{field} is required with the sell token: {detail}")


def has_customer_data(order: responses.Order) -> bool:
    """Whether the audit log must record who reads this view of an order."""
    return bool(order.customer or getattr(order, "reference", None))
