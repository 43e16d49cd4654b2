"""`emporium evaluate`: the seeds' questions, answered by tables, plots and a document.

The tables on the console are in milliseconds of this machine. Those in the document are multiples
of a bare endpoint's response time, which carry over to other machines.
"""

from __future__ import annotations

import argparse
import json
import shutil
from dataclasses import asdict
from pathlib import Path
from typing import Any

from emporium.cli.console import Console
from emporium.cli.options import Commands
from emporium.lab.bench import cost_by_tier, systems_under_test
from emporium.lab.bench.cost_by_tier import LOOK_UP, MODES, OPERATIONS, Evaluation
from emporium.lab.report import evaluation as evaluation_report
from emporium.lab.report import evaluation_plots
from emporium.local.errors import LocalError
from emporium.local.interrupts import stop_signals_interrupt
from emporium.ops.config.arguments import whole_number, whole_numbers

MOST_CLIENTS = 64
DOCUMENT = "output/evaluation.md"
IMAGES = "images"


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "evaluate",
        help="response times of search, lookup and buy, tier by tier",
        description="Search, lookup and buy per tier, with and without a cache.",
    )
    parser.add_argument(
        "--clients",
        type=whole_numbers(1, MOST_CLIENTS),
        default=(1, 3, 5, 9),
        metavar="N,N",
        help="numbers of clients at a time (1,3,5,9)",
    )
    parser.add_argument(
        "--requests", type=whole_number(4, 1_000_000), default=1000, metavar="N", help="each (1000)"
    )
    parser.add_argument(
        "--output",
        default=DOCUMENT,
        metavar="FILE",
        help=f"the document ({DOCUMENT}); the plots go into {IMAGES}/ beside it",
    )
    parser.add_argument("--json", default="", metavar="FILE", help="write all figures there too")
    parser.add_argument(
        "--bench", default="", metavar="FILE", help="add the figures of `bench --json FILE`"
    )
    parser.add_argument(
        "--sweep",
        dest="experiments",
        type=Path,
        metavar="DIR",
        help="add the texts and plots of `sweep --output DIR`",
    )
    parser.add_argument("--no-plots", action="store_true", help="needs no matplotlib")
    parser.set_defaults(run=run_evaluate)


def run_evaluate(arguments: argparse.Namespace, console: Console) -> int:
    """Measure, print the tables, write the document and its plots. Raises LocalError."""
    bench = _read(arguments.bench) if arguments.bench else None
    sections = _sections(arguments.experiments) if arguments.experiments else []
    console.line(f"This machine: {systems_under_test.machine_line()}")
    with stop_signals_interrupt():
        found = cost_by_tier.evaluate(arguments.clients, arguments.requests, console.line)
    show(console, found)
    if arguments.json:
        _write(Path(arguments.json), json.dumps(asdict(found), indent=1) + "\n")
    path = Path(arguments.output)
    if not arguments.no_plots:
        evaluation_plots.draw(found, path.parent / IMAGES)
    _write(path, evaluation_report.document(found, IMAGES, bench, sections))
    if sections:
        for plot in (arguments.experiments / IMAGES).glob("*.svg"):
            shutil.copy(plot, path.parent / IMAGES)
    console.line(f"Written: {path}")
    return 0


def _read(path: str) -> dict[str, Any]:
    try:
        content: dict[str, Any] = json.loads(Path(path).read_text("utf-8"))
    except (OSError, ValueError) as error:
        raise LocalError(f"{path}: not readable: {error}") from None
    return content


def _sections(folder: Path) -> list[str]:
    texts = [path.read_text("utf-8") for path in sorted(folder.glob("*.md"))]
    if not texts:
        raise LocalError(f"{folder} has no text of `emporium sweep`")
    return texts


def _write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, "utf-8")


def show(console: Console, found: Evaluation) -> None:
    """Print all tables, in milliseconds."""
    head = ("ms, mean", *(f"{count} at a time" for count in found.clients))
    for operation in OPERATIONS:
        for mode in MODES:
            console.title(f"{operation}, cache mode {mode}")
            cells = [found.cell(operation, mode, count) for count in found.clients]
            rows = [
                [tier, *("-" if value is None else f"{value:.3f}" for value in values)]
                for tier, values in evaluation_report.tier_rows(operation, cells)
            ]
            if any(cell.failed for cell in cells):
                rows.append(["failed requests", *(str(cell.failed) for cell in cells)])
            console.table(head, rows)
        if operation == LOOK_UP:
            console.title("bare endpoint")
            values = [f"{found.bare_ms[count]:.3f}" for count in found.clients]
            console.table(head, [["client", *values]])
    console.title("the lifetime of a copy, one client")
    rows = [
        [
            lifetime.mode,
            *(f"{each:.3f}" for each in (lifetime.before_ms, lifetime.buy_ms, lifetime.after_ms)),
            f"{lifetime.before_copies:.0%}",
            f"{lifetime.after_copies:.0%}",
        ]
        for lifetime in found.lifetimes
    ]
    columns = ("ms, median", "lookup before", "buy", "lookup after", "copies before", "after")
    console.table(columns, rows)
    console.line()
