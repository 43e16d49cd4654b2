"""`python -m emporium.cli.designs`: runs the steps of the chosen designs, one after the other.

The exit code is 0 if every step passed, 130 after an interrupt, and otherwise 1.
"""

import argparse
import sys
import time
import traceback
from collections.abc import Sequence
from pathlib import Path

from emporium.admin.inspect.findings import Finding
from emporium.cli.designs.plan import DESIGNS, Design
from emporium.cli.designs.report import HTML, MARKDOWN, DesignsReport
from emporium.cli.designs.sites import Site, SiteError, ThisMachine
from emporium.cli.designs.steps import Outcome, Step, clear
from emporium.cli.shared.console import Console
from emporium.editions.design_names import PRESETS, number_of
from emporium.lab.report import writer
from emporium.lab.report.matplotlib import require_matplotlib
from emporium.lab.scenarios.runner import TRACE_FRAMES
from emporium.local.errors import LocalError
from emporium.local.interrupts import shielded, stop_signals_interrupt


def run(designs: Sequence[Design], output: Path, console: Console, site: Site) -> int:
    """Run the designs' steps. The report is written before the first step and after each step, so
    it never shows an earlier run. Returns the exit code. Raises OSError."""
    report = DesignsReport(designs, site)
    interrupted = False
    try:
        with stop_signals_interrupt():
            with shielded():
                _keep_earlier(output / HTML, console)
                report.write(output)
            for design in designs:
                clear(design.name, output)
            _run_steps(report, output, console, site)
    except KeyboardInterrupt:
        interrupted = True
    console.title("Interrupted" if interrupted else "Summary")
    writer.show(console, *report.overview())
    console.line(f"Report: {output / HTML} and {output / MARKDOWN}")
    return 130 if interrupted else int(not report.passed)


def _keep_earlier(page: Path, console: Console) -> None:
    """Rename an earlier run's report, because this run may not finish."""
    if page.exists():
        written = time.strftime("%Y%m%d-%H%M%S", time.gmtime(page.stat().st_mtime))
        console.line(f"Earlier report: {page.replace(page.with_stem(f'{page.stem}-{written}'))}")


def _run_steps(report: DesignsReport, output: Path, console: Console, site: Site) -> None:
    for number, (design, step) in enumerate(report.steps, 1):
        position = f"Step {number} of {len(report.steps)}"
        console.title(f"{position}: {design.name}, {step.title.lower()}")
        began = time.monotonic()
        stops = False
        try:
            outcome = _attempt(step, design, output, console, site)
        except SiteError as error:
            stops = True
            outcome = Outcome([Finding("the step could run", passed=False, detail=str(error))])
        with shielded():
            report.add(design, step, outcome)
            report.write(output)
        for check in outcome.checks:
            if not check.passed:
                console.line(f"FAILED: {check.name}: {check.detail}", "red")
        word, style = ("passed", "green") if outcome.passed else ("FAILED", "red")
        console.line(f"{position} {word} after {time.monotonic() - began:.0f} s", style)
        if stops:
            return


def _attempt(step: Step, design: Design, output: Path, console: Console, site: Site) -> Outcome:
    try:
        return step.run(design.name, output, console, site)
    except SiteError:
        raise
    except Exception:  # noqa: BLE001 (the other steps run after any other error)
        trace = traceback.format_exc(limit=-TRACE_FRAMES).strip()
        return Outcome([Finding("the step ran to its end", passed=False, detail=trace)])


def build_parser() -> argparse.ArgumentParser:
    """The options that do not depend on the site."""
    parser = argparse.ArgumentParser(
        prog="make designs",
        description="Repeat the designs' tests and experiments.",
        allow_abbrev=False,
    )
    parser.add_argument("--like", nargs="+", choices=PRESETS, help="designs to run (default: all)")
    parser.add_argument(
        "--output",
        type=Path,
        default="output/designs",
        metavar="DIR",
        help="directory for the report (default: %(default)s)",
    )
    return parser


def run_chosen(arguments: argparse.Namespace, site: Site) -> int:
    """Run the designs that the options choose. Returns the exit code."""
    by_number = {number_of(design.name): design for design in DESIGNS}
    numbers = dict.fromkeys(map(number_of, arguments.like or by_number))
    try:
        require_matplotlib()
        return run([by_number[number] for number in numbers], arguments.output, Console(), site)
    except (LocalError, OSError) as error:
        Console(sys.stderr).line(f"make designs: {error}", "red")
        return 1


def main(argv: Sequence[str] | None = None) -> int:
    """Parse the command line, and run the designs on this machine. Returns the exit code."""
    return run_chosen(build_parser().parse_args(argv), ThisMachine())


if __name__ == "__main__":
    sys.exit(main())
