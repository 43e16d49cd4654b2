"""`make bench-shop`: compares a ticket rush on the example shop's page with one on the API."""

from __future__ import annotations

import argparse
import sys
from dataclasses import replace
from functools import partial
from pathlib import Path

from emporium.client.http_client import StoreError
from emporium.lab.bench import _rush
from emporium.lab.bench._page_rush import sale
from emporium.lab.bench._page_rush.servers import NGINX
from emporium.lab.bench.systems_under_test import machine_line
from emporium.lab.cluster.port import DeadlinePassedError, FaultInjectionError
from emporium.local.errors import LocalError
from emporium.local.interrupts import stop_signals_interrupt


def compare(example: Path, *, quick: bool) -> int:
    """Run the page rush and the API rush, and print the results. Returns 1 if a check fails."""
    size = _rush.QUICK if quick else _rush.FULL
    size = replace(size, buyers=size.buyers * _rush.LOOK_FIRST_FACTOR, look_first=True)
    progress = partial(print, file=sys.stderr)
    page, api = sale.run(example, size, progress), _rush.run(size, progress)
    print(f"\n{machine_line()}\n")
    for label, value in page.figures.items():
        print(f"{label:50}{value:10,.0f}")
    for path, checks in (("the page", page.checks), ("the store's API", api.checks)):
        print(f"\nThrough {path}:")
        for each in checks:
            print(f"  {'passed' if each.passed else 'FAILED'}  {each.name} ({each.detail})")
    api_s = api.figures["all_answered_s"]
    if not api_s or not all(each.passed for each in page.checks + api.checks):
        return 1
    print(
        f"\nEveryone had an answer after {page.seconds:.0f} s through the page, and after"
        f" {api_s:.0f} s through the store's API: a ratio of {page.seconds / api_s:.2f}."
    )
    return 0


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Compare a rush on the page with one on the API.")
    parser.add_argument("example", type=Path, help="directory of the example shop")
    parser.add_argument("--quick", action="store_true", help="run a tenth of each rush")
    arguments = parser.parse_args()
    if not NGINX or sys.platform != "linux":
        sys.exit("this benchmark requires Linux and nginx (Debian: apt-get install nginx-light)")
    try:
        with stop_signals_interrupt():
            sys.exit(compare(arguments.example.resolve(), quick=arguments.quick))
    except (LocalError, StoreError, DeadlinePassedError, FaultInjectionError) as error:
        sys.exit(f"{error}\n{getattr(error, 'hint', '')}".strip())
    except KeyboardInterrupt:
        sys.exit(130)
