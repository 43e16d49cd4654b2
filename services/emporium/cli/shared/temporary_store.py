"""The options, temporary store and verdict of `scenarios`, `kill-loop` and `demo`.

Each command starts its own store in a temporary directory on free ports, so that it disturbs no
running store, and leaves no process behind. The exit code is the verdict.
"""

import argparse
from collections.abc import Callable
from contextlib import AbstractContextManager
from pathlib import Path

from emporium.admin.local_store.design_layout import DesignLayout
from emporium.cli.shared.console import Console
from emporium.editions import DEFAULT, OURS, find_edition
from emporium.editions.files import items_as_lines
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.report.results import PASSED, Report
from emporium.lab.scenarios.items import scenario_items
from emporium.local.folder import StoreFolder
from emporium.local.layout import CACHE_MODES, DEFAULT_COUNTS
from emporium.local.modes import add_mode, settings_of

Prepare = Callable[[StoreFolder], None]


def add_store(parser: argparse.ArgumentParser) -> None:
    """Add the options that `fresh_store` uses."""
    parser.add_argument(
        "--edition", choices=OURS, default=DEFAULT, help="store edition (default: bookstore)"
    )
    parser.add_argument(
        "--cache",
        choices=CACHE_MODES,
        help="cache mode (default: the edition's mode, otherwise server)",
    )
    add_mode(parser, "primary-backup")


def add_output(parser: argparse.ArgumentParser) -> None:
    """Add `--output DIR`."""
    parser.add_argument(
        "--output",
        metavar="DIR",
        default="output",
        help="directory for reports, histories and logs (default: output)",
    )


def fresh_store(
    arguments: argparse.Namespace, output: Path, prepare: Prepare = lambda _: None
) -> AbstractContextManager[LocalCluster]:
    """Return a context manager that runs a new temporary store. `prepare` fills its data directory
    before it starts."""
    edition = find_edition(arguments.edition)
    defaults = edition.defaults
    size = (("CACHE_ITEMS", str(defaults.cache_items)),) if defaults.cache_items else ()
    return LocalCluster.fresh(
        DEFAULT_COUNTS,
        items=scenario_items(items_as_lines(edition.items)),
        edition=edition.name,
        cache_mode=arguments.cache or defaults.cache_mode or "server",
        settings=(*settings_of(arguments.mode), *size),
        keep_logs=output,
        prepare=prepare,
    )


def design_store(
    arguments: argparse.Namespace, output: Path
) -> AbstractContextManager[LocalCluster]:
    """Like `fresh_store`, for the design `arguments.like` as `up` starts it, but on free ports."""
    layout = DesignLayout.of(arguments.like)
    return LocalCluster.fresh(
        layout.counts,
        items=items_as_lines(layout.edition.items),
        edition=layout.edition.name,
        cache_mode=arguments.cache or layout.cache_mode,
        settings=(*settings_of(layout.modes | arguments.mode), *layout.settings),
        keep_logs=output,
    )


def conclude(report: Report, path: Path, console: Console) -> int:
    """Print a table of the results. Returns the verdict as an exit code."""
    console.line()
    rows = []
    for result in report.results:
        gap = result.figures.get("longest_gap_s")
        without = f"{gap:.2f} s" if isinstance(gap, float) else ""
        rows.append([str(result.number), result.name, result.verdict, without])
    console.table(("", "scenario", "verdict", "write downtime"), rows)
    console.line()
    good = sum(result.verdict == PASSED for result in report.results)
    word, style = ("PASSED", "green") if report.passed else ("NOT PASSED", "red")
    console.line(f"{word}: {good} of {len(report.results)}. Report: {path}", style)
    return 0 if report.passed else 1
