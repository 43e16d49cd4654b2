"""`buy`, `confirm` and `cancel`: place an order, confirm a hold, or cancel an order."""

import argparse
import sys
from dataclasses import replace
from decimal import Decimal
from functools import partial
from http import HTTPStatus

from emporium.admin.items.order_search import state_times
from emporium.cli.selection.advice import complete
from emporium.cli.selection.options import add_routes, use_of
from emporium.cli.selection.store_client import (
    idempotency_key,
    nonempty_text,
    operator_of,
    status_hint,
)
from emporium.cli.shared.amounts import amount, decimals_of, minor_units
from emporium.cli.shared.attribute_options import add_options, values_of
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, add_json
from emporium.cli.shared.order_references import order_number
from emporium.cli.shared.shop_output import print_order
from emporium.client.http_client import Line, Refused, Unknown
from emporium.client.outcomes import OrderOutcome
from emporium.client.responses import MALFORMED_STATUSES
from emporium.core.contracts.messages.events import CONFIRMED, EXPIRED
from emporium.core.contracts.rules.attributes import EXTENDED_CART_ATTRIBUTES
from emporium.core.contracts.rules.limits import ITEM_ID, LAST_NUMBER, QUANTITY_LIMIT
from emporium.core.contracts.rules.prices import format_price
from emporium.core.contracts.rules.shop_limits import MAX_HOLD_SECONDS
from emporium.core.ops.config.arguments import whole_number
from emporium.local.errors import CommandLineError, LocalError

_KEY_OPTIONS = {"request_id": "--key", "replaces_request_id": "--replaces-request-id"}
_BY_REFERENCE = (
    "the order with this reference, or its latest replacement; fails if unrelated orders share the"
    " reference, or after a transfer to another customer"
)


def register(commands: Commands) -> None:
    """Add the parsers."""
    parser = commands.add_parser("buy")
    add_routes(parser, "sell")
    parser.add_argument(
        "lines",
        type=_line,
        nargs="+",
        metavar="LINE",
        help="ITEM[:QUANTITY][@PRICE], such as ticket:2; with @25.00, any other price is rejected",
    )
    parser.add_argument(
        "--customer",
        type=nonempty_text,
        metavar="ID",
        help="customer ID (default: that of the replaced order, or anonymous)",
    )
    parser.add_argument(
        "--hold",
        type=whole_number(1, MAX_HOLD_SECONDS),
        metavar="SECONDS",
        help="hold the items this long, awaiting `emporium confirm` (default: buy immediately,"
        " or keep the deadline of a replaced hold)",
    )
    parser.add_argument(
        "--key",
        type=idempotency_key,
        help="idempotency key, which makes it safe to repeat the command (default: a new key)",
    )
    add_options(
        parser,
        EXTENDED_CART_ATTRIBUTES,
        reference="your own opaque id for the order, such as its payment's"
        " (default: that of the replaced order, or none)",
    )
    parser.add_argument(
        "--replaces-reference",
        type=nonempty_text,
        metavar="TEXT",
        help=f"like --replaces, for {_BY_REFERENCE} (default: none)",
    )
    add_json(parser)
    parser.set_defaults(run=buy)
    for name in "confirm", "cancel":
        parser = commands.add_parser(name)
        add_routes(parser, "sell")
        order = parser.add_mutually_exclusive_group(required=True)
        order.add_argument(
            "number",
            type=whole_number(1, LAST_NUMBER),
            nargs="?",
            metavar="NUMBER",
            help="order number (default: the order of --reference)",
        )
        order.add_argument(
            "--reference",
            type=nonempty_text,
            metavar="TEXT",
            help=f"{name} {_BY_REFERENCE} (default: order NUMBER)",
        )
        parser.add_argument(
            "--key",
            type=idempotency_key,
            help="idempotency key that placed the order; required with the sell token"
            " (default: none)",
        )
        if name == "cancel":
            parser.add_argument(
                "--if-state",
                choices=("held", "confirmed"),
                help="cancel the order only if it is in this state (default: either state)",
            )
        add_json(parser)
        parser.set_defaults(run=settle)


def _line(text: str) -> tuple[str, int, Decimal | None]:
    rest, has_price, price = text.partition("@")
    item, has_quantity, quantity = rest.partition(":")
    if not ITEM_ID.fullmatch(item):
        raise argparse.ArgumentTypeError(
            f"{text!r} must be ITEM[:QUANTITY][@PRICE], such as ticket:2"
        )
    units = whole_number(1, QUANTITY_LIMIT)(quantity) if has_quantity else 1
    return item, units, amount(price) if has_price else None


def buy(arguments: argparse.Namespace, console: Console) -> int:
    """Place an order, and print it."""
    replaced = arguments.replaces_reference
    if replaced and arguments.replaces:
        raise CommandLineError("--replaces cannot be combined with --replaces-reference")
    if (replaced or arguments.replaces) and not arguments.replaces_request_id:
        _act_as_staff(arguments)
    with operator_of(arguments) as store:
        decimals = decimals_of(store)
        lines = [Line(item, n, minor_units(price, decimals)) for item, n, price in arguments.lines]
        if replaced:
            arguments.replaces = order_number(store, replaced, decimals, arguments.key)
        hold, options = arguments.hold, values_of(arguments, EXTENDED_CART_ATTRIBUTES)
        # Unlike the state, the history gives a repeated command the same request.
        if (old := arguments.replaces) and not hold and CONFIRMED not in state_times(store, old):
            hold, options["keep_deadline"] = MAX_HOLD_SECONDS, True
        try:
            customer = arguments.customer or ""
            outcome = store.place_order(lines, customer, hold, arguments.key, **options)
        except KeyboardInterrupt:
            Console(sys.stderr).line(
                complete("The order may have been placed; see `emporium orders`.")
            )
            raise
    retry = f"repeat the command with --key {outcome.request_id}, which cannot buy twice"
    return _report(outcome, retry, console, decimals, arguments)


def settle(arguments: argparse.Namespace, console: Console) -> int:
    """Confirm or cancel an order, and print it."""
    if not arguments.key:
        _act_as_staff(arguments)
    with operator_of(arguments) as store:
        decimals = decimals_of(store)
        cancel = partial(store.cancel, if_state=vars(arguments).get("if_state"))
        action = store.confirm if arguments.command == "confirm" else cancel
        number = arguments.number or order_number(store, arguments.reference, decimals)
        outcome = action(number, arguments.key)
    retry = "it is safe to repeat the command"
    return _report(outcome, retry, console, decimals, arguments)


def _act_as_staff(arguments: argparse.Namespace) -> None:
    """Select the manage token on Kubernetes, because the sell token needs the order's key."""
    arguments.store_use = replace(use_of(arguments), role="manage")


def _report(
    outcome: OrderOutcome,
    retry: str,
    console: Console,
    decimals: int,
    arguments: argparse.Namespace,
) -> int:
    if isinstance(outcome, Unknown):
        if outcome.status in MALFORMED_STATUSES:
            key = f" with the key {outcome.request_id}" if outcome.request_id else ""
            hint = f"an earlier attempt{key} may have taken effect; see `emporium orders`"
            raise LocalError(f"the request is invalid: {outcome.reason}", hint)
        hint = "; ".join(filter(None, (status_hint(outcome.status, arguments), retry)))
        raise LocalError(f"the outcome is unknown: {outcome.reason}", hint)
    if isinstance(outcome, Refused):
        if outcome.price is not None:
            # The price has changed. Reword the store's message, which gives it in minor units.
            price = format_price(outcome.price, decimals)
            rule = (
                "an existing line keeps its price, and cannot grow after a price change;"
                " buy more units in a separate order"
            )
            hint = rule if vars(arguments).get("replaces") else ""
            raise LocalError(f"item {outcome.item}: the price is now {price}", hint)
        if outcome.reason == "unauthorized":
            raise LocalError(outcome.detail, status_hint(HTTPStatus.UNAUTHORIZED, arguments))
        raise LocalError(outcome.detail, _hint(outcome))
    print_order(console, outcome, as_json=arguments.json, decimals=decimals)
    return 0


def _hint(refused: Refused) -> str:
    if refused.replaced_by:
        return f"see `emporium orders {refused.replaced_by}`"
    if refused.state == EXPIRED:
        return "to hold its items again, run `emporium buy --replaces NUMBER --hold SECONDS`"
    if refused.reason == "customer_required":
        return "pass --customer ID"
    field = refused.detail.partition(" ")[0]
    return f"pass {_KEY_OPTIONS[field]} KEY" if field in _KEY_OPTIONS else ""
