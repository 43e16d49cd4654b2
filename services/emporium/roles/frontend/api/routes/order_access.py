"""Decides who sees an order's idempotency key and attributes, and who may confirm or cancel it."""

import hmac
from dataclasses import dataclass

from emporium.core.contracts.messages.catalog_requests import Sale
from emporium.core.contracts.rules.attributes import ORDER_ATTRIBUTES
from emporium.core.contracts.rules.plain_purchases import is_cart
from emporium.core.http.web import access
from emporium.core.http.web.limits import Limits
from emporium.roles.frontend.api.bodies import responses
from emporium.roles.frontend.api.bodies.representations import order_of


@dataclass(frozen=True, slots=True)
class Viewer:
    """A caller, with its token's scope and the idempotency keys that it presented."""

    scope: access.Scope
    keys: tuple[str, ...]
    all_keys_secret: bool

    @classmethod
    def current(cls, limits: Limits, *keys: str) -> Viewer:
        """Build the `Viewer` of the current request from its token and the idempotency keys that it
        presented. Empty keys are ignored."""
        return cls(access.caller_scope(limits), tuple(filter(None, keys)), limits.keys_private)

    def owns(self, sale: Sale) -> bool:
        """Whether the caller presented the order's key, and that key is secret. A key that anyone
        can read does not prove ownership."""
        own = sale.request_id.encode()
        return self._key_is_secret(sale) and any(
            hmac.compare_digest(key.encode(), own) for key in self.keys
        )

    def view(self, sale: Sale) -> responses.Order:
        """The order without the fields that this caller must not see."""
        order = order_of(sale)
        if not self.owns(sale):
            if self.scope < access.SELL and self._key_is_secret(sale):
                order.request_id = ""
            if self.scope < access.READ:
                for each in ORDER_ATTRIBUTES:
                    setattr(order, each.name, each.in_response(each.default))
        return order

    def _key_is_secret(self, sale: Sale) -> bool:
        return self.all_keys_secret or is_cart(sale)


def has_customer_data(order: responses.Order) -> bool:
    """Whether the audit log must record who reads this view of an order."""
    return bool(order.customer or getattr(order, "reference", None))
