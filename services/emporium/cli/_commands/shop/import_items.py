"""`import`: add and update the items of a running store from a file."""

from __future__ import annotations

import argparse
import json
import shlex
import sys
from collections import Counter
from collections.abc import Sequence
from typing import Any

from emporium.admin._importing.delivery import Delivery
from emporium.admin._importing.earlier_sales import DEDUCT
from emporium.admin._importing.import_plan import ImportPlan, ItemWrite, stock_is_capacity
from emporium.admin._importing.item_import import ItemImport
from emporium.cli._selection.advice import complete
from emporium.cli._selection.options import add_routes
from emporium.cli._selection.store_client import nonempty_text, operator_of
from emporium.cli._shared.amounts import decimals_of
from emporium.cli._shared.confirmation import require_yes
from emporium.cli._shared.console import Console
from emporium.cli._shared.item_files import add_item_options, read_item_file
from emporium.cli._shared.options import Commands, add_json
from emporium.client.http_client import Client, RejectedError, StoreError
from emporium.contracts._rules.attributes import LATER_ITEM_ATTRIBUTES, OCCUPANCY_LEVEL
from emporium.contracts._rules.prices import format_price
from emporium.editions.item_files.drafts import MAX_LINES_SHOWN, ItemFile
from emporium.local.errors import CommandLineError, LocalError

RETRY_S = 60.0
MAX_SHOWN = 20
_STOCK_OPTIONS = "see --set-stock for a count, or --add-stock for a delivery"
_FINALIZE = "to set capacities, run `emporium upgrade finalize` and import the file again"


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "import",
        help="add and update items from a file",
        description="Add and update the items of a running store. The whole file is validated"
        " first, and only differences are written, so it is safe to repeat.",
    )
    parser.add_argument(
        "items", metavar="FILE", help="a CSV file, a workbook, a shop's export or init lines"
    )
    add_routes(parser, "manage")
    parser.add_argument("--dry-run", action="store_true", help="show the changes and write nothing")
    stock = parser.add_mutually_exclusive_group()
    stock.add_argument(
        "--set-stock",
        action="store_true",
        help="also set the stock of existing items; held units count toward the file's stock",
    )
    stock.add_argument(
        "--add-stock",
        action="store_true",
        help="add the file's quantities to the stock of existing items, once, and change nothing"
        " else",
    )
    parser.add_argument(
        "--delivery",
        type=nonempty_text,
        metavar="NAME",
        help="unique name of the delivery for --add-stock, such as its supplier and note number"
        " (default: the file's name without its extension)",
    )
    parser.add_argument(
        "--yes",
        action="store_true",
        help="do not ask on a terminal before risky stock or price changes",
    )
    parser.add_argument(
        "--deduct",
        action="store_true",
        help="deduct earlier sales from the stock of the items that the file's items use",
    )
    add_item_options(parser)
    parser.add_argument(
        "--topic",
        type=nonempty_text,
        help="topic of new items that have none (default: the edition's name)",
    )
    add_json(parser)
    parser.set_defaults(run=import_items)


def import_items(arguments: argparse.Namespace, console: Console) -> int:
    """Import the file. Progress and warnings go to standard error."""
    _check_delivery_options(arguments)
    status = Console(sys.stderr)
    # The first requests use the short default timeout, so that a wrong address fails quickly.
    with operator_of(arguments) as store:
        cluster = store.get("/v1/cluster")
        decimals = decimals_of(store)
    level = cluster.get("feature_level", 1)
    # If the feature level is unknown, assume that the store supports capacities. If it does not, it
    # rejects the writes that set them.
    capacities = level is None or level >= OCCUPANCY_LEVEL
    with operator_of(arguments, RETRY_S) as store:
        status.progress("Reading the file")
        topic = arguments.topic or cluster.get("edition", "shop")
        file = read_item_file(
            arguments, topic, is_import=True, decimals=decimals, capacities=capacities
        )
        status.progress(f"Comparing {len(file.items):,} items with the store")
        job = _job(arguments, store, file, status)
        plan = _plan(job)
        _check_level(plan, level)
        lacks_capacities = not capacities and stock_is_capacity(file)
        if lacks_capacities and plan.returning and "stock" not in dict(arguments.column):
            raise LocalError(
                f"at feature level {level}, a capacity is read as the stock, so the sold units of"
                f" {plan.returning[0].item} would be sold again; nothing was written",
                f"{_FINALIZE}; if the column counts only unsold units, pass --column"
                f" stock={shlex.quote(file.columns['stock'])}",
            )
        file.warnings.update(plan.warnings)
        status.line(complete("\n".join(file.summary())))
        asks = not (arguments.dry_run or vars(arguments).get("yes"))
        review(plan, status, decimals, asks=asks)
        writes = plan.writes if arguments.dry_run else _apply(job, plan, status)
    created = sum(each.before is None for each in writes)
    unlisted = {each.item for each in writes if [*each.values] == [DEDUCT]}
    unlisted = unlisted.difference(each.item for each in file.items) | file.inactive.keys()
    listed = sum(each.item not in unlisted for each in writes)
    rows = zip(file.items, file.sources, strict=True)
    valid = {item.item for item, source in rows if source.line not in file.invalid}
    summary = {
        "dry_run": arguments.dry_run,
        "created": created,
        "updated": len(writes) - created,
        "unchanged": len(valid) - listed,
        "stock_kept": plan.stock_kept,
        "not_in_file": plan.not_in_file,
        "invalid": len(file.invalid),
    }
    if isinstance(job, Delivery):
        earlier = None if arguments.dry_run else len(plan.writes) - len(writes)
        summary |= {"delivery": job.name, "added_earlier": earlier}
    if arguments.json:
        changes = [{"action": _action(each), "item": each.item, **each.values} for each in writes]
        warnings = [{"text": text, "lines": lines} for text, lines in file.warnings.items()]
        console.line(json.dumps(summary | {"warnings": warnings, "changes": changes}))
    else:
        advice = complete(_FINALIZE) if lacks_capacities else _STOCK_OPTIONS
        _print_summary(console, summary, writes, decimals, advice)
    return 0


def _check_delivery_options(arguments: argparse.Namespace) -> None:
    # An external caller written for an earlier release may pass `arguments` without these options.
    option = vars(arguments).get
    if not option("add_stock"):
        if option("delivery"):
            raise CommandLineError("--delivery needs --add-stock")
    elif option("deduct") or {*dict(arguments.column)} - {"id", "title", "stock"}:
        raise CommandLineError(
            "--add-stock changes only the stock", "omit --deduct, and --column for other fields"
        )
    elif option("skip_invalid") and not option("delivery"):
        raise CommandLineError(
            "--add-stock with --skip-invalid needs --delivery NAME",
            "use the same name for the corrected file, so that only the skipped rows are added",
        )


def _job(
    arguments: argparse.Namespace, store: Client, file: ItemFile, status: Console
) -> ItemImport | Delivery:
    option = vars(arguments).get
    skips, deduct = bool(option("skip_invalid")), bool(option("deduct"))
    if option("add_stock"):
        return Delivery(store, file, option("delivery") or "", skip_invalid=skips)
    job = ItemImport(store, file, set_stock=arguments.set_stock, deduct=deduct, skip_invalid=skips)
    job.on_compared = lambda done, total: status.progress(f"Compared {done:,} of {total:,} edits")
    return job


def _plan(job: ItemImport | Delivery) -> ImportPlan:
    try:
        return job.plan()
    except LocalError as error:
        # The message may recommend a command for each rejected row. Add the store options, such as
        # `--url`, to those commands.
        error.args = (complete(str(error)),)
        raise


def _check_level(plan: ImportPlan, level: int | None) -> None:
    """Check the feature level for all writes at once. Otherwise the store might accept the first
    batches, and reject a later batch that needs a higher level."""
    for each in LATER_ITEM_ATTRIBUTES:
        if level and level < each.level and any(each.name in w.values for w in plan.writes):
            raise LocalError(
                f"{each.name} needs feature level {each.level}, but the store has level {level}",
                "run `emporium upgrade finalize` first; nothing was written",
            )


def _apply(job: ItemImport | Delivery, plan: ImportPlan, status: Console) -> list[ItemWrite]:
    def report(done: int, total: int) -> None:
        status.progress(f"Wrote {done:,} of {total:,} items ({100 * done // total}%)")

    try:
        job.apply(plan, report)
    except (StoreError, KeyboardInterrupt) as error:
        if job.written or not isinstance(error, RejectedError):
            status.line(
                f"Stopped after {len(job.written):,} of {len(plan.writes):,} items."
                " Run the command again to continue."
            )
        raise
    except LocalError:
        if job.written:
            status.line(f"Wrote {len(job.written):,} of {len(plan.writes):,} items.")
        raise
    return job.written


def _print_summary(
    console: Console,
    summary: dict[str, Any],
    writes: Sequence[ItemWrite],
    decimals: int,
    stock_advice: str,
) -> None:
    if summary["dry_run"]:
        shown = writes[:MAX_SHOWN]
        if rows := [(_action(each), each.item, _describe(each, decimals)) for each in shown]:
            console.table(("action", "item", "values"), rows)
        if len(writes) > MAX_SHOWN:
            console.line(f"  and {len(writes) - MAX_SHOWN:,} more; --json lists all")
        template = "Dry run: {created:,} to create, {updated:,} to update, {unchanged:,} unchanged"
    else:
        template = "{created:,} created, {updated:,} updated, {unchanged:,} unchanged"
    console.line(template.format_map(summary), "bold")
    if fields := Counter(name for each in writes if each.before for name in each.values):
        console.line(f"  updates: {', '.join(f'{name} ({n:,})' for name, n in fields.items())}")
    if count := summary["stock_kept"]:
        console.line(f"  stock differs from the file and is kept: {count:,} ({stock_advice})")
    if summary["dry_run"] and (name := summary.get("delivery")):
        console.line(f"  not checked: whether delivery {name} has already been added")
    if count := summary.get("added_earlier"):
        console.line(f"  already added by an earlier run of this delivery: {count:,}")
    if count := summary["not_in_file"]:
        console.line(f"  only in the store, and left unchanged: {count:,}")


def _action(write: ItemWrite) -> str:
    return "update" if write.before else "create"


def _describe(write: ItemWrite, decimals: int) -> str:
    parts = []
    for name, new in write.values.items():
        values = (getattr(write.before, name), new) if write.before else (new,)
        texts = (
            format_price(each, decimals)
            if name == "price"
            else json.dumps(each, ensure_ascii=False)
            for each in values
        )
        parts.append(f"{name} {' -> '.join(texts)}")
    return ", ".join(parts)


def review(plan: ImportPlan, status: Console, decimals: int, *, asks: bool) -> None:
    """Show the changes that could sell units twice, and the risky price changes. With `asks`, on a
    terminal, ask for confirmation, and raise CommandLineError if the user declines."""
    numbers = ((x.item, x.ordered, x.stock, x.new_stock, x.new_total) for x in plan.returning)
    units = [["-" if cell is None else str(cell) for cell in each] for each in numbers]
    prices = [
        [item, format_price(before.price, decimals), format_price(values["price"], decimals)]
        for item, values, before in plan.repriced
        if before
    ]
    _show_first_rows(status, ("item", "sold or held", "stock now", "new stock", "new total"), units)
    _show_first_rows(status, ("item", "price now", "new price"), prices)
    risks = ["A total above the units that really exist will oversell."] if units else []
    risks += ["Customers will pay the new prices."] if prices else []
    streams = (sys.stdin, sys.stdout, status.stream)
    if risks and asks and all(each and each.isatty() for each in streams):
        require_yes(status, "import", " ".join(risks))


def _show_first_rows(status: Console, head: Sequence[str], rows: Sequence[Sequence[str]]) -> None:
    if rows:
        status.table(head, rows[:MAX_LINES_SHOWN])
    if (more := len(rows) - MAX_LINES_SHOWN) > 0:
        status.line(f"  and {more:,} more; --dry-run --json lists all changes")
