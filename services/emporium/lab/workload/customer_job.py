"""Run simulated customers against the store that this pod belongs to.

    customer_job client --p 0.5           one run
    customer_job sweep --p 0,0.2,0.4      one run for each trade probability

The report is printed between two marker lines and written to --output. The
exit code is 0 if every request got a definite response and every order was
verified.

The job only uses the installed frontends, so it needs no Kubernetes
permissions. To compare cache modes, kill replicas or draw plots, run
`emporium sweep`, which starts its own stores.
"""

import argparse
import os
import signal
import sys
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from emporium.admin.public_ports import PublicPorts
from emporium.admin.smoke import DEADLINE_S, getter, wait_until_healthy
from emporium.client._transports.tls import trusting
from emporium.client.http_client import StoreError
from emporium.core.ops.config import settings
from emporium.core.ops.errors import SettingsError
from emporium.core.ops.terminal import show_everything
from emporium.lab.cluster.fault_injection import REPORT
from emporium.lab.report import writer
from emporium.lab.report.customers import REQUEST_HEAD, CustomerReport, document, request_row
from emporium.lab.report.results import print_marked
from emporium.lab.workload import customers
from emporium.lab.workload.customer_arguments import add_customers, customers_of, probabilities

USUAL: Final = {"client": (0.5,), "sweep": (0.0, 0.2, 0.4, 0.6, 0.8)}
"""The default trade probabilities for each `kind` argument."""
MALFORMED: Final = 2


def _arguments(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="emporium.lab.workload.customer_job",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument(
        "kind", choices=USUAL, help="run once (client) or once per probability (sweep)"
    )
    parser.add_argument(
        "--p",
        type=probabilities,
        metavar="P,P",
        help="probabilities that a trade follows a lookup"
        " (default: 0.5 for client, 0,0.2,0.4,0.6,0.8 for sweep)",
    )
    add_customers(parser)
    parser.add_argument(
        "--endless",
        action="store_true",
        help="run until SIGTERM, then verify the orders and report",
    )
    parser.add_argument(
        "--output",
        type=Path,
        default=Path(REPORT),
        metavar="DIR",
        help="directory for the report files (default: %(default)s)",
    )
    found = parser.parse_args(arguments)
    found.p = found.p or USUAL[found.kind]
    if found.endless and len(found.p) > 1:
        parser.error(f"--endless requires exactly one value for --p, got {len(found.p)}")
    return found


def main(arguments: Sequence[str]) -> int:
    """Run the job. Returns 0 if every request got a definite response and every order was verified,
    2 if the environment is invalid, and otherwise 1."""
    show_everything()
    chosen = _arguments(arguments)
    # Block SIGTERM before any thread starts. Threads inherit the mask, so only `_wait_for_sigterm`
    # receives the signal.
    if chosen.endless:
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    try:
        found = settings.read(os.environ, "client")
        ports = PublicPorts.of(found)
    except SettingsError as error:
        print(error.detail, file=sys.stderr)
        return MALFORMED
    with trusting(ports.ca_file):
        return _run(chosen, [ports.url(address) for address in found.frontend])


def _run(chosen: argparse.Namespace, urls: Sequence[str]) -> int:
    until = time.monotonic() + DEADLINE_S
    for url in urls:
        if problems := wait_until_healthy(getter(url), max(0.0, until - time.monotonic())):
            print(f"customer_job: the store is unhealthy: {'; '.join(problems)}")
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
        print(f"customer_job: {error}", file=sys.stderr)
        return 1
    text = document(edition, reports)
    _write(chosen.output, text, reports)
    print_marked(text)
    return 0 if all(report.good for report in reports.values()) else 1


def _wait_for_sigterm() -> None:
    signal.sigwait({signal.SIGTERM})


def _write(folder: Path, text: str, reports: Mapping[float, CustomerReport]) -> None:
    """Write the report as Markdown, its statistics as JSON, and the individual requests as CSV."""
    figures = [{"p": p, **report.figures()} for p, report in reports.items()]
    rows = ([str(p), *request_row(r)] for p, one in reports.items() for r in one.requests)
    writer.write_text(folder / "customers.md", text)
    writer.write_json(folder / "customers.json", figures)
    writer.write_csv(folder / "customers.csv", ("p", *REQUEST_HEAD), rows)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
