"""`python -m emporium.lab.scenarios.job`: runs scenarios from a pod in the store's namespace.

It waits until the store is healthy, runs the scenarios, which delete pods, and checks the state of
the store and the history of its clients. It prints each step as a line and at the end the report
between two marker lines; the files go to the report directory. The exit code is the verdict. Faults
that a pod may not inject are delegated to a fault agent, a program outside the cluster, if there is
one (`--fault-agent`; see `lab/cluster/fault_injection.py`). Without names, it runs the scenarios
that fit the store and lists the others. A named scenario that cannot run gets the verdict "not
shown", which fails the job.
"""

import argparse
import dataclasses
import os
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from emporium.admin.smoke import DEADLINE_S, getter, wait_until_healthy
from emporium.client._transports.tls import trusting
from emporium.client.http_client import StoreError
from emporium.core.ops.config import settings
from emporium.core.ops.config.arguments import whole_number
from emporium.core.ops.errors import SettingsError
from emporium.core.ops.terminal import show_everything
from emporium.lab.cluster import fault_injection
from emporium.lab.cluster.kubernetes import InPodApi, KubernetesCluster
from emporium.lab.cluster.port import FaultInjectionError
from emporium.lab.report.results import print_marked
from emporium.lab.scenarios import runner
from emporium.lab.scenarios.context import Options
from emporium.local.interrupts import stop_signals_interrupt

NAMESPACE: Final = "STORE_NAMESPACE"
STORE: Final = "STORE_NAME"
KNOWN: Final = (*runner.SCENARIOS, runner.FLASH_SALE, *runner.KUBERNETES, *runner.DESIGN_TESTS)
MOST_REPEATS, MOST_PURCHASES, MOST_GAP_S = 1000, 1_000_000, 600
MALFORMED: Final = 2
"""Exit code for invalid arguments and settings."""
_ON_REQUEST: Final = {
    "scaled": "changes the replica counts, so it runs only by name",
    "rolling-deletion": "takes minutes, so it runs only by name",
    "order-crash": "repeats both-primaries through the bookstore's routes, so it runs only by name",
    "missing-files": "requires a store that has never restarted, so it runs only by name",
}
"""The scenarios that a job without names and without a fault agent skips, with the reason."""


def _verbs(text: str) -> tuple[str, ...]:
    """Parse the comma-separated list of actions that the fault agent supports."""
    found = tuple(part for part in text.split(",") if part)
    for verb in found:
        if verb not in fault_injection.VERBS:
            known = ", ".join(fault_injection.VERBS)
            raise argparse.ArgumentTypeError(
                f"unknown fault agent action {verb!r}; allowed: {known}"
            )
    return found


def _seconds(text: str) -> float:
    try:
        seconds = float(text)
    except ValueError:
        seconds = -1.0
    if not 0 <= seconds <= MOST_GAP_S:
        raise argparse.ArgumentTypeError(f"must be from 0 to {MOST_GAP_S} seconds, not {text!r}")
    return seconds


def _arguments(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="emporium.lab.scenarios.job",
        description="Run fault scenarios from a pod in the store's namespace and print a report."
        " Scenarios delete pods; other faults require an external fault agent. A named scenario"
        " that cannot run fails. The exit code is 0 only if every scenario that runs passes.",
    )
    add = parser.add_argument
    add(
        "names",
        nargs="*",
        metavar="NAME",
        help="scenario names, numbers or ranges such as 9-16 (default: those that fit the store)",
    )
    add("--list", action="store_true", help="list the scenarios and exit")
    add(
        "--fault-agent",
        type=_verbs,
        default=(),
        metavar="LIST",
        help="comma-separated actions that the external fault agent supports (default: none)",
    )
    add(
        "--repeats",
        type=whole_number(1, MOST_REPEATS),
        default=3,
        metavar="N",
        help="number of injections of each timed fault (default: 3)",
    )
    rounds = "number of rounds; scenarios that need a fresh store run only once (default: 1)"
    add("--rounds", type=whole_number(1, MOST_REPEATS), default=1, metavar="N", help=rounds)
    add(
        "--purchases",
        type=whole_number(1, MOST_PURCHASES),
        default=500,
        metavar="N",
        help="minimum number of purchases in each scenario under load (default: 500)",
    )
    add(
        "--longest-gap",
        type=_seconds,
        default=0.0,
        metavar="S",
        help="maximum allowed write downtime in seconds (default: 0, no limit)",
    )
    add(
        "--next-tag",
        default="",
        metavar="TAG",
        help="image tag with the next message version, for next-version (default: none)",
    )
    add(
        "--output",
        type=Path,
        default=Path(fault_injection.REPORT),
        metavar="DIR",
        help="report directory (default: %(default)s)",
    )
    return parser.parse_args(arguments)


def main(arguments: Sequence[str]) -> int:
    """Run the scenarios. Returns 0 if all passed, 2 if the arguments or the environment are
    invalid, and otherwise 1."""
    show_everything()
    chosen = _arguments(arguments)
    if chosen.list:
        for number, name, summary in runner.catalogue(KNOWN):
            print(f"{number:2} {name}: {summary}")
        return os.EX_OK
    try:
        runner.choose(chosen.names, KNOWN)
        cluster = connect(os.environ, chosen.output, chosen.fault_agent)
    except (SettingsError, ValueError, OSError) as error:
        print(f"emporium.lab.scenarios.job: {error}", file=sys.stderr)
        return MALFORMED
    try:
        # Unwinding on SIGTERM ends a partition, which would otherwise outlive a deleted job.
        with stop_signals_interrupt(), trusting(cluster.ports.ca_file):
            return _run(chosen, cluster)
    except (StoreError, FaultInjectionError) as error:
        print(f"emporium.lab.scenarios.job: {error}", file=sys.stderr)
    except KeyboardInterrupt:
        print("emporium.lab.scenarios.job: interrupted", file=sys.stderr)
    return 1


def _run(chosen: argparse.Namespace, cluster: KubernetesCluster) -> int:
    _print("Waiting until the store is healthy …")
    for url in cluster.frontends():
        problems = wait_until_healthy(getter(url), DEADLINE_S)
        if problems:
            print(f"emporium.lab.scenarios.job: the store is unhealthy: {'; '.join(problems)}")
            return 1
    options = dataclasses.replace(_options(chosen), volumes=cluster.has_volumes())
    known = KNOWN if chosen.names or chosen.fault_agent else [_by_default(each) for each in KNOWN]
    passed = True
    for number in range(1, chosen.rounds + 1):
        output = chosen.output / f"round-{number:02}" if chosen.rounds > 1 else chosen.output
        report = runner.run(
            cluster, chosen.names, output, _print, options, known, again=number > 1, strict=True
        )
        # A later round is empty if all chosen scenarios need a fresh store.
        passed = passed and (report.passed or (number > 1 and not report.results))
        print_marked(report.without_files().to_text())
        _collect_report(cluster)  # the files of a pod that has ended can't be read
    return os.EX_OK if passed else 1


def _by_default(scenario: runner.Scenario) -> runner.Scenario:
    if why := _ON_REQUEST.get(scenario.name):
        return dataclasses.replace(scenario, unsupported=lambda _cluster: why)
    return scenario


def connect(
    environ: Mapping[str, str], output: Path, agent_verbs: Sequence[str]
) -> KubernetesCluster:
    """Connect to the store that this pod belongs to. Raises SettingsError, ValueError and
    OSError."""
    found = _settings(environ)
    missing = [name for name in (NAMESPACE, STORE) if not environ.get(name)]
    if missing:
        raise ValueError(f"{', '.join(missing)} must be set, as in the chart's scenario job")
    api = InPodApi(environ[NAMESPACE])
    queue = fault_injection.CommandQueue(output)

    def token() -> str:
        return _settings(environ).operator_token

    return KubernetesCluster(api, found, environ[STORE], queue, agent_verbs, token)


def _settings(environ: Mapping[str, str]) -> settings.ClientSettings:
    """Read the settings and the files that they name. Nothing is cached, so each call sees a
    rotated operator token."""
    found = settings.read(environ, "client")
    if not isinstance(found, settings.ClientSettings):
        raise TypeError("expected ClientSettings for the client role")
    return found


def _options(chosen: argparse.Namespace) -> Options:
    return Options(
        purchases=chosen.purchases,
        healthy_s=180.0,
        takeover_s=60.0,
        load_s=180.0,
        settle_s=60.0,
        longest_gap_s=chosen.longest_gap,
        repeats=chosen.repeats,
        next_tag=chosen.next_tag,
        shared=True,
    )


def _print(line: str) -> None:
    print(line, flush=True)


def _collect_report(cluster: KubernetesCluster) -> None:
    """Have the fault agent fetch the report directory while this pod still runs."""
    if fault_injection.COLLECT in cluster.injectable():
        try:
            cluster.inject(fault_injection.COLLECT)
        except FaultInjectionError as error:
            print(
                f"emporium.lab.scenarios.job: cannot collect the report: {error}", file=sys.stderr
            )


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
