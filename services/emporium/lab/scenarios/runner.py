"""Runs scenarios one after the other on one store, and writes the report."""

from __future__ import annotations

import contextlib
import dataclasses
import time
import traceback
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from emporium.lab.checkers import history
from emporium.lab.cluster.port import Cluster, FaultInjectionError, MemberStatus, modes_of
from emporium.lab.report.results import Report, ScenarioResult
from emporium.lab.scenarios import (
    cluster_scenarios,
    crash_scenarios,
    fault_scenarios,
    flash_sale,
    frontend_scenarios,
    kill_scenarios,
    lasting_fault_scenarios,
    pod_deletion_scenarios,
    purchase_scenarios,
)
from emporium.lab.scenarios.context import NotPossibleError, Options, ScenarioContext
from emporium.lab.scenarios.post_run_checks import (
    CHECKED,
    KINDS_FIGURE,
    StoreAudit,
    check_store,
    stock_before,
    wait_for_every_kind,
)
from emporium.lab.scenarios.timed_faults import latency
from emporium.lab.workload import customers

Progress = Callable[[str], None]
TRACE_FRAMES = 3
"""The number of innermost traceback frames that the report shows for an error."""


BOOKSTORE = "bookstore"
RESTART_GAP_S = 60.0
"""The write downtime limit for scenarios that kill all processes of a role. Nothing sells until
they restart. Restarting six pods took 8.4 s on a busy machine, and a busier machine can take much
longer."""


@dataclass(frozen=True, slots=True)
class Scenario:
    """A scenario's function, and the conditions under which it runs. With `under_load`, the
    background load runs and its results are checked."""

    number: int
    name: str
    run: Callable[[ScenarioContext], None]
    under_load: bool = False
    # If true, the replica that the previous scenario killed is not restarted beforehand.
    follows_a_crash: bool = False
    fresh_store: bool = False  # needs the initial stock or empty activity logs
    gap_s: float = 0.0  # overrides the run's write downtime limit, unless 0
    # Returns the reason why the scenario cannot run on a store, or an empty string.
    unsupported: Callable[[Cluster], str] = lambda _: ""

    def options(self, run: Options) -> Options:
        """Return the options `run`, with `longest_gap_s` replaced by this scenario's `gap_s` if
        neither is 0."""
        if not (self.gap_s and run.longest_gap_s):
            return run
        return dataclasses.replace(run, longest_gap_s=self.gap_s)

    @property
    def summary(self) -> str:
        """The scenario's description in reports: the first paragraph of `run`'s docstring."""
        return " ".join((self.run.__doc__ or "").split("\n\n")[0].split())


SCENARIOS = (
    Scenario(1, "search", purchase_scenarios.search_twice, fresh_store=True),
    Scenario(2, "lookup", purchase_scenarios.lookup_twice, fresh_store=True),
    Scenario(3, "buy", purchase_scenarios.buy_until_gone, fresh_store=True),
    Scenario(4, "race", purchase_scenarios.race_for_the_last, fresh_store=True),
    Scenario(5, "primary-crash", crash_scenarios.primary_crashes, fresh_store=True),
    Scenario(
        6,
        "primary-recovery",
        crash_scenarios.primary_recovers,
        follows_a_crash=True,
        fresh_store=True,
    ),
    Scenario(7, "backup-crash", crash_scenarios.backup_crashes, fresh_store=True),
    Scenario(
        8,
        "backup-recovery",
        crash_scenarios.backup_recovers,
        follows_a_crash=True,
        fresh_store=True,
    ),
    Scenario(9, "order-primary", kill_scenarios.order_primary, under_load=True),
    Scenario(10, "cache-and-frontend", kill_scenarios.cache_and_frontend, under_load=True),
    Scenario(
        11,
        "all-at-once",
        kill_scenarios.everything_at_once,
        under_load=True,
        gap_s=RESTART_GAP_S,
    ),
    Scenario(12, "pause", fault_scenarios.pause_primary, under_load=True),
    Scenario(13, "retry-storm", fault_scenarios.retry_storm, under_load=True),
    Scenario(14, "lost-disk", fault_scenarios.lost_disk, under_load=True),
    Scenario(15, "one-way-cut", fault_scenarios.one_way_cuts, under_load=True),
    Scenario(16, "both-primaries", kill_scenarios.both_primaries, under_load=True),
)

FLASH_SALE = Scenario(19, "flash-sale", flash_sale.run, unsupported=flash_sale.unsupported)

ONE_MACHINE = (
    *SCENARIOS,
    Scenario(17, "two-frontends", frontend_scenarios.two_frontends, under_load=True),
    Scenario(18, "frontends-gone", frontend_scenarios.frontends_gone, under_load=True),
    FLASH_SALE,
    Scenario(41, "partial-partition", lasting_fault_scenarios.partial_partition, under_load=True),
    Scenario(42, "slow-disk", lasting_fault_scenarios.slow_disk, under_load=True),
)
"""The scenarios for a local store. Some do not run on Kubernetes, where all frontends share one
name and address. The numbers 21 to 40 are reserved for `KUBERNETES`."""

KUBERNETES = (
    Scenario(21, "graceful-deletion", pod_deletion_scenarios.graceful_deletion, under_load=True),
    Scenario(22, "forced-deletion", pod_deletion_scenarios.forced_deletion, under_load=True),
    Scenario(23, "process-killed", pod_deletion_scenarios.process_killed, under_load=True),
    Scenario(
        24,
        "role-deleted",
        pod_deletion_scenarios.role_deleted,
        under_load=True,
        gap_s=RESTART_GAP_S,
    ),
    Scenario(25, "node-drained", cluster_scenarios.node_drained, under_load=True),
    Scenario(26, "node-cut", cluster_scenarios.node_cut, under_load=True),
    Scenario(27, "upgrade", cluster_scenarios.upgrade, under_load=True),
    Scenario(28, "rollback", cluster_scenarios.rollback, under_load=True),
    Scenario(
        31,
        "release-restarted",
        pod_deletion_scenarios.release_restarted,
        under_load=True,
        gap_s=RESTART_GAP_S,
    ),
    Scenario(32, "node-crashed", cluster_scenarios.node_crashed, under_load=True),
    Scenario(33, "next-version", cluster_scenarios.next_version, under_load=True),
    Scenario(34, "api-outage", cluster_scenarios.api_outage, under_load=True),
    Scenario(35, "scaled", cluster_scenarios.scaled, under_load=True),
    Scenario(36, "secrets-rotated", cluster_scenarios.secrets_rotated, under_load=True),
    Scenario(37, "rolling-deletion", pod_deletion_scenarios.rolling_deletion, under_load=True),
)
"""Scenarios that need a platform that restarts processes by itself."""


ONCE = "requires a fresh store and ran in the first round"
BOOKS = "requires the routes and activity logs of the bookstore edition"


def catalogue(known: Sequence[Scenario] = ONE_MACHINE) -> list[tuple[int, str, str]]:
    """The number, the name and the summary of every scenario."""
    return [(scenario.number, scenario.name, scenario.summary) for scenario in known]


def choose(names: Sequence[str], known: Sequence[Scenario] = ONE_MACHINE) -> list[Scenario]:
    """Select scenarios by name, number or range (`9-16`), or all if `names` is empty. Raises
    ValueError, which lists the valid names or explains what is wrong with a range."""
    chosen: set[int] = set()
    by_name = {scenario.name: scenario.number for scenario in known}
    numbers = {scenario.number for scenario in known}
    for name in names:
        low, dash, high = name.partition("-")
        if name in by_name:
            chosen.add(by_name[name])
        elif name.isdecimal() and int(name) in numbers:
            chosen.add(int(name))
        elif dash and low.isdecimal() and high.isdecimal() and {int(low), int(high)} <= numbers:
            if int(low) > int(high):
                raise ValueError(f"{name!r} is a reversed range; use {high}-{low}")
            chosen |= numbers & set(range(int(low), int(high) + 1))
        else:
            listed = ", ".join(f"{s.number} {s.name}" for s in known)
            raise ValueError(f"unknown scenario {name!r}; available: {listed}")
    return [s for s in known if not names or s.number in chosen]


def run(
    cluster: Cluster,
    names: Sequence[str],
    output_dir: Path,
    progress: Progress = print,
    options: Options | None = None,
    known: Sequence[Scenario] = ONE_MACHINE,
    *,
    again: bool = False,
) -> Report:
    """Run scenarios against a store that was started with `items.scenario_items()`.

    Scenarios 1-8 compare the processes' logs of operations (activity logs) with expected lines, so
    they need a fresh store. The report (`scenarios.html`, `.md` and `.json`), each scenario's
    history and the activity logs go to `output_dir`. Scenarios 1-8 are reported as skipped if the
    store is not a bookstore, or if `again` says that this store has run them before. Raises
    ValueError for an unknown name, and StoreError.
    """
    chosen = choose(names, known)
    output_dir.mkdir(parents=True, exist_ok=True)
    (output_dir / "client_log").unlink(missing_ok=True)  # left over from an earlier run
    report = Report(f"Emporium scenarios: {modes_of(cluster)}")
    why = ONCE if again else "" if customers.edition_of(cluster.frontends()) == BOOKSTORE else BOOKS
    report.left_out = {s.name: why for s in chosen if why and s.fresh_store}
    report.left_out |= {s.name: reason for s in chosen if (reason := s.unsupported(cluster))}
    audit, memory = StoreAudit(), dict[str, MemberStatus]()
    for name, why in report.left_out.items():
        progress(f"{name} skipped: {why}")
    for scenario in [s for s in chosen if s.name not in report.left_out]:
        progress(f"{scenario.number:2} {scenario.name}: {scenario.summary}")
        result = ScenarioResult(scenario.number, scenario.name, scenario.summary)
        own = scenario.options(options or Options())
        context = ScenarioContext(cluster, own, result, output_dir, progress, memory)
        play(context, scenario, audit, f"history-{scenario.number:02}.jsonl")
        report.results.append(result)
        progress(_line(result))
        show_kinds(result, progress)
        report.write(output_dir, "scenarios")
    keep_logs(cluster, output_dir / "operation_logs")
    return report


def _line(result: ScenarioResult) -> str:
    parts = [f"{result.number:2} {result.name}: {result.verdict}", f"{result.seconds:.1f} s"]
    gap = result.figures.get("longest_gap_s")
    if isinstance(gap, float):
        parts.append(f"write downtime {gap:.2f} s")
    bad = [found.name for found in result.checks + result.evidence if not found.passed]
    if bad or result.error:
        parts.append("; ".join([*bad, *result.error.splitlines()[:1]]))
    return ", ".join(parts)


def show_kinds(result: ScenarioResult, progress: Progress) -> None:
    """Report the kinds of operations that the scenario has checked."""
    if kinds := result.figures.get(KINDS_FIGURE):
        progress(f"   checked {kinds}")


def keep_logs(cluster: Cluster, folder: Path) -> None:
    """Copy every readable activity log into `folder`, with the course designs' file names."""
    folder.mkdir(parents=True, exist_ok=True)
    for replica in cluster.replicas():
        lines: list[str] = []
        with contextlib.suppress(FaultInjectionError):
            lines = cluster.logs(replica.name)
        if lines:
            number = "" if replica.role in ("cache", "frontend") else str(replica.replica)
            path = folder / f"{replica.role}{number}_log"
            path.write_text("\n".join(lines) + "\n", encoding="utf-8")


def play(
    context: ScenarioContext, scenario: Scenario, audit: StoreAudit, history_file: str = ""
) -> None:
    """Run one scenario, and then check the store's state, even if the scenario raised an error."""
    began, result = time.monotonic(), context.result
    before: list[tuple[dict[str, int], int]] = []
    crash = scenario.follows_a_crash
    _attempt(context, lambda: before.append(prepare(context, audit, allow_dead_replica=crash)))
    if before:
        try:
            _attempt(context, lambda: act(context, scenario))
            if not result.error:
                _attempt(context, lambda: wait_for_every_kind(context))
        finally:  # an interrupt must stop the load too
            _attempt(context, lambda: finish(context))
        if result.error:
            _attempt(context, context.wait_healthy)
        _attempt(context, lambda: check_store(context, audit, *before[0]))
    if CHECKED not in result.figures:
        result.figures["store"] = "not checked"
    result.seconds = time.monotonic() - began
    operations = context.recorder.operations()
    result.timeline = context.timeline.to_plain(operations)
    if history_file:
        history.write(context.output / history_file, operations)
        result.history = history_file


def _attempt(context: ScenarioContext, part: Callable[[], object]) -> None:
    """Run one phase of a scenario, and record any exception in `context.result`."""
    try:
        part()
    except NotPossibleError as error:
        context.evidence("the fault can be made", shown=False, detail=str(error))
    except Exception as error:  # noqa: BLE001 (the later scenarios run after any error)
        frames = traceback.extract_tb(error.__traceback__)[-TRACE_FRAMES:]
        trace = [f"  {Path(frame.filename).name}:{frame.lineno} {frame.line}" for frame in frames]
        lines = [f"{type(error).__name__}: {error}", *trace]
        context.result.error = "\n".join([*context.result.error.splitlines(), *lines])


def prepare(
    context: ScenarioContext, audit: StoreAudit, *, allow_dead_replica: bool
) -> tuple[dict[str, int], int]:
    """Restart dead processes, unless `allow_dead_replica`. Returns the stock and the number of
    orders before the scenario."""
    if not allow_dead_replica:
        down = [r.name for r in context.cluster.replicas() if not r.pid and not r.process]
        if down:
            context.start_again(*down)
        context.wait_healthy()
    return stock_before(context, audit)


def act(context: ScenarioContext, scenario: Scenario) -> None:
    """Run the scenario's function, with the background load if it is `under_load`."""
    if not scenario.under_load:
        scenario.run(context)
        return
    load = context.start_load()
    scenario.run(context)
    context.wait_healthy()
    context.wait_for_purchases()
    load.wait_acknowledged(context.options.purchases, context.options.load_s, since=0)


def finish(context: ScenarioContext) -> None:
    """Stop the background load, and add its statistics and checks to the result."""
    load, result = context.load, context.result
    if load is None:
        return
    load.stop()
    counts = load.counts()
    result.figures.update(
        longest_gap_s=counts.longest_gap_s,
        acknowledged=counts.acknowledged,
        sold_back=counts.sold_back,
        refused=counts.refused,
        unknown=counts.unknown,
        reads=counts.reads,
        cached_reads=counts.cached_reads,
        failed_reads=counts.failed_reads,
    )
    needed = context.options.purchases
    context.evidence(
        f"at least {needed} background purchases",
        counts.acknowledged >= needed,
        f"{counts.acknowledged} acknowledged",
    )
    if context.all_answered:
        detail = f"{counts.unknown} purchases unknown, {counts.failed_reads} reads failed"
        answered = not counts.unknown and not counts.failed_reads
        context.check("every request got a response", answered, detail)
        result.figures["latency"] = str(latency(context.recorder.operations()))
    if context.cluster.cache_mode() != "off":
        context.evidence(
            "the cache served reads", counts.cached_reads, f"{counts.cached_reads} cached reads"
        )
    if bound := context.options.longest_gap_s:
        result.figures["gap_bound_s"] = bound
        context.check(
            f"write downtime at most {bound:g} s",
            counts.longest_gap_s <= bound,
            f"longest: {counts.longest_gap_s:.2f} s",
        )
    context.check("no load generator errors", not load.errors, "; ".join(load.errors[:3]))
