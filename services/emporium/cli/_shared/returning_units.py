"""The question before an import that may put sold units back on sale, or set wrong prices."""

from __future__ import annotations

import sys
from collections.abc import Sequence

from emporium.admin._importing.writes import ImportPlan
from emporium.cli._shared.confirmation import require_yes
from emporium.cli._shared.console import Console
from emporium.contracts._rules.prices import format_price
from emporium.editions.item_files.drafts import MAX_LINES_SHOWN


def review(plan: ImportPlan, status: Console, decimals: int, *, asks: bool) -> None:
    """Show the risky changes. Raises CommandLineError if staff on a terminal decline them."""
    numbers = ((x.item, x.ordered, x.stock, x.new_stock, x.new_total) for x in plan.returning)
    units = [["-" if cell is None else str(cell) for cell in each] for each in numbers]
    prices = [
        [item, format_price(before.price, decimals), format_price(values["price"], decimals)]
        for item, values, before in plan.repriced
        if before
    ]
    _show(status, ("item", "sold or held", "stock now", "new stock", "new total"), units)
    _show(status, ("item", "price now", "new price"), prices)
    risks = ["A total above the units that really exist will oversell."] if units else []
    risks += ["Customers will pay the new prices."] if prices else []
    streams = (sys.stdin, sys.stdout, status.stream)
    if risks and asks and all(each and each.isatty() for each in streams):
        require_yes(status, "import", " ".join(risks))


def _show(status: Console, head: Sequence[str], rows: Sequence[Sequence[str]]) -> None:
    if rows:
        status.table(head, rows[:MAX_LINES_SHOWN])
    if (more := len(rows) - MAX_LINES_SHOWN) > 0:
        status.line(f"  and {more:,} more; --dry-run --json lists all changes")
