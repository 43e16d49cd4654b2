"""The question before an import that may put sold units back on sale."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from contextlib import suppress

from emporium.admin._importing.earlier_sales import sales_of
from emporium.admin._importing.import_plan import ItemWrite
from emporium.cli._confirmation import require_yes
from emporium.cli.console import Console
from emporium.client.http_client import Client, StoreError
from emporium.editions.item_files.drafts import MAX_LINES_SHOWN


def confirm(store: Client, writes: Sequence[ItemWrite], status: Console) -> None:
    """Show the writes and ask, if on a terminal. Raises CommandLineError without a `yes`."""
    streams = (sys.stdin, sys.stdout, status.stream)
    if not writes or not all(each and each.isatty() for each in streams):
        return
    shown, sold = writes[:MAX_LINES_SHOWN], {}
    with suppress(StoreError):
        for entry in sales_of(store, [each.item for each in shown]):
            sold[entry["item"]["item"]] = str(entry["sold"])
    rows = [
        (item, sold.get(item, "unknown"), str(before.stock), str(values["stock"]))
        for item, values, before in shown
        if before
    ]
    status.table(("item", "sold", "stock now", "new stock"), rows)
    if more := len(writes) - len(shown):
        status.line(f"  and {more:,} more; --dry-run --json lists all changes")
    require_yes(status, "import", "If the file predates these sales, their units will sell twice.")
