"""`evaluate`: measure latency by tier and cache mode, as the bookstore designs do."""

import argparse
import json
from pathlib import Path
from typing import Any

from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands
from emporium.core.ops.config.arguments import whole_number, whole_numbers
from emporium.lab.bench import systems_under_test
from emporium.lab.bench.course import cost_by_tier
from emporium.lab.bench.course.cost_by_tier import Evaluation
from emporium.lab.cluster.port import DeadlinePassedError
from emporium.lab.report import evaluation as evaluation_report
from emporium.lab.report import evaluation_plots, writer
from emporium.lab.report.matplotlib import require_matplotlib
from emporium.local.errors import LocalError
from emporium.local.interrupts import stop_signals_interrupt

MOST_CLIENTS = 64
DOCUMENT = "output/evaluation.md"
IMAGES = "images"


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "evaluate",
        description="Start a temporary store for each cache mode, measure the latency of search,"
        " lookup and buy in each tier, and write a Markdown report with plots.",
    )
    parser.add_argument(
        "--clients",
        type=whole_numbers(1, MOST_CLIENTS),
        default=(1, 3, 5, 9),
        metavar="N,N",
        help="numbers of concurrent clients to measure (default: 1,3,5,9)",
    )
    parser.add_argument(
        "--requests",
        type=whole_number(4, 1_000_000),
        default=1000,
        metavar="N",
        help="number of requests per measurement (default: %(default)s)",
    )
    parser.add_argument(
        "--output",
        default=DOCUMENT,
        metavar="FILE",
        help=f"report file; plots go to {IMAGES}/ in the same directory (default: %(default)s)",
    )
    parser.add_argument(
        "--json",
        default="",
        metavar="FILE",
        help="also write the results to FILE as JSON (default: none)",
    )
    parser.add_argument(
        "--bench",
        default="",
        metavar="FILE",
        help="include the results of `emporium bench --json FILE` (default: none)",
    )
    parser.add_argument(
        "--sweep",
        dest="experiments",
        type=Path,
        metavar="DIR",
        help="include the reports and plots of `emporium sweep --output DIR` (default: none)",
    )
    parser.add_argument(
        "--no-plots", action="store_true", help="skip the plots, which require matplotlib"
    )
    parser.set_defaults(run=run_evaluate)


def run_evaluate(arguments: argparse.Namespace, console: Console) -> int:
    """Measure and print the latencies, and write a report with plots. Raises LocalError."""
    bench = _read(arguments.bench) if arguments.bench else None
    sections = _sections(arguments.experiments) if arguments.experiments else []
    if not arguments.no_plots:
        require_matplotlib()
    console.line(f"Machine: {systems_under_test.machine_line()}")
    try:
        with stop_signals_interrupt():
            found = cost_by_tier.evaluate(arguments.clients, arguments.requests, console.line)
    except DeadlinePassedError as error:
        raise LocalError(str(error)) from None
    show(console, found)
    if arguments.json:
        writer.write_json(Path(arguments.json), found.figures())
    path = Path(arguments.output)
    if not arguments.no_plots:
        evaluation_plots.draw(found, path.parent / IMAGES)
    text = evaluation_report.document(found, IMAGES, bench, sections, plots=not arguments.no_plots)
    writer.write_text(path, text)
    if sections:
        for plot in (arguments.experiments / IMAGES).glob("*.svg"):
            writer.write_text(path.parent / IMAGES / plot.name, plot.read_text("utf-8"))
    console.line(f"Wrote {path}")
    return 0


def _read(path: str) -> dict[str, Any]:
    try:
        content: dict[str, Any] = json.loads(Path(path).read_text("utf-8"))
    except (OSError, ValueError) as error:
        raise LocalError(f"cannot read benchmark results from {path}: {error}") from None
    return content


def _sections(folder: Path) -> list[str]:
    texts = [path.read_text("utf-8") for path in sorted(folder.glob("*.md"))]
    if not texts:
        raise LocalError(f"{folder} contains no report (*.md) from `emporium sweep`")
    return texts


def show(console: Console, found: Evaluation) -> None:
    """Print all tables, in milliseconds."""
    writer.show(console, *evaluation_report.in_milliseconds(found))
    console.line()
