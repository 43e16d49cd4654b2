"""`cancel-item`: take items off sale, remove them from all orders, and list the refunds."""

import argparse
import json
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from typing import Final

from emporium.admin.importing.active_users import active_users
from emporium.admin.importing.store_items import level_of
from emporium.admin.items.item_cancellation import ItemCancellation, Refund, Removal
from emporium.admin.items.item_users import listed
from emporium.admin.items.order_search import read_page
from emporium.admin.items.other_rooms import LostSeats, other_rooms
from emporium.cli.selection.advice import complete
from emporium.cli.selection.options import add_routes
from emporium.cli.selection.store_client import nonempty_text, operator_of
from emporium.cli.shared.amounts import decimals_of
from emporium.cli.shared.confirmation import require_yes
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, add_json
from emporium.cli.shared.shop_output import print_table
from emporium.client._calls import DEADLINE_S
from emporium.client.http_client import Client, StoreError
from emporium.core.contracts.messages.events import CONFIRMED, HELD
from emporium.core.contracts.rules.prices import format_price
from emporium.core.ops.terminal import plural
from emporium.local.errors import LocalError

_LEVEL: Final = 7  # the feature level at which a hold's replacement can keep its deadline


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "cancel-item",
        description="Take items off sale, remove them from all held and confirmed orders, and list"
        " the refunds, each with the customer who paid and the payment's reference. Orders keep"
        " their other lines. The command is safe to repeat.",
    )
    add_routes(parser, "manage")
    parser.add_argument(
        "items", type=nonempty_text, nargs="+", metavar="ITEM", help="item ID; at most 25"
    )
    parser.add_argument(
        "--holds-only",
        action="store_true",
        help="change only unpaid holds, and do not take the items off sale",
    )
    parser.add_argument(
        "--direct-only",
        action="store_true",
        help="continue although other items use these; they keep their orders and stay on sale",
    )
    parser.add_argument("--dry-run", action="store_true", help="show the orders and write nothing")
    parser.add_argument("--yes", action="store_true", help="do not ask for confirmation")
    add_json(parser)
    parser.set_defaults(run=run)


def run(arguments: argparse.Namespace, console: Console) -> int:
    """Show the affected orders, ask for confirmation, remove the items, and print the refunds."""
    items, status = list(dict.fromkeys(arguments.items)), Console(sys.stderr)
    with operator_of(arguments, DEADLINE_S) as store, ExitStack() as stack:
        on_sale = [each for each in items if store.lookup(each).on_sale]
        decimals = decimals_of(store)
        _check_level(level_of(store))
        users = active_users(store, items, holds_only=arguments.holds_only)
        _check_users(users, status, allowed=arguments.direct_only)
        closing = [] if arguments.holds_only else on_sale
        # With --yes, stop selling before searching for the orders, which may take minutes.
        if arguments.yes and not arguments.dry_run:
            # Check that the store accepts the search's item filter before changing anything.
            read_page(store, "/v1/ledger", item=",".join(items), limit=1)
            stack.enter_context(_advising_repeat(status))
            _take_off_sale(store, closing, status)
        job = ItemCancellation(store, items, console.progress, holds_only=arguments.holds_only)
        plan = job.plan()
        writes = bool(plan or closing) and not arguments.dry_run
        asks = writes and not arguments.yes
        # The user must see the plan to confirm it, even if standard output is redirected.
        shown = status if asks or arguments.json else console
        if asks or not arguments.json:
            _print_plan(shown, plan, decimals)
            if on_sale and not (closing and writes and arguments.yes):
                shown.line(f"{'To take off' if closing else 'Still on'} sale: {' '.join(on_sale)}")
        _print_other_rooms(shown, other_rooms(store, job.planned_units(), items))
        if asks:
            require_yes(status, "command", "A cancellation cannot be undone.")
            stack.enter_context(_advising_repeat(status))
            _take_off_sale(store, closing, status)
        if writes:
            job.apply()
        refunds = job.refunds()
    if arguments.json:
        report = {
            "dry_run": arguments.dry_run,
            "off_sale": closing,
            "used_by": users,
            "orders": [each._asdict() for each in (job.removed if writes else plan)],
            "paid_meanwhile": job.spared,
            "remaining": [{"order": n, "detail": text} for n, text in job.remaining.items()],
            "refunds": [each._asdict() for each in refunds],
        }
        console.line(json.dumps(report, indent=1))
    else:
        _print_refunds(console, refunds, decimals)
        if refunds and (writes or not plan):  # otherwise the total would lack the planned refunds
            total = _total(refunds, decimals)
            console.line(f"The store moves no money. Refund what you have not yet paid of {total}.")
        _print_result(console, job, written=writes)
    if job.remaining:
        raise LocalError(
            f"the items remain in {plural(len(job.remaining), 'order')}",
            "see the reasons above, then repeat the command",
        )
    return 0


@contextmanager
def _advising_repeat(status: Console) -> Iterator[None]:
    try:
        yield
    except KeyboardInterrupt, StoreError:
        status.line("Not finished. Repeat the command to continue and to list all refunds.")
        raise


def _take_off_sale(store: Client, items: Sequence[str], status: Console) -> None:
    if items:
        store.change_items([{"item": each, "on_sale": False} for each in items])
        status.line(f"Taken off sale: {' '.join(items)}")


def _check_users(users: Sequence[str], status: Console, *, allowed: bool) -> None:
    """Fail, or warn if `allowed`, when other items use the items to cancel. A used item, such as a
    ticket's hall, has no price in an order, so it cannot be removed or refunded by itself."""
    if not users:
        return
    text = f"other items use these, and would keep their orders or stay on sale: {listed(users)}"
    if not allowed:
        raise LocalError(
            text, "nothing was changed; name them to cancel them too, or add --direct-only"
        )
    status.line(f"warning: {text}")


def _check_level(level: int) -> None:
    if not level:
        raise LocalError("the store's feature level is unknown", "see `emporium status`")
    if level < _LEVEL:
        raise LocalError(
            f"this command needs feature level {_LEVEL}, but the store has level {level}",
            "nothing was changed; run `emporium upgrade finalize` first",
        )


def _total(entries: Sequence[Removal | Refund], decimals: int) -> str:
    amount = format_price(sum(each.amount for each in entries), decimals)
    return f"{amount} in {plural(len(entries), 'order')}"


def _print_plan(console: Console, plan: Sequence[Removal], decimals: int) -> None:
    if not plan:
        console.line("There are no orders to change.")
        return
    rows = [
        (
            *(str(each.order), each.state, each.customer or "-", each.reference or "-"),
            *(str(each.units), format_price(each.amount, decimals), str(each.kept_lines)),
        )
        for each in plan
    ]
    print_table(console, Removal._fields, rows, {"reference": "-"})
    for state, label in (CONFIRMED, "Paid, to cancel and refund"), (HELD, "Unpaid, to release"):
        if entries := [each for each in plan if each.state == state]:
            console.line(f"{label}: {_total(entries, decimals)}")


def _print_other_rooms(console: Console, rooms: Sequence[LostSeats]) -> None:
    if rooms:
        console.line(
            "warning: a ticket for several rooms is cancelled whole, so its seats in these rooms"
            " can be sold again:",
            "yellow",
        )
    for room, seats in rooms:
        name = room.item if room.title in {"", room.item} else f"{room.title} ({room.item})"
        guests = plural(sum(seats.values()), "guest")
        console.line(f"  {name} loses {guests} (tickets: {listed([*seats])})")


def _print_refunds(console: Console, refunds: Sequence[Refund], decimals: int) -> None:
    for earlier, title in (
        (True, "Other refunds (check which have already been paid)"),
        (False, "New refunds"),
    ):
        if entries := [each for each in refunds if each.earlier == earlier]:
            console.title(f"{title}: {_total(entries, decimals)}")
            rows = [
                (
                    *(str(order), customer or "-", reference or "-", ", ".join(later) or "-"),
                    *(format_price(amount, decimals), at, str(new or "-")),
                )
                for order, customer, reference, later, amount, at, new, _ in entries
            ]
            optional = {"reference": "-", "later_references": "-"}
            print_table(console, Refund._fields[:-1], rows, optional)


def _print_result(console: Console, job: ItemCancellation, *, written: bool) -> None:
    count = plural(len(job.removed), "order")
    console.title(f"Removed the items from {count}." if written else "Nothing was changed.")
    for number in job.spared:
        console.line(f"Order {number} was paid meanwhile, and keeps the items.")
    for number, reason in job.remaining.items():
        console.line(f"Order {number} still has the items: {complete(reason)}")
