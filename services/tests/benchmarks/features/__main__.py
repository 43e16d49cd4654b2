"""Times the features beyond orders and lookups at two sizes, each against a baseline.

Size 1 is a shop with 2,000 goods, a room of 500 seats and 20,000 orders.
"""

import argparse
import compileall
import shutil
import sys
import tempfile
import time
from collections.abc import Callable, Collection, Iterator
from contextlib import closing
from functools import partial
from pathlib import Path
from threading import Event
from typing import Final

from emporium.core.contracts.roles import ROLES
from emporium.lab.bench.systems_under_test import machine_line
from emporium.local.errors import LocalError
from emporium.local.layout import HOST, port_offsets
from emporium.local.ports import free_base
from tests.benchmarks import order_searches
from tests.benchmarks.features import exports, staff
from tests.benchmarks.features.sale import Sale, fill
from tests.benchmarks.features.session import Result, Row, Session, once
from tests.benchmarks.features.store import Store
from tests.support.repository import ROOT

QUIET_S: Final = 30  # a replica writes a pending snapshot within this time
MIN_SIZE: Final = 0.02
AFTER_RUSH: Final = ("start", "verify", "backup")
READS: Final = (*order_searches.ROWS, *exports.ROWS, *staff.ROWS)
WRITES: Final = (order_searches.IN_A_SALE, staff.CANCEL_ITEM, order_searches.FAILOVER)
BASELINES: Final = dict.fromkeys(AFTER_RUSH, ("after a quiet time", 1.3)) | {
    row.name: (row.baseline, row.target) for row in (*READS, *WRITES)
}
"""Each row's baseline and target, by name."""

type Progress = Callable[[str], None]
type Outcomes = Iterator[tuple[str, Result | LocalError]]


def measure(session: Session, names: Collection[str], progress: Progress) -> Outcomes:
    """Measure these rows on a store that was stopped right after its rush. The reads come first,
    because they leave the store quiet."""
    store = session.store
    steps = {
        "start": store.start,
        "verify": partial(store.run, "verify", "--quick"),
        "backup": lambda: store.run("backup", f"backup-{time.monotonic_ns()}.json"),
    }

    def start() -> dict[str, float]:
        progress("starting the store")
        return {name: once(steps[name]) for name in steps if name == "start" or name in names}

    def each_of(rows: tuple[Row, ...]) -> Outcomes:
        for row in (each for each in rows if each.name in names):
            progress(row.name)
            try:
                yield row.name, row.measure(session)
            except LocalError as error:
                yield row.name, error

    after_rush, quiet_at = start(), time.monotonic() + QUIET_S
    yield from each_of(READS)
    if compared := [name for name in AFTER_RUSH if name in names]:
        progress("waiting for a quiet time")
        Event().wait(quiet_at - time.monotonic())
        store.stop()
        later = start()
        yield from ((name, Result(after_rush[name], later[name])) for name in compared)
        if any(row.name in names for row in WRITES):  # the new leader needs its index again
            order_searches.searcher(session, 1, state="cancelled")()
    yield from each_of(WRITES)


def at_size(size: float, options: argparse.Namespace, progress: Progress) -> Outcomes:
    """Fill a store unless `--keep` has one of this size, and measure the selected rows."""
    with tempfile.TemporaryDirectory(prefix="emporium-features-") as scratch:
        port = free_base(HOST, port_offsets(dict.fromkeys(ROLES, 3)))
        store, sale = Store(options.checkout, Path(scratch, "data"), port), Sale(size)
        # What a stop leaves to replay depends on the checkout that filled the store.
        kept = options.keep and options.keep / f"{options.checkout.name}-{size:g}"
        if kept and kept.exists():
            shutil.copytree(kept, store.data)
        else:
            progress("filling the store")
            fill(store, sale, progress)
            if kept:
                shutil.copytree(store.data, kept)
        with closing(Session(store, sale)) as session:
            yield from measure(session, options.rows or BASELINES, progress)


def line_of(name: str, size: float, outcome: Result | LocalError) -> str:
    """A line of the table."""
    head, (baseline, target) = f"{name:<22}{size:>5g}x", BASELINES[name]
    if isinstance(outcome, LocalError):
        return f"{head}  failed: {outcome}"
    ratio = outcome.seconds / outcome.baseline_s
    verdict = f"{target:g} {'met' if ratio <= target else 'MISSED'}" if target else "-"
    figures = f"{outcome.seconds:>10.4f}{outcome.baseline_s:>12.4f}{ratio:>8.2f}  {verdict:<12}"
    return head + figures + "; ".join(filter(None, (baseline, outcome.note)))


def parse(arguments: list[str]) -> argparse.Namespace:
    """Parse the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    add, directory = parser.add_argument, lambda text: Path(text).resolve()
    add("rows", nargs="*", choices=BASELINES, metavar="ROW", help="%(choices)s (default: all)")
    add("--sizes", type=float, nargs="+", default=[1, 10], metavar="N", help="(default: 1 10)")
    add("--checkout", type=directory, default=ROOT, help="time this checkout (default: this one)")
    add("--keep", type=directory, metavar="DIR", help="save the filled stores here, or reuse them")
    options = parser.parse_args(arguments)
    if not all(size >= MIN_SIZE for size in options.sizes):
        parser.error(f"--sizes must be at least {MIN_SIZE}")
    if not (options.checkout / "services" / "emporium").is_dir():
        parser.error(f"--checkout: {options.checkout} has no services/emporium")
    return options


def main(arguments: list[str]) -> int:
    """Print the table. Returns 1 if a row could not be measured."""
    options, began = parse(arguments), time.monotonic()
    found: dict[str, list[tuple[float, Result | LocalError]]] = {name: [] for name in BASELINES}

    def progress(size: float, text: str) -> None:
        print(f"{time.monotonic() - began:5.0f} s  {size:g}x: {text}", file=sys.stderr)

    # An installed package has bytecode, whatever PYTHONDONTWRITEBYTECODE says here.
    compileall.compile_dir(options.checkout / "services" / "emporium", quiet=1)
    failed = False
    for size in options.sizes:
        try:
            for name, outcome in at_size(size, options, partial(progress, size)):
                found[name].append((size, outcome))
                progress(size, line_of(name, size, outcome))
                failed |= isinstance(outcome, LocalError)
        except LocalError as error:
            progress(size, f"error: {error}")
            failed = True
    print(machine_line())
    print(f"{'row':<22}{'size':>6}{'time, s':>10}{'baseline, s':>12}{'ratio':>8}  target")
    for name, outcomes in found.items():
        for size, outcome in outcomes:
            print(line_of(name, size, outcome))
    return int(failed)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
