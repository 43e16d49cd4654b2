"""`import`: add and update the items of a running store from a file."""

import argparse
import json
import sys
from collections import Counter
from collections.abc import Sequence
from functools import cache
from typing import Any

from msgspec import to_builtins

from emporium.admin.importing.delivery import Delivery
from emporium.admin.importing.item_import import ItemImport
from emporium.admin.importing.store_items import StoreItems, as_file_items, judged
from emporium.admin.importing.writes import ImportPlan, ItemWrite
from emporium.cli.selection.advice import complete
from emporium.cli.selection.options import add_routes
from emporium.cli.selection.store_client import nonempty_text, operator_of
from emporium.cli.shared import item_changes
from emporium.cli.shared.amounts import decimals_of
from emporium.cli.shared.console import Console
from emporium.cli.shared.item_files import add_item_options, read_item_file
from emporium.cli.shared.options import Commands, add_json
from emporium.client.http_client import Client, RejectedError, StoreError
from emporium.core.contracts.preview.records import Preview
from emporium.core.contracts.rules.supply_rules import DEDUCT
from emporium.editions.item_files.drafts import ItemFile
from emporium.local.errors import CommandLineError, LocalError

RETRY_S = 60.0
# The warnings of `--json` list these effects, even if they are harmless.
_LISTED_EFFECTS = ("sale_opens", "sale_closes", "retitled")
_STOCK_OPTIONS = "see --set-stock for a count, or --add-stock for a delivery"


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "import",
        description="Add and update the items of a running store. The whole file is validated"
        " and previewed first, and only differences are written, so it is safe to repeat.",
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
        help="confirm the changes (default: ask; a script fails only if they are harmful)",
    )
    parser.add_argument(
        "--deduct",
        action="store_true",
        help="deduct earlier sales from all goods that the file's items use, even from gifts",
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
    with operator_of(arguments, RETRY_S) as store:
        status.progress("Reading the file")
        topic = arguments.topic or cluster.get("edition", "shop")
        file = read_item_file(
            arguments,
            topic,
            is_import=True,
            decimals=decimals,
            currency=cluster.get("currency", ""),
            stored_items=cache(lambda: as_file_items(StoreItems(store).all())),
        )
        status.progress(f"Comparing {len(file.items):,} items with the store")
        job = _job(arguments, store, file, status)
        plan = _plan(job)
        texts = {each.text for each in plan.preview.effects}
        file.warnings.update({text: x for text, x in plan.warnings.items() if text not in texts})
        status.line(complete("\n".join(file.summary())))
        needs_consent = item_changes.at_terminal() or item_changes.is_harmful(plan.preview)
        asks = needs_consent and bool(plan.writes) and not (arguments.dry_run or arguments.yes)
        item_changes.show(plan.preview, arguments, console, decimals, asks=asks)
        if asks:
            item_changes.confirm(plan.preview, lambda: _preview_again(plan, store))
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
        summary |= {"delivery": job.name, "added_earlier": len(job.repeated)}
    if arguments.json:
        changes = [{"action": _action(each), "item": each.item, **each.values} for each in writes]
        report = {"warnings": _warnings(file, plan), "changes": changes}
        console.line(json.dumps(summary | report | {"preview": to_builtins(plan.preview)}))
    else:
        _print_summary(console, summary, writes)
    return 0


def _check_delivery_options(arguments: argparse.Namespace) -> None:
    if not arguments.add_stock:
        if arguments.delivery:
            raise CommandLineError("--delivery needs --add-stock")
    elif arguments.deduct or {*dict(arguments.column)} - {"id", "title", "stock"}:
        raise CommandLineError(
            "--add-stock changes only the stock", "omit --deduct, and --column for other fields"
        )
    elif arguments.skip_invalid and not arguments.delivery:
        raise CommandLineError(
            "--add-stock with --skip-invalid needs --delivery NAME",
            "use the same name for the corrected file, so that only the skipped rows are added",
        )


def _job(
    arguments: argparse.Namespace, store: Client, file: ItemFile, status: Console
) -> ItemImport | Delivery:
    skips = arguments.skip_invalid
    if arguments.add_stock:
        job: ItemImport | Delivery = Delivery(
            store, file, arguments.delivery or "", skip_invalid=skips
        )
    else:
        job = ItemImport(
            store, file, set_stock=arguments.set_stock, deduct=arguments.deduct, skip_invalid=skips
        )
    job.on_compared = lambda done, total: status.progress(f"Compared {done:,} of {total:,} items")
    return job


def _plan(job: ItemImport | Delivery) -> ImportPlan:
    try:
        return job.plan()
    except LocalError as error:
        # The message may recommend a command for each rejected row. Add the store options, such as
        # `--url`, to those commands.
        error.args = (complete(str(error)),)
        raise


def _preview_again(plan: ImportPlan, store: Client) -> Preview:
    items = StoreItems(store)
    stored, changes = items.all(), []
    for change, write in zip(plan.changes, plan.writes, strict=True):
        # A stock is sent as a difference, so the sales since the plan lower the result.
        units = "stock" in change and write.request().get("restock")
        changes.append(change | {"stock": stored[write.item].stock + units} if units else change)
    return judged(stored, changes, items.versions, items.supply)


def _warnings(file: ItemFile, plan: ImportPlan) -> list[dict[str, Any]]:
    warnings, existing = file.warnings | plan.warnings, {x.item for x in plan.writes if x.before}
    for each in plan.preview.effects:
        if each.kind in _LISTED_EFFECTS and (names := existing.intersection(each.items)):
            warnings[each.text] = plan.lines_of(names)
    return [{"text": text, "lines": lines} for text, lines in warnings.items()]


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


def _print_summary(console: Console, summary: dict[str, Any], writes: Sequence[ItemWrite]) -> None:
    if summary["dry_run"]:
        template = "Dry run: {created:,} to create, {updated:,} to update, {unchanged:,} unchanged"
    else:
        template = "{created:,} created, {updated:,} updated, {unchanged:,} unchanged"
    console.line(template.format_map(summary), "bold")
    if fields := Counter(name for each in writes if each.before for name in each.values):
        console.line(f"  updates: {', '.join(f'{name} ({n:,})' for name, n in fields.items())}")
    if count := summary["stock_kept"]:
        console.line(f"  stock differs from the file and is kept: {count:,} ({_STOCK_OPTIONS})")
    if count := summary.get("added_earlier"):
        console.line(f"  already added by an earlier run of this delivery: {count:,}")
    if count := summary["not_in_file"]:
        console.line(f"  only in the store, and left unchanged: {count:,}")


def _action(write: ItemWrite) -> str:
    return "update" if write.before else "create"
