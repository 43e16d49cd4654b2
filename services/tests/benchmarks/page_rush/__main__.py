"""`make bench-shop`: compares a ticket rush on the example shop's page with one on the API."""

import argparse
import sys
from dataclasses import replace
from functools import partial
from pathlib import Path

from emporium.admin.inspect.findings import Finding
from emporium.client.http_client import StoreError
from emporium.lab.bench.rush import rush
from emporium.lab.bench.systems_under_test import machine_line
from emporium.lab.cluster.port import DeadlinePassedError, FaultInjectionError
from emporium.local.errors import LocalError
from emporium.local.interrupts import stop_signals_interrupt
from tests.benchmarks.page_rush import sale
from tests.benchmarks.page_rush.servers import NGINX
from tests.benchmarks.page_rush.visitors import Arrivals

MIN_VIEWS_PER_S = 500  # below this rate, nginx closes the idle connections


def compare(example: Path, *, quick: bool, views_per_s: int) -> int:
    """Run the page rush and the API rush, and print the results. Returns 1 if a check fails."""
    size = rush.QUICK if quick else rush.FULL
    size = replace(size, buyers=size.buyers * rush.LOOK_FIRST_FACTOR, look_first=True)
    progress = partial(print, file=sys.stderr)
    arrivals = Arrivals(views_per_s=views_per_s)
    arrivals = replace(arrivals, seconds=arrivals.seconds * size.tickets / rush.FULL.tickets)
    page = sale.run(example, size, arrivals, progress)
    print(f"\n{machine_line()}\n")
    for label, value in page.figures.items():
        print(f"{label:50}{value:10,.0f}")
    _print_checks("the page", [*page.checks, page.promptness])
    api = rush.run(size, progress)
    _print_checks("the store's API", api.checks)
    api_s = api.figures["all_answered_s"]
    if not api_s or not all(each.passed for each in page.checks + api.checks):
        return 1
    print(
        f"\nEveryone had an answer after {page.seconds:.0f} s through the page, and after"
        f" {api_s:.0f} s through the store's API: a ratio of {page.seconds / api_s:.2f}."
    )
    return 0 if page.promptness.passed else 1


def _print_checks(path: str, checks: list[Finding]) -> None:
    print(f"\nThrough {path}:")
    for each in checks:
        print(f"  {'passed' if each.passed else 'FAILED'}  {each.name} ({each.detail})", flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Compare a rush on the page with one on the API.")
    parser.add_argument("example", type=Path, help="directory of the example shop")
    parser.add_argument("--quick", action="store_true", help="run a tenth of each rush")
    parser.add_argument(
        "--views-per-s",
        type=int,
        default=Arrivals().views_per_s,
        metavar="N",
        help="page views per second while forms arrive; 0 is unlimited (default: %(default)s)",
    )
    arguments = parser.parse_args()
    if (views := arguments.views_per_s) and views < MIN_VIEWS_PER_S:
        parser.error(f"--views-per-s must be 0 or at least {MIN_VIEWS_PER_S}, not {views}")
    if not NGINX or sys.platform != "linux":
        sys.exit("this benchmark requires Linux and nginx (Debian: apt-get install nginx-light)")
    try:
        with stop_signals_interrupt():
            sys.exit(compare(arguments.example.resolve(), quick=arguments.quick, views_per_s=views))
    except (LocalError, StoreError, DeadlinePassedError, FaultInjectionError) as error:
        sys.exit(f"{error}\n{getattr(error, 'hint', '')}".strip())
    except KeyboardInterrupt:
        sys.exit(130)
