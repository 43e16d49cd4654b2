"""Runs the scenarios' load until SIGTERM, and then all of their checks.

`customers.checked_load` runs this source in a pod, so it may import only what the client image has.
"""

import os
import signal
import sys
import time
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import cast

from emporium.admin.public_ports import PublicPorts
from emporium.client._transports.tls import trusting
from emporium.client.orders import BUY, SELL
from emporium.core.ops.config import settings
from emporium.lab.checkers.history import REFUSED, Operation
from emporium.lab.cluster.fault_injection import REPORT
from emporium.lab.cluster.port import Cluster, HttpCluster, Member
from emporium.lab.report.results import ScenarioResult
from emporium.lab.scenarios import runner
from emporium.lab.scenarios.context import Options, ScenarioContext
from emporium.lab.scenarios.items import SCARCE_ITEM
from emporium.lab.scenarios.store_audit import StoreAudit
from emporium.lab.workload.recording import LoadSettings

# Slow enough to leave CPU time for the rollouts.
LOAD = LoadSettings(buy_pause_s=0.3, read_pause_s=0.3)
SLOWEST = 12
HELD_ITEM = "seat"
"""An item that a test may hold meanwhile, outside the history of the load."""


class DnsCluster(HttpCluster):
    """A view of the store by its DNS names, which needs no Kubernetes permissions."""

    def __init__(self) -> None:
        """Read the pod's settings."""
        self._settings = settings.read(os.environ, "client")
        self.ports = PublicPorts.of(self._settings)

    def members(self) -> list[Member]:
        """Every configured process. All of them must respond for the checks to pass."""
        return [
            Member(
                f"{role}-{n}",
                role,
                n,
                self.ports.url(address).partition("//")[2],
                str(self._settings.health(role)[n]),
                pid=1,
            )
            for role in ("frontend", "cache", "catalog", "order")
            for n, address in enumerate(getattr(self._settings, role))
        ]

    def frontends(self) -> list[str]:
        """The base URLs, with HTTPS if the pod has a CA file."""
        return [self.ports.url(address) for address in self._settings.frontend]

    def operator_token(self) -> str:
        """The mounted token."""
        return self._settings.operator_token

    def cache_mode(self) -> str:
        """The installed cache mode."""
        return str(self._settings.cache_mode)


def _until_sigterm(context: ScenarioContext) -> None:
    context.all_answered = True
    context.items_with_holds.add(HELD_ITEM)
    print(f"customers: {LOAD.buyers} buyers, {LOAD.readers} readers", flush=True)
    signal.sigwait({signal.SIGTERM})


def _print_slowest(operations: Sequence[Operation]) -> None:
    """With their start times, which locate a stall in the pods' logs."""
    now, offset = time.monotonic_ns(), time.time() - time.monotonic()
    slowest = sorted(operations, key=lambda each: each.invoked - (each.returned or now))[:SLOWEST]
    for each in sorted(slowest, key=lambda each: each.invoked):
        start = datetime.fromtimestamp(offset + each.invoked / 1e9, UTC)
        seconds = ((each.returned or now) - each.invoked) / 1e9
        print(f"slow  {start:%T} UTC  {seconds:.2f} s  {each.process} {each.kind} {each.outcome}")


def main(max_downtime_s: float) -> int:
    """Print every finding. Returns 0 if all of them passed."""
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})  # threads inherit the mask
    result = ScenarioResult(0, "load", "")
    options = Options(longest_gap_s=max_downtime_s, load=LOAD)
    cluster = DnsCluster()
    with trusting(cluster.ports.ca_file):
        context = ScenarioContext(cast("Cluster", cluster), options, result, Path(REPORT), print)
        runner.play(
            context, runner.Scenario(0, "load", _until_sigterm, under_load=True), StoreAudit()
        )
    reasons = {
        each.reason
        for each in context.recorder.operations()
        if each.outcome == REFUSED and each.kind in (BUY, SELL) and each.item != SCARCE_ITEM
    }
    context.check("no purchase of a stocked item is rejected", not reasons, ", ".join(reasons))
    ran = any("linearizable" in each.name for each in result.checks)
    context.evidence("the history was checked", ran)
    findings = result.checks + result.evidence
    for each in findings:
        print("ok" if each.passed else "FAILED", each.name, each.detail, sep="  ")
    print("checked", result.figures.get("checked", "nothing"))
    _print_slowest(context.recorder.operations())
    print(result.error, end="")
    return 0 if all(each.passed for each in findings) and not result.error else 1


if __name__ == "__main__":
    sys.exit(main(float(sys.argv[1])))
