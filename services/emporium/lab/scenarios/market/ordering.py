"""Tests of valid and invalid requests."""

from concurrent.futures import ThreadPoolExecutor
from http import HTTPStatus
from typing import Final

from emporium.client.orders import BUY, SELL
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.scenarios.market.customer import LARGE, MEDIUM, SMALL, STOCK, Customer
from emporium.lab.scenarios.market.formats import BAZAAR

CLIENTS: Final = 5
NO_ORDER: Final = 999_999_999


def trade(context: ScenarioContext) -> None:
    """Buy, sell where the design allows it, and read the orders back from each service."""
    customer, say = Customer(context), context.transcript.say
    (item,) = customer.items(1)
    sells = context.cluster.dialect() == BAZAAR
    say(f"A client buys {LARGE} units" + (f", and sells {MEDIUM}." if sells else "."))
    customer.check_stock("a lookup shows the stock", item, STOCK)
    orders, stock = [customer.order(item, LARGE)], STOCK - LARGE
    customer.check_stock("a purchase reduces the stock", item, stock)
    if sells:
        orders.append(customer.order(item, MEDIUM, SELL))
        stock += MEDIUM
        customer.check_stock("a sale increases the stock", item, stock)
    customer.check_orders("the frontend returns each order", orders)

    say("The order service and the catalog service are queried directly.")
    leader, catalog = context.primary("order").name, context.primary("catalog").name
    customer.check_orders("the order service returns each order", orders, leader)
    found = customer.send("GET", f"/query/{item}", to=catalog).parsed(customer.formats.stock_in)
    customer.check("the catalog service has that stock", item, found == stock)

    say(f"{CLIENTS} clients buy at the same time.")
    with ThreadPoolExecutor(CLIENTS) as pool:
        together = list(pool.map(lambda _: customer.order(item, SMALL), range(CLIENTS)))
    numbers = {each.number for each in together} - {None}
    context.check("concurrent orders get different numbers", len(numbers) == CLIENTS)
    customer.check_stock("each of them is deducted", item, stock - CLIENTS * SMALL)
    changes = [-each.quantity if each.side == BUY else each.quantity for each in orders + together]
    lines = [f"update,{item},na,{change}" for change in changes]
    context.transcript.expect_activity(
        "the catalog logs each change", catalog, f"^update,{item},", lines
    )


def invalid_input(context: ScenarioContext) -> None:
    """Send invalid requests; each gets an error and changes nothing."""
    customer, say = Customer(context), context.transcript.say
    (item,) = customer.items(1)
    formats = customer.formats

    say("Requests for things that the store does not have.")
    impossible = {
        "a lookup of an unknown item": customer.send("GET", f"{formats.lookup}NoSuchItem"),
        "an order of an unknown item": customer.post_order("NoSuchItem", 1),
        "an order above the stock": customer.post_order(item, STOCK + 1),
        "a query of an unknown order": customer.send("GET", f"{formats.order}{NO_ORDER}"),
    }
    for name, response in impossible.items():
        # The bazaar reports a failed trade as order -1.
        failed = response.error.get("code") == HTTPStatus.NOT_FOUND or (
            isinstance(response.body, dict) and response.body.get("order_no") == -1
        )
        context.check(f"{name} is rejected", response.status == formats.rejected and failed)

    say("Malformed requests.")
    valid = formats.order_body(item, SMALL, BUY)
    malformed: dict[str, dict[str, object] | str] = {
        "a quantity of zero": valid | {"quantity": 0},
        "a negative quantity": valid | {"quantity": -1},
        "a quantity that is not a number": valid | {"quantity": "many"},
        "an order without an item": {"quantity": 1},
        "an unknown trade type": valid | {"trade_type": "Borrow"},
        "truncated JSON": '{"quantity": ',
    }
    for name, body in malformed.items():
        response = customer.post_malformed(body)
        rejected = response.status == response.error.get("code") == HTTPStatus.BAD_REQUEST
        context.check(f"{name} is rejected", rejected)
    response = customer.send("GET", f"{formats.order}first")
    context.check(
        "an order number that is not a number is rejected",
        response.error.get("code") in (HTTPStatus.BAD_REQUEST, HTTPStatus.NOT_FOUND),
    )

    say("The stock is unchanged.")
    customer.check_stock("nothing was sold", item, STOCK)
