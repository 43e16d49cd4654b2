"""Tells a buyer which ticket stands in the way of an order, and what they can still order."""

from emporium import Refused

from carts import Cart
from offers import Offers

MAX_NAMES = 5
STALE = "Your orders have changed since you opened the page. Check them before you continue."


def explain(refused: Refused, cart: Cart, wanted: dict[str, int]) -> str:
    """Describe the store's rejection."""
    match refused.reason:
        case "out_of_stock":
            return shortage(refused.item, refused.available, cart)
        case "customer_limit":
            return over_limit(refused.item, refused.limit, cart, wanted)
        case "not_on_sale":
            return closed(refused.item, cart)
        case "price_changed":
            return new_price(refused.item, cart)
        case "conflict" | "order_state":
            return STALE
    return "We cannot hold those tickets now."


def predict(cart: Cart, wanted: dict[str, int]) -> str:
    """Describe the rejection of tickets that the offers lack, without asking the store."""
    offers = Offers.latest
    for item in wanted:
        if item not in offers.tickets or offers.tickets[item].reason not in {None, "out_of_stock"}:
            return closed(item, cart)
    units = offers.units(wanted)
    stock = {x: offers.items[x].stock for x in units if offers.items[x].stock is not None}
    if item := min((x for x in stock if units[x] > stock[x]), key=stock.get, default=None):
        return shortage(item, max(stock[item], 0), cart)
    return f"Sorry, too few are left. {alternatives(cart)}"


def closed(item: str, cart: Cart) -> str:
    """Name a ticket that is not on sale. An edited form must not reveal other items."""
    name = names([item]) if item in Offers.latest.items else "One of those tickets"
    return f"{name} is not on sale now. {alternatives(cart, item)}"


def shortage(item: str, available: int, cart: Cart) -> str:
    """Name the ticket, room or goods that are short. `available` includes the buyer's own hold."""
    if item in Offers.latest.rooms:
        seats = "1 free seat" if available == 1 else f"{available or 'no'} free seats"
        message = f"Those tickets do not fit: {names([item])} has {seats} for your order."
    else:
        message = f"Your order includes {names([item])}, and too few are left: {available}."
    return message if available else f"{message} {alternatives(cart, item)}"


def over_limit(item: str, limit: int, cart: Cart, wanted: dict[str, int]) -> str:
    """Name the tickets that share a customer limit, and what is left of it."""
    offers = Offers.latest
    units = {each: n for each in wanted if (n := offers.units({each: 1})[item])}
    left = (limit - offers.units(cart.tickets)[item]) // min(units.values(), default=1)
    advice = f"This order can have at most {left}." if left > 0 else alternatives(cart)
    earlier = ", including your earlier orders" if cart.tickets else ""
    return f"The limit for {names([*units] or [item])} is {limit} per buyer{earlier}. {advice}"


def new_price(item: str, cart: Cart) -> str:
    """Name a ticket whose price differs from the form's. A hold keeps its price."""
    is_held = item in cart.quantities
    advice = "Release your tickets to order at the new price." if is_held else "Please check it."
    return f"The price of {names([item])} has changed. {advice}"


def alternatives(cart: Cart, rejected: str = "") -> str:
    """Name the other tickets that this buyer can order."""
    offers = Offers.latest
    others = [x for x in offers.tickets if x != rejected and offers.most(x, {}, cart.tickets)]
    return f"You can still order {names(others)}." if others else "No other tickets are available."


def names(items: list[str]) -> str:
    """The first titles, in quotation marks."""
    titles = ", ".join(f"“{Offers.latest.title(each)}”" for each in items[:MAX_NAMES])
    return f"{titles} and others" if items[MAX_NAMES:] else titles
