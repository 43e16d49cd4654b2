"""`events`: print the store's event feed."""

import argparse
import json
import logging
import sys
from dataclasses import asdict, replace

from emporium.cli.selection.options import add_routes
from emporium.cli.selection.store_client import operator_of
from emporium.cli.shared.amounts import decimals_of
from emporium.cli.shared.attribute_options import set_texts
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands
from emporium.cli.shared.shop_output import order_document
from emporium.client._calls import LOGGER
from emporium.client.http_client import CursorInvalidError, Event
from emporium.core.contracts.rules.attributes import (
    EXTENDED_SHOWN_ITEM_ATTRIBUTES,
    ORDER_ATTRIBUTES,
)
from emporium.core.contracts.rules.prices import format_price
from emporium.local.errors import LocalError

MAX_LINES_SHOWN = 3


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("events")
    add_routes(parser, "read")
    parser.add_argument(
        "--after",
        default="",
        metavar="CURSOR",
        help="resume at a cursor from an earlier run, or skip the existing events with `end`"
        " (default: the start of the feed)",
    )
    parser.add_argument("-f", "--follow", action="store_true", help="keep printing new events")
    parser.add_argument(
        "--json", action="store_true", help="print one JSON object per event, with its cursor"
    )
    parser.set_defaults(run=show_events)


def show_events(arguments: argparse.Namespace, console: Console) -> int:
    """Print the events, then the cursor on standard error."""
    with operator_of(arguments) as store:
        decimals = decimals_of(store)
        feed = store.events(arguments.after, follow=arguments.follow)
        cursor = feed.cursor
        if arguments.after == "end" and arguments.follow:
            _print_cursor(cursor)  # the process may be killed before the first event
        LOGGER.addHandler(handler := _WarningHandler(logging.WARNING))
        page = []
        try:
            for event in feed:
                text = _as_json(event, feed.cursor) if arguments.json else _as_text(event, decimals)
                page.append(text)
                if feed.at_page_end:  # one write for each page
                    console.line("\n".join(page))
                    cursor, page = feed.cursor, []
        except CursorInvalidError as error:
            raise LocalError(str(error), "omit --after to read from the start") from None
        except KeyboardInterrupt:
            _print_cursor(cursor)
            raise
        finally:
            LOGGER.removeHandler(handler)
    _print_cursor(feed.cursor)
    return 0


class _WarningHandler(logging.Handler):
    """Prints the client's reports of an outage."""

    def emit(self, record: logging.LogRecord) -> None:
        Console(sys.stderr).line(f"warning: {record.getMessage()}", "yellow")


def _print_cursor(cursor: str) -> None:
    if cursor:
        Console(sys.stderr).line(f"Resume with --after={cursor}")


def _as_json(event: Event, cursor: str) -> str:
    order = event.order and order_document(event.order)
    return json.dumps(asdict(replace(event, order=None)) | {"order": order, "cursor": cursor})


def _as_text(event: Event, decimals: int) -> str:
    parts = []
    if order := event.order:
        lines = [f"{line.item}:{line.quantity}" for line in order.lines[:MAX_LINES_SHOWN]]
        if len(order.lines) > len(lines):
            lines.append(f"and {len(order.lines) - len(lines)} more")
        total = format_price(order.total, decimals)
        parts = [f"order {order.number}", " ".join(lines), f"total {total}"]
        if order.used:
            parts.append(" ".join(["uses", *(f"{e.item}:{e.quantity}" for e in order.used)]))
        parts += map(" ".join, set_texts(order, ORDER_ATTRIBUTES).items())
    elif item := event.item:
        price = format_price(item.price, decimals)
        parts = [f"item {item.item}", f"price {price}"]
        parts += [] if item.stock is None else [f"stock {item.stock}"]
        parts += [f"limit {item.limit_per_customer}"] if item.limit_per_customer else []
        parts += map(" ".join, set_texts(item, EXTENDED_SHOWN_ITEM_ATTRIBUTES).items())
        parts += [item.title] if item.on_sale else ["not on sale", item.title]
    return f"{event.at or '-':24}  {event.type:15}  {', '.join(parts)}"
