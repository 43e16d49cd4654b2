"""`emporium demo`: a bookstore loses its primary to a kill -9 and goes on selling.

Everything really happens: eight processes and a cache on free ports, real clients, a real kill, and
a verdict that is computed from what the clients saw and from the state of every replica. Without
the evidence (a new process, newer epochs, enough purchases) the verdict isn't good. Every wait has
a deadline; together they stay below three minutes.
"""

from __future__ import annotations

import time
from pathlib import Path

from emporium.cli import status
from emporium.cli.console import Console
from emporium.client.http_client import StoreError
from emporium.contracts.roles import GROUPS
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import DeadlinePassedError, FaultInjectionError, MemberStatus
from emporium.lab.report.results import PASSED, Report, ScenarioResult
from emporium.lab.scenarios.context import NotPossibleError, Options, ScenarioContext
from emporium.lab.scenarios.items import scenario_items
from emporium.lab.scenarios.post_run_checks import StoreAudit, check_store, stock_before
from emporium.local.errors import LocalError
from emporium.local.layout import DEFAULT_COUNTS

OPTIONS = Options(
    purchases=300,
    before=100,
    during=100,
    healthy_s=30.0,
    takeover_s=15.0,
    load_s=20.0,
    settle_s=15.0,
)
FAILBACK_S = 20.0
BOOK = "1"
TOPIC = "distributed systems"


def run(console: Console, output: Path) -> int:
    """Play the demo on `console`; logs and the report go to `output`. Returns 0 for a good
    verdict."""
    output.mkdir(parents=True, exist_ok=True)
    (output / "client_log").unlink(missing_ok=True)
    result = ScenarioResult(0, "demo", "The primary is killed; the store goes on selling.")
    console.line("Emporium: a bookstore whose own services are replicated", "bold")
    began = time.monotonic()
    try:
        _play(console, output, result)
    except (
        DeadlinePassedError,
        FaultInjectionError,
        NotPossibleError,
        StoreError,
        LocalError,
        OSError,
        KeyError,
    ) as error:
        result.error = f"{type(error).__name__}: {error}"
    result.seconds = time.monotonic() - began
    report = Report("Emporium demo", [result])
    path = report.write(output, "demo")
    return _verdict(console, result, path)


def _play(console: Console, output: Path, result: ScenarioResult) -> None:
    console.title("1  Start: 2 frontends, a cache, 3 catalog and 3 order replicas")
    began = time.monotonic()
    items = scenario_items()
    with LocalCluster.fresh(DEFAULT_COUNTS, items=items, keep_logs=output) as cluster:
        console.line(f"   The store answers after {time.monotonic() - began:.1f} s.")
        context = ScenarioContext(
            cluster, OPTIONS, result, output, lambda line: console.line(f"   {line}")
        )
        audit = StoreAudit()
        context.wait_healthy()
        for role in GROUPS:  # another replica may have started first
            context.settled_primary(role)
        console.line()
        status.show_short(console, status.read_reports(cluster.launcher))
        initial, ordered = stock_before(context, audit)
        try:
            _buy_a_book(console, context)
            _kill_primary(console, context)
        finally:
            if context.load is not None:
                context.load.stop()
            result.timeline = context.timeline.to_plain(context.recorder.operations())
        _report_load(context)
        console.line(
            "   The load has stopped. Reading every order and every replica's state …", "dim"
        )
        check_store(context, audit, initial, ordered)


def _buy_a_book(console: Console, context: ScenarioContext) -> None:
    """Send a search, a lookup, a buy and another lookup through the bookstore's own routes."""
    console.title("2  Buy a book; this is the client's activity log")
    store = context.store()
    try:
        store.get_at(f"{context.cluster.frontends()[0]}/search?topic={TOPIC.replace(' ', '%20')}")
        before = store.lookup_book(BOOK).stock
        store.buy_book(BOOK)
        after = store.lookup_book(BOOK).stock
    finally:
        store.close()
    for line in context.log.lines():
        console.line(f"   {line}")
    context.check("the lookup shows the sale", after == before - 1, f"stock {before}, then {after}")


def _kill_primary(console: Console, context: ScenarioContext) -> None:
    """Kill the primary under load, wait for its successor, then restart it."""
    settings = context.options.load
    console.title(f"3  Kill the primary: {settings.buyers} clients buy and {settings.readers} read")
    load = context.start_load()
    console.line(f"   {load.counts().acknowledged} purchases so far, without a fault.")
    gap_before = load.counts().longest_gap_s
    victim = context.settled_primary("catalog")
    began = time.monotonic()
    context.cluster.kill(victim.name)
    console.line(
        f"   kill -9 {victim.name}, pid {victim.pid}: the primary of epoch {victim.epoch}."
    )
    killed = context.replica(victim.name)
    context.evidence(f"{victim.name} is killed", not killed.answers, f"pid {victim.pid} has ended")
    successor = context.wait_leader("catalog", victim.epoch)
    took = time.monotonic() - began
    context.new_epoch("catalog", victim, successor)
    console.line(
        f"   {successor.name} is the primary now (epoch {successor.epoch}),"
        f" {took * 1000:.0f} ms after the kill."
    )
    context.wait_for_purchases()
    gap = load.counts().longest_gap_s
    context.result.figures["gap_ms"] = round(gap * 1000)
    console.line(
        f"   The longest time without a successful buy was {gap * 1000:.0f} ms"
        f" ({gap_before * 1000:.0f} ms before the kill);"
        f" {load.counts().acknowledged} purchases so far."
    )
    _restart(console, context, victim)


def _restart(console: Console, context: ScenarioContext, victim: MemberStatus) -> None:
    console.title(f"4  Start {victim.name} again")
    began = time.monotonic()
    (after,) = context.start_again(victim.name)
    context.new_process(victim, after)
    console.line(
        f"   {after.name} runs again (pid {after.pid}), is a voter and caught up"
        f" {time.monotonic() - began:.1f} s later, with {after.last_index} entries."
    )
    name = context.wait_for_failback("catalog", FAILBACK_S)
    console.line(
        f"   {name} is the primary again (epoch {context.primary('catalog').epoch}),"
        f" {time.monotonic() - began:.1f} s after its start: the smallest id is preferred."
    )
    context.wait_for_purchases()
    if context.load is not None:
        context.load.wait_acknowledged(context.options.purchases, context.options.load_s, since=0)


def _report_load(context: ScenarioContext) -> None:
    """Add the figures of the load, and the evidence that there was enough of it."""
    if context.load is None:
        return
    counts = context.load.counts()
    context.check(
        "the load ran to its end", not context.load.errors, "; ".join(context.load.errors[:3])
    )
    context.result.figures |= {
        "purchases": counts.acknowledged,
        "reads": counts.reads,
        "cached reads": counts.cached_reads,
        "longest_gap_s": counts.longest_gap_s,
    }
    needed = context.options.purchases
    detail = (
        f"{counts.acknowledged}, and {counts.reads} reads, {counts.cached_reads} of them cached"
    )
    context.evidence(f"at least {needed} purchases", counts.acknowledged >= needed, detail)
    context.evidence("a read from the cache", counts.cached_reads, f"{counts.cached_reads} of them")


def _verdict(console: Console, result: ScenarioResult, path: Path) -> int:
    console.title("5  The verdict, from what the clients saw and the state of every replica")
    findings = result.evidence + result.checks
    width = max((len(found.name) for found in findings), default=0)
    for found in findings:
        mark = console.paint("ok   ", "green") if found.passed else console.paint("WRONG", "red")
        lines = found.detail.splitlines() or [""]
        console.line(f"   {mark}  {found.name:<{width}}  {lines[0]}".rstrip())
    if result.error:
        console.line(f"   {console.paint('WRONG', 'red')}  {result.error}")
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
    console.line(f"Report: {path}; logs beside it")
    return 0 if good else 1
