"""`demo`: kill the catalog primary of a bookstore under load, and show that sales continue.

The demo runs eight processes and a cache on free ports, with real clients and a real SIGKILL. The
verdict is computed from the client history and the state of every replica. It also requires
evidence of the failover: a new process, newer epochs and enough purchases. Every wait has a
deadline.
"""

import argparse
import time
from functools import partial
from pathlib import Path

from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands
from emporium.cli.shared.temporary_store import add_output
from emporium.cli.status import table
from emporium.client.catalog import stock_of
from emporium.core.contracts.roles import GROUPS
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import MemberStatus
from emporium.lab.faults import kinds
from emporium.lab.report.results import PASSED, Report, ScenarioResult
from emporium.lab.scenarios import runner
from emporium.lab.scenarios.context import Options, ScenarioContext
from emporium.lab.scenarios.items import scenario_items
from emporium.lab.scenarios.post_run_checks import KINDS_FIGURE
from emporium.lab.scenarios.store_audit import StoreAudit
from emporium.local.errors import LocalError
from emporium.local.interrupts import stop_signals_interrupt
from emporium.local.layout import DEFAULT_COUNTS

OPTIONS = Options(
    purchases=300,
    before=100,
    during=100,
    healthy_s=30.0,
    takeover_s=15.0,
    settle_s=15.0,
)
FAILBACK_S = 20.0
BOOK = "1"
TOPIC = "distributed systems"


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("demo")
    add_output(parser)
    parser.set_defaults(run=run_demo)


def run(console: Console, output: Path) -> int:
    """Run the demo, and write its logs and report to `output`. Returns 0 if it passes."""
    output.mkdir(parents=True, exist_ok=True)
    (output / "client_log").unlink(missing_ok=True)
    result = ScenarioResult(0, "demo", "Kill the catalog primary under load, then restart it.")
    console.line("Emporium demo: failover in a replicated bookstore", "bold")
    began = time.monotonic()
    try:
        _play(console, output, result)
    except (LocalError, OSError) as error:
        result.error = f"{type(error).__name__}: {error}"
    result.seconds = time.monotonic() - began
    report = Report("Emporium demo", [result])
    path = report.write(output, "demo")
    return _verdict(console, result, path)


def _play(console: Console, output: Path, result: ScenarioResult) -> None:
    console.title("1  Start 2 frontends, 1 cache, 3 catalog replicas and 3 order replicas")
    began = time.monotonic()
    items = scenario_items()
    with LocalCluster.fresh(DEFAULT_COUNTS, items=items, keep_logs=output) as cluster:
        console.line(f"   Ready after {time.monotonic() - began:.1f} s.")
        context = ScenarioContext(
            cluster, OPTIONS, result, output, lambda line: console.line(f"   {line}")
        )
        scenario = runner.Scenario(result.number, result.name, partial(_steps, console, cluster))
        runner.play(context, scenario, StoreAudit())
    if context.load is not None:
        counts = context.load.counts()
        result.figures |= {"purchases": counts.acknowledged, "cached reads": counts.cached_reads}


def _steps(console: Console, cluster: LocalCluster, context: ScenarioContext) -> None:
    # Wait for stable leadership: a replica other than the preferred one may have started first and
    # won the first election.
    for role in GROUPS:
        context.settled_primary(role)
    console.line()
    table.show_short(console, table.read_reports(cluster.launcher))
    _buy_a_book(console, context)
    _kill_primary(console, context)
    console.line("   Stopping the load and checking every order and replica …", "dim")


def _buy_a_book(console: Console, context: ScenarioContext) -> None:
    """Send a search, a lookup, a buy and another lookup through the bookstore's own routes."""
    console.title("2  Buy a book (client activity log)")
    store = context.store()
    try:
        store.get_at(f"{context.cluster.frontends()[0]}/search?topic={TOPIC.replace(' ', '%20')}")
        before = stock_of(store.lookup_book(BOOK))
        store.buy_book(BOOK)
        after = stock_of(store.lookup_book(BOOK))
    finally:
        store.close()
    for line in context.log.lines():
        console.line(f"   {line}")
    context.check("the lookup shows the sale", after == before - 1, f"stock {before}, then {after}")


def _kill_primary(console: Console, context: ScenarioContext) -> None:
    """Kill the primary under load, wait for its successor, then restart it."""
    settings = context.options.load
    console.title(
        f"3  Kill the primary under load ({settings.buyers} buyers, {settings.readers} readers)"
    )
    load = context.start_load()
    before = load.counts()
    console.line(f"   {before.acknowledged} purchases before the fault.")
    victim = context.settled_primary("catalog")
    with context.outage(kinds.kill(context.cluster), victim) as outage:
        console.line(
            f"   kill -9 {victim.name} (pid {victim.pid}, primary in epoch {victim.epoch})"
        )
        context.all_gone([victim])
        (successor,) = context.expect_failover(outage)
        console.line(
            f"   {successor.name} became the primary in epoch {successor.epoch}"
            f" after {(time.monotonic() - outage.began_s) * 1000:.0f} ms."
        )
        context.wait_for_purchases()
        gap_ms = context.result.figures["gap_ms"] = round(load.counts().longest_gap_s * 1000)
        console.line(
            f"   Write downtime: {gap_ms} ms (longest interval between purchases before the kill:"
            f" {before.longest_gap_s * 1000:.0f} ms)."
        )
        console.title(f"4  Restart {victim.name}")
        restarted_s = time.monotonic()
    context.all_restarted(outage)
    _show_failback(console, context, outage.recovered[0], restarted_s)
    context.wait_for_purchases()
    load.wait_acknowledged(context.options.purchases, context.options.load_s, since=0)


def _show_failback(
    console: Console, context: ScenarioContext, replica: MemberStatus, restarted_s: float
) -> None:
    console.line(
        f"   {replica.name} (pid {replica.pid}) caught up to log index {replica.last_index}"
        f" after {time.monotonic() - restarted_s:.1f} s."
    )
    name = context.wait_for_failback("catalog", FAILBACK_S)
    console.line(
        f"   Failback: {name} has the lowest ID and became the primary in epoch"
        f" {context.primary('catalog').epoch} after {time.monotonic() - restarted_s:.1f} s."
    )


def _verdict(console: Console, result: ScenarioResult, path: Path) -> int:
    console.title("5  Check the client history against every replica")
    if kinds := result.figures.get(KINDS_FIGURE):
        console.line(f"   {kinds}".replace("), ", ")\n   "))
        console.line()
    findings = result.evidence + result.checks
    width = max((len(found.name) for found in findings), default=0)
    for found in findings:
        mark = console.paint("ok   ", "green") if found.passed else console.paint("FAIL ", "red")
        lines = found.detail.splitlines() or [""]
        console.line(f"   {mark}  {found.name:<{width}}  {lines[0]}".rstrip())
    if result.error:
        console.line(f"   {console.paint('FAIL ', 'red')}  {result.error.splitlines()[0]}")
    good = result.verdict == PASSED
    console.line()
    if good:
        console.line(
            f"GOOD: no acknowledged purchase was lost, no item was oversold, no client paid"
            f" twice ({result.seconds:.0f} s).",
            "green",
        )
    else:
        console.line(f"NOT GOOD: {result.verdict} ({result.seconds:.0f} s).", "red")
    console.line(f"Report: {path} (logs are in the same directory)")
    return 0 if good else 1


def run_demo(arguments: argparse.Namespace, console: Console) -> int:
    """Run the demo, in less than a minute."""
    with stop_signals_interrupt():
        return run(console, Path(arguments.output) / "demo")
