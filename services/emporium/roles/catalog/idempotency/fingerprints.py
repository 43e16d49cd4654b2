"""Fingerprints that detect the reuse of an idempotency key for another request (PROTOCOL 3.1).

A retry may list a cart's lines in another sequence, or split a quantity over them differently, and
still has the same fingerprint. A stored rejection therefore cannot identify the offending line by
its position. It stores the rank of the line's item among the cart's sorted item ids instead.
"""

from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import BUY, ChangeItem, TakeStock
from emporium.core.contracts.messages.shop_requests import (
    ANY_PRICE,
    PRICE_CHANGED,
    CreateItems,
    EditItems,
    PlaceOrder,
    Rejection,
)
from emporium.core.contracts.rules.extended import extension
from emporium.core.contracts.rules.shop_limits import summed
from emporium.core.ledger.json_text import dump
from emporium.core.ledger.sales import fingerprint
from emporium.roles.catalog.idempotency.outcomes import Fingerprint
from emporium.roles.catalog.items.inventory import text_hash

KeyedRequest = TakeStock | ChangeItem | PlaceOrder | CreateItems | EditItems


def fingerprint_of(request: KeyedRequest) -> Fingerprint:
    """Return the values that identify a request. Reusing an idempotency key for a request with
    another fingerprint is a conflict."""
    if isinstance(request, TakeStock):
        return ("take", *fingerprint(request))
    if isinstance(request, ChangeItem):
        return ("change", request.item, request.price, request.restock)
    if not isinstance(request, PlaceOrder):
        return ("items", f"{text_hash(dump(request)):x}")
    quantities = sorted(summed(request.lines).items())
    prices = sorted({(line.item, line.price) for line in request.lines if line.price != ANY_PRICE})
    terms: Fingerprint = (prices, request.customer, request.hold_seconds)
    if attributes := extension(request):
        terms += (dump(attributes),)
    if len(quantities) == 1 and not any(terms):
        # A cart with one item and no options has the fingerprint of a plain purchase, because a
        # client that is upgraded between attempts may send the same order in both forms.
        return ("take", *quantities[0], BUY)
    return ("cart", quantities, *terms)


def ranked(rejection: Rejection, cart: PlaceOrder) -> Rejection:
    """Convert a rejection to its stored form, in which `line` is the rank of the offending item
    among the cart's sorted item ids."""
    if rejection.line < 0 or len(cart.lines) == 1:
        return rejection
    item = cart.lines[rejection.line].item
    return replace(rejection, line=sorted(summed(cart.lines)).index(item))


def located(stored: Rejection, cart: PlaceOrder) -> Rejection:
    """Reverse `ranked`: set the stored rejection's `line` to the position of the offending line in
    the retried `cart`."""
    items = sorted(summed(cart.lines))
    if 0 <= stored.line < len(items):
        accepted = (ANY_PRICE, stored.value) if stored.reason == PRICE_CHANGED else ()
        same = [at for at, line in enumerate(cart.lines) if line.item == items[stored.line]]
        offending = (at for at in same if cart.lines[at].price not in accepted)
        return replace(stored, line=next(offending, same[0]))
    return replace(stored, line=-1)
