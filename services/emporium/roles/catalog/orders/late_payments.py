"""Rejects the replacement of an expired hold if an ordered item is off sale (PROTOCOL 6.9).

`apply` accepts such a cart, and released log entries must keep their results. So the leader
decides, and logs a *stand-in*: another cart under the same idempotency key, which `apply` rejects
at every feature level. The stored rejection keeps a delayed attempt from buying.
"""

from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import TakeConflict
from emporium.core.contracts.messages.shop_requests import (
    NOT_ON_SALE,
    CartLine,
    PlaceOrder,
    Rejection,
    SubmitOrder,
)
from emporium.core.contracts.rules.extended import order_attributes
from emporium.core.ledger.records import fingerprint_digest
from emporium.roles.catalog.idempotency.fingerprints import fingerprint_of
from emporium.roles.catalog.items.inventory import Inventory
from emporium.roles.catalog.state_machine import CatalogState


def as_logged(
    submitted: SubmitOrder, cart: PlaceOrder, inventory: Inventory, closing: set[str]
) -> SubmitOrder:
    """What the leader logs for the late payment `cart`. `closing` has the items that edits in
    flight may take off sale."""
    for line in cart.lines:
        if (item := inventory.get(line.item)) is not None and not item.on_sale:
            return replace(submitted, request=_stand_in(cart.request_id, _digest(cart), line.item))
    if any(line.item in closing for line in cart.lines):
        # `apply` fences this attempt after those edits, so the next attempt sees their results.
        return replace(submitted, deadline_stamp=0)
    return submitted


def stored_outcome(state: CatalogState, cart: PlaceOrder) -> object | None:
    """Like `CatalogState.known`, but also finds the rejection of the cart's stand-in."""
    known = state.known(cart)
    if isinstance(known, TakeConflict) and order_attributes(cart).replaces:
        digest = _digest(cart)
        for position, line in enumerate(cart.lines):
            if isinstance(state.known(_stand_in(cart.request_id, digest, line.item)), Rejection):
                return Rejection(NOT_ON_SALE, position)
    return known


def _stand_in(key: str, digest: str, item: str) -> PlaceOrder:
    """It expects two prices for the item, so it fails even if the sale reopens meanwhile. Its
    customer is the `digest` of the late payment, so it matches no other request."""
    return PlaceOrder(key, (CartLine(item, 1, 0), CartLine(item, 1, 1)), digest)


def _digest(cart: PlaceOrder) -> str:
    return fingerprint_digest(fingerprint_of(cart)).hex()
