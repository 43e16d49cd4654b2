"""`edit-item`, `add-item`, `restock` and `price`: change or add one item in a running store."""

import argparse
import json
import sys
from typing import Any

from emporium.cli.selection.options import add_routes
from emporium.cli.selection.store_client import idempotency_key, operator_of, status_hint
from emporium.cli.shared import item_changes, shop_output
from emporium.cli.shared.amounts import amount, decimals_of, minor_units
from emporium.cli.shared.attribute_options import add_options, values_of
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, add_json, item_id
from emporium.client._paths import path_to
from emporium.client.catalog import item_from, request_item, with_removals
from emporium.client.http_client import NoAnswerError, RejectedError
from emporium.core.contracts.messages.catalog_requests import MOST_STOCK, OUT_OF_STOCK
from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES
from emporium.core.contracts.rules.prices import format_price
from emporium.core.contracts.rules.supply_rules import DEDUCT, with_defaults
from emporium.core.ops.config.arguments import whole_number
from emporium.core.ops.random_ids import new_request_id
from emporium.local.errors import CommandLineError, LocalError

MOST_PIECES = 1_000_000
_ITEM_FIELDS = ("price", "stock", "title", "topic")


def register(commands: Commands) -> None:
    """Add the parsers."""
    restock = commands.add_parser("restock")
    add_routes(restock, "manage")
    restock.add_argument("item", metavar="ITEM", help="item ID, as listed by `emporium items`")
    restock.add_argument(
        "pieces",
        type=whole_number(-MOST_PIECES, MOST_PIECES),
        metavar="N",
        help="number of units to add; a negative number removes units",
    )
    restock.add_argument(
        "--key",
        type=idempotency_key,
        help="idempotency key of 16 to 128 characters; a repetition adds nothing (default: new)",
    )
    add_json(restock)
    restock.set_defaults(run=restock_item)
    price = commands.add_parser("price")
    add_routes(price, "manage")
    price.add_argument("item", metavar="ITEM", help="item ID, as listed by `emporium items`")
    price.add_argument("cents", type=amount, metavar="AMOUNT", help="the new price, such as 12.50")
    add_json(price)
    price.set_defaults(run=set_price)
    add = commands.add_parser("add-item")
    _add_item_fields(add, is_new=True)
    add.set_defaults(run=add_item)
    edit = commands.add_parser("edit-item")
    _add_item_fields(edit, is_new=False)
    edit.add_argument(
        "--deduct",
        action="store_true",
        help="deduct earlier sales from all goods in --uses, even from gifts",
    )
    edit.set_defaults(run=edit_item)
    for parser in (restock, price, add, edit):
        parser.add_argument(
            "--yes",
            action="store_true",
            help="confirm a harmful change (default: ask, or fail in a script)",
        )


def _add_item_fields(parser: argparse.ArgumentParser, *, is_new: bool) -> None:
    def option(name: str, meaning: str, initial: str, **options: Any) -> None:
        text = f"{meaning} (default: {initial if is_new else 'unchanged'})"
        parser.add_argument(name, help=text, **options)

    add_routes(parser, "manage")
    units = whole_number(0, MOST_STOCK)
    parser.add_argument("item", type=item_id, metavar="ITEM", help="item ID")
    no_price = "none, for a room that is not on sale"
    option("--price", "unit price, such as 12.50", no_price, type=amount, metavar="AMOUNT")
    option(
        "--stock",
        "units that can be bought, excluding held units",
        "none, for a room or a ticket",
        type=units,
        metavar="N",
    )
    option("--title", "name shown to customers", "the ID")
    option("--topic", "category", "none")
    add_options(parser, ITEM_ATTRIBUTES, is_new=is_new)
    add_json(parser)


def _item_fields(arguments: argparse.Namespace) -> dict[str, Any]:
    fields = {name: getattr(arguments, name) for name in _ITEM_FIELDS}
    return fields | values_of(arguments, ITEM_ATTRIBUTES)


def _change_of(arguments: argparse.Namespace, decimals: int) -> dict[str, Any]:
    """The given options, in the API's JSON form."""
    fields = _item_fields(arguments) | {"price": minor_units(arguments.price, decimals)}
    given = {name: value for name, value in fields.items() if value is not None}
    return request_item({"item": arguments.item, **given})


def add_item(arguments: argparse.Namespace, console: Console) -> int:
    """Create an item, and print it."""
    given = with_defaults({name: x for name, x in _item_fields(arguments).items() if x != ""})
    if ("stock" in given) == ("capacity" in given):
        raise CommandLineError(
            "pass either --stock for goods or --capacity for a room; a ticket needs only --uses"
        )
    if "price" not in given:
        raise CommandLineError("pass --price; only a room that is not on sale needs none")
    with operator_of(arguments) as store:
        decimals = decimals_of(store)
        new = with_defaults(_change_of(arguments, decimals))
        item_changes.review(arguments, console, store, [new], decimals=decimals, is_new=True)
        item = store.create_item(**new)
    shop_output.print_item(console, item, as_json=arguments.json, decimals=decimals)
    return 0


def edit_item(arguments: argparse.Namespace, console: Console) -> int:
    """Change an item, and print it."""
    fields = _item_fields(arguments)
    if arguments.deduct and not fields["uses"]:
        raise CommandLineError("--deduct needs --uses; a used item has --deduct-earlier-sales")
    if all(value is None for value in fields.values()):
        options = ", ".join(f"--{name.replace('_', '-')}" for name in fields)
        raise CommandLineError(f"nothing to change; pass at least one of {options}")
    with operator_of(arguments) as store:
        decimals = decimals_of(store)
        fields["price"] = minor_units(arguments.price, decimals)
        changes = [_change_of(arguments, decimals)]
        used = map(store.lookup, fields["uses"] if arguments.deduct else ())
        goods = (each for each in used if each.capacity is None and not each.uses)
        changes += [{"item": each.item, DEDUCT: True} for each in goods]
        item_changes.review(arguments, console, store, changes, decimals=decimals)
        if arguments.deduct:
            item = store.change_items(map(with_removals, changes))[0]
        else:
            item = item_from(store.change(arguments.item, **fields))
    shop_output.print_item(console, item, as_json=arguments.json, decimals=decimals)
    return 0


def restock_item(arguments: argparse.Namespace, console: Console) -> int:
    """Add or remove units, and print the new stock."""
    name, units, key = arguments.item, arguments.pieces, arguments.key or new_request_id()
    retry = f"repeat the command with --key {key}, which cannot restock twice"
    with operator_of(arguments) as store:
        try:
            item_changes.review(arguments, console, store, [{"item": name, "restock": units}])
        except NoAnswerError as error:
            hint = retry if arguments.key else "nothing was changed; run the command again"
            raise LocalError(str(error), hint) from None
        try:
            item = store.change(name, restock=units, request_id=key)
        except KeyboardInterrupt:
            Console(sys.stderr).line(f"The stock may have changed; {retry}.")
            raise
        except NoAnswerError as error:
            hints = status_hint(error.status, arguments), error.request_id and retry
            raise LocalError(str(error), "; ".join(filter(None, hints))) from None
        except RejectedError as error:
            if error.reason == OUT_OF_STOCK and store.lookup(name).capacity is None:
                command = f"emporium edit-item {name} --capacity N"
                advice = f"if {name} is a room, run `{command}`, where N counts sold seats too"
                raise LocalError(str(error), advice) from None
            raise
        if arguments.key:  # the response to a repetition has the stock after the first attempt
            now = store.get(path_to("/v1/items/{}", name))
            item |= {field: now[field] for field in ("stock", "occupied") if field in now}
    if arguments.json:
        console.line(json.dumps(item))
    else:
        seats = "".join(
            f", {name} {item[name]}" for name in ("capacity", "occupied") if name in item
        )
        console.line(f"{item['title']}: {item['stock']} in stock{seats}")
    return 0


def set_price(arguments: argparse.Namespace, console: Console) -> int:
    """Set the price, and print it."""
    with operator_of(arguments) as store:
        decimals = decimals_of(store)
        price = minor_units(arguments.cents, decimals)
        change = {"item": arguments.item, "price": price}
        item_changes.review(arguments, console, store, [change], decimals=decimals)
        item = store.change(arguments.item, price=price)
    text = f"{item['title']}: the price is {format_price(item['price'], decimals)}"
    console.line(json.dumps(item) if arguments.json else text)
    return 0
