"""`python -m emporium.lab.workload.customer_job`: customers of the store around this pod.

    customer_job client --p 0.5 ...       customers with one probability of a trade
    customer_job sweep --p 0,0.2,0.4 ...  one visit after the other, each with another probability

Both print a report between two marker lines and write it to `--output`. The exit code is 0 when
every request was answered and every order is as the customers remember it. With `--endless` the
customers buy until the process gets SIGTERM; then they check their orders and report.

They use the installed frontends and delete nothing, so they need no rights. Comparisons of cache
modes, kills, and plots need stores of their own: `emporium sweep` in a checkout makes them.
"""

from __future__ import annotations

import argparse
import csv
import json
import os
import signal
import sys
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from emporium.admin.smoke import DEADLINE_S, getter, wait_until_healthy
from emporium.client.http_client import StoreError
from emporium.lab.cluster.fault_injection import REPORT
from emporium.lab.report.customers import (
    LATENCY_HEAD,
    REQUEST_HEAD,
    CustomerReport,
    latency_rows,
    request_row,
)
from emporium.lab.report.results import cell_row, print_marked
from emporium.lab.workload import customers
from emporium.lab.workload.customer_arguments import add_customers, customers_of, probabilities
from emporium.ops.config import settings
from emporium.ops.errors import SettingsError
from emporium.ops.terminal import show_everything

USUAL: Final = {"client": (0.5,), "sweep": (0.0, 0.2, 0.4, 0.6, 0.8)}
"""The probabilities of a trade, by the program's first word."""
MALFORMED: Final = 2


def _arguments(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="emporium.lab.workload.customer_job",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("kind", choices=USUAL)
    parser.add_argument(
        "--p", type=probabilities, metavar="P,P", help="of a trade (0.5; sweep: 0,0.2,0.4,0.6,0.8)"
    )
    add_customers(parser)
    parser.add_argument("--endless", action="store_true", help="buy until SIGTERM")
    parser.add_argument("--output", type=Path, default=Path(REPORT), metavar="DIR")
    found = parser.parse_args(arguments)
    found.p = found.p or USUAL[found.kind]
    if found.endless and len(found.p) > 1:
        parser.error("--endless needs one probability")
    return found


def main(arguments: Sequence[str]) -> int:
    """Exit code 0: all answered and verified; 1: not; 2: the environment is invalid."""
    show_everything()
    chosen = _arguments(arguments)
    if chosen.endless:  # before any thread is started, so that none gets the signal
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    try:
        found = settings.read(os.environ, "client")
    except SettingsError as error:
        print(error.detail, file=sys.stderr)
        return MALFORMED
    urls = [f"http://{address}" for address in found.frontend]
    until = time.monotonic() + DEADLINE_S
    for url in urls:
        if problems := wait_until_healthy(getter(url), max(0.0, until - time.monotonic())):
            print(
                f"emporium.lab.workload.customer_job: the store is unhealthy: {'; '.join(problems)}"
            )
            return 1
    reports: dict[float, CustomerReport] = {}
    try:
        edition = customers.edition_of(urls)
        for p in chosen.p:
            print(f"customers: {chosen.clients}, p = {p:.0%}", flush=True)
            visit = customers_of(chosen, p, edition)
            meanwhile = _wait_for_sigterm if chosen.endless else None
            reports[p] = customers.run(urls, visit, meanwhile=meanwhile)
    except StoreError as error:
        print(f"emporium.lab.workload.customer_job: {error}", file=sys.stderr)
        return 1
    text = document(edition, reports)
    _write(chosen.output, text, reports)
    print_marked(text)
    return 0 if all(report.good for report in reports.values()) else 1


def _wait_for_sigterm() -> None:
    signal.sigwait({signal.SIGTERM})


def document(edition: str, reports: Mapping[float, CustomerReport]) -> str:
    """The report as Markdown: response times by probability, then what the customers found."""
    rows = [
        [f"{p:.0%}", *row]
        for p, report in reports.items()
        for row in latency_rows(report.latencies())
    ]
    head = ["p", *LATENCY_HEAD]
    found = [f"- p = {p:.0%}: {'; '.join(report.lines())}" for p, report in reports.items()]
    verdict = "passed" if all(report.good for report in reports.values()) else "NOT passed"
    return "\n".join(
        [
            f"# Emporium customers: edition {edition}",
            "",
            cell_row(head),
            "|---" * len(head) + "|",
            *map(cell_row, rows),
            "",
            *found,
            "",
            f"**Verdict: {verdict}**",
            "",
        ]
    )


def _write(folder: Path, text: str, reports: Mapping[float, CustomerReport]) -> None:
    """Write the report, its figures, and a line for each request."""
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "customers.md").write_text(text, "utf-8")
    figures = [{"p": p, **report.figures()} for p, report in reports.items()]
    (folder / "customers.json").write_text(json.dumps(figures, indent=1) + "\n", "utf-8")
    with (folder / "customers.csv").open("w", encoding="utf-8", newline="") as file:
        rows = ([str(p), *request_row(r)] for p, one in reports.items() for r in one.requests)
        csv.writer(file).writerows([("p", *REQUEST_HEAD), *rows])


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
