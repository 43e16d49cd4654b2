"""Runs scenarios one after the other on one store, and writes the report."""

import contextlib
import dataclasses
import time
import traceback
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from emporium.admin.inspect.digests import Digest
from emporium.client.http_client import StoreError
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.terminal import plural
from emporium.lab.checkers import history
from emporium.lab.cluster import fault_injection as agent
from emporium.lab.cluster.port import (
    CUT,
    KILL,
    LOSE_DISK,
    PAUSE,
    SLOW_DISK,
    Cluster,
    FaultInjectionError,
    MemberStatus,
    modes_of,
)
from emporium.lab.report.results import Report, ScenarioResult
from emporium.lab.scenarios import (
    books,
    cluster_scenarios,
    crash_scenarios,
    fault_scenarios,
    flash_sale,
    frontend_scenarios,
    kill_scenarios,
    lasting_fault_scenarios,
    own_items,
    pod_deletion_scenarios,
    purchase_scenarios,
)
from emporium.lab.scenarios.context import NotPossibleError, Options, OwnBooks, ScenarioContext
from emporium.lab.scenarios.market import tests as market_tests
from emporium.lab.scenarios.needs import Feature, Needs, StoreProfile
from emporium.lab.scenarios.post_run_checks import (
    CHECKED,
    KINDS_FIGURE,
    check_store,
    stock_before,
    wait_for_every_kind,
)
from emporium.lab.scenarios.store_audit import StoreAudit
from emporium.lab.scenarios.timed_faults import latency
from emporium.lab.workload.store import Store

Progress = Callable[[str], None]
TRACE_FRAMES = 3
"""The number of innermost traceback frames that the report shows for an error."""


BOOKSTORE = "bookstore"
_POSSIBLE = "the fault can be made"
_UNUSABLE = "the store was not ready for an earlier scenario"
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
    needs: Needs = dataclasses.field(default_factory=Needs)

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


def _course(
    number: int,
    name: str,
    act: Callable[[ScenarioContext], None],
    needs: Needs,
    *,
    follows_a_crash: bool = False,
) -> Scenario:
    return Scenario(
        number, name, act, follows_a_crash=follows_a_crash, fresh_store=True, needs=needs
    )


def _loaded(
    number: int, name: str, act: Callable[[ScenarioContext], None], needs: Needs, gap_s: float = 0.0
) -> Scenario:
    return Scenario(number, name, act, under_load=True, gap_s=gap_s, needs=needs)


def _rolling(*faults: str, next_tag: bool = False) -> Needs:
    """The needs of a scenario that replaces pods while no request may fail."""
    return Needs(faults, GROUPS, two_frontends=True, next_tag=next_tag)


_CATALOG, _ORDER = ("catalog",), ("order",)
_CRASH = Needs((KILL,), _CATALOG)
_RECOVERY = Needs((KILL,), _CATALOG, volumes=True)
_FAILOVER = Needs((KILL,), any_replicated=True)
_RESTART = Needs((KILL,), volumes=True)

SCENARIOS = (
    _course(1, "search", purchase_scenarios.search_twice, Needs()),
    _course(2, "lookup", purchase_scenarios.lookup_twice, Needs(unsold=books.ALL)),
    _course(3, "buy", purchase_scenarios.buy_until_gone, Needs(unsold=("1",))),
    _course(4, "race", purchase_scenarios.race_for_the_last, Needs(unsold=("2",))),
    _course(5, "primary-crash", crash_scenarios.primary_crashes, _CRASH),
    _course(
        6, "primary-recovery", crash_scenarios.primary_recovers, _RECOVERY, follows_a_crash=True
    ),
    _course(7, "backup-crash", crash_scenarios.backup_crashes, _CRASH),
    _course(8, "backup-recovery", crash_scenarios.backup_recovers, _RECOVERY, follows_a_crash=True),
    _loaded(9, "order-primary", kill_scenarios.order_primary, Needs((KILL,), _ORDER)),
    _loaded(
        10,
        "cache-and-frontend",
        kill_scenarios.cache_and_frontend,
        Needs((KILL,), two_frontends=True),
    ),
    _loaded(11, "all-at-once", kill_scenarios.everything_at_once, _RESTART, RESTART_GAP_S),
    _loaded(12, "pause", fault_scenarios.pause_primary, Needs((PAUSE, CUT), _CATALOG)),
    _loaded(13, "retry-storm", fault_scenarios.retry_storm, Needs()),
    _loaded(14, "lost-disk", fault_scenarios.lost_disk, Needs((LOSE_DISK,), any_replicated=True)),
    _loaded(15, "one-way-cut", fault_scenarios.one_way_cuts, Needs((CUT,), _CATALOG)),
    _loaded(16, "both-primaries", kill_scenarios.both_primaries, Needs((KILL,), GROUPS)),
)

FLASH_SALE = Scenario(
    19,
    "flash-sale",
    flash_sale.run,
    unsupported=flash_sale.unsupported,
    needs=Needs((KILL,), GROUPS),
)

DESIGN_TESTS = (
    _course(
        48,
        "order-crash",
        crash_scenarios.order_replica_crashes,
        Needs((KILL,), GROUPS, volumes=True, unsold=(crash_scenarios.SPARE_BOOK,)),
    ),
    _course(
        50,
        "catalog-restart",
        crash_scenarios.sole_catalog_restarts,
        Needs((KILL,), volumes=True, features=(Feature.ONE_CATALOG,)),
    ),
    *(Scenario(number, name, act, needs=needs) for number, name, act, needs in market_tests.ALL),
)
"""With scenarios 1 to 8, the designs' own tests. They run locally and on Kubernetes."""

ONE_MACHINE = (
    *SCENARIOS,
    _loaded(
        17,
        "two-frontends",
        frontend_scenarios.two_frontends,
        Needs((CUT,), _ORDER, two_frontends=True),
    ),
    _loaded(18, "frontends-gone", frontend_scenarios.frontends_gone, Needs((KILL,), _ORDER)),
    FLASH_SALE,
    _loaded(
        41, "partial-partition", lasting_fault_scenarios.partial_partition, Needs((CUT,), _ORDER)
    ),
    _loaded(42, "slow-disk", lasting_fault_scenarios.slow_disk, Needs((SLOW_DISK,), _CATALOG)),
    *DESIGN_TESTS,
)
"""The scenarios for a local store. Some do not run on Kubernetes, where all frontends share one
name and address. The numbers 21 to 40 are reserved for `KUBERNETES`."""

KUBERNETES = (
    _loaded(21, "graceful-deletion", pod_deletion_scenarios.graceful_deletion, _FAILOVER),
    _loaded(22, "forced-deletion", pod_deletion_scenarios.forced_deletion, _FAILOVER),
    _loaded(
        23,
        "process-killed",
        pod_deletion_scenarios.process_killed,
        Needs((agent.KILL_PROCESS,), any_replicated=True),
    ),
    _loaded(24, "role-deleted", pod_deletion_scenarios.role_deleted, _RESTART, RESTART_GAP_S),
    _loaded(
        25,
        "node-drained",
        cluster_scenarios.node_drained,
        Needs((agent.DRAIN_NODE, agent.UNCORDON_NODE, agent.EVICT_POD), GROUPS),
    ),
    _loaded(
        26, "node-cut", cluster_scenarios.node_cut, Needs((agent.CUT_NODE, agent.HEAL_NODE), GROUPS)
    ),
    _loaded(27, "upgrade", cluster_scenarios.upgrade, _rolling(agent.UPGRADE)),
    _loaded(28, "rollback", cluster_scenarios.rollback, _rolling(agent.ROLLBACK)),
    _loaded(
        31, "release-restarted", pod_deletion_scenarios.release_restarted, _RESTART, RESTART_GAP_S
    ),
    _loaded(
        32,
        "node-crashed",
        cluster_scenarios.node_crashed,
        Needs((agent.CRASH_NODE, agent.RESTART_NODE), GROUPS),
    ),
    _loaded(
        33,
        "next-version",
        cluster_scenarios.next_version,
        _rolling(agent.UPGRADE, agent.ROLLBACK, next_tag=True),
    ),
    _loaded(34, "api-outage", cluster_scenarios.api_outage, Needs((agent.API_OUTAGE,))),
    _loaded(35, "scaled", cluster_scenarios.scaled, Needs((agent.SCALE,), GROUPS)),
    _loaded(36, "secrets-rotated", cluster_scenarios.secrets_rotated, _rolling(agent.UPGRADE)),
    _loaded(37, "rolling-deletion", pod_deletion_scenarios.rolling_deletion, _RESTART),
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
    strict: bool = False,
) -> Report:
    """Run the named scenarios, or without names all that fit the store, and list the others as
    skipped. The load's items are created if the store lacks them.

    A selected scenario that cannot run gets the verdict "not shown". If it does not apply to the
    store's edition, it is skipped instead, unless `strict` is set and `names` has its own name or
    number. With `again`, the store has run scenarios 1-8 before, so they are skipped. The report
    (`scenarios.html`, `.md` and `.json`), each scenario's history and the activity logs go to
    `output_dir`. Raises ValueError for an unknown name, and StoreError.
    """
    chosen = choose(names, known)
    options = options or Options()
    output_dir.mkdir(parents=True, exist_ok=True)
    (output_dir / "client_log").unlink(missing_ok=True)  # left over from an earlier run
    report = Report(f"Emporium scenarios: {modes_of(cluster)}")
    store = StoreProfile.of(cluster)
    runs: list[Scenario] = []
    for scenario in chosen:
        foreign = _foreign(scenario, store, cluster)
        why = foreign or _obstacle(scenario, store, options, named=bool(names))
        if again and scenario.fresh_store:
            report.left_out[scenario.name] = ONCE
        elif why and (not names or (foreign and not (strict and _is_named(scenario, names)))):
            report.left_out[scenario.name] = why
        else:
            runs.append(_impossible(scenario, why) if why else scenario)
    if report.left_out:
        progress(f"Skipping {plural(len(report.left_out), 'scenario')}; the report says why.")
    report.write(output_dir, "scenarios")  # replaces that of an earlier run
    if runs:
        with Store(cluster.frontends(), token=cluster.operator_token()) as operator:
            options = dataclasses.replace(options, load=own_items.provide(operator, options.load))
    audit, memory, own_books = StoreAudit(), dict[str, MemberStatus](), OwnBooks()
    while runs:
        scenario = runs.pop(0)
        progress(f"{scenario.number:2} {scenario.name}: {scenario.summary}")
        result = ScenarioResult(scenario.number, scenario.name, scenario.summary)
        own = scenario.options(options)
        context = ScenarioContext(cluster, own, result, output_dir, progress, memory)
        context.books = own_books
        began = play(context, scenario, audit, f"history-{scenario.number:02}.jsonl")
        report.results.append(result)
        progress(_line(result))
        show_kinds(result, progress)
        if not began and runs:
            progress(f"the remaining scenarios are skipped: {_UNUSABLE}")
            report.left_out |= {each.name: _UNUSABLE for each in runs}
            runs.clear()
        report.write(output_dir, "scenarios")
    keep_logs(cluster, output_dir / "operation_logs")
    if own_books.created:
        _take_off_sale(cluster, own_books.created, progress)
    return report


def _take_off_sale(cluster: Cluster, items: Sequence[str], progress: Progress) -> None:
    """A failure leaves the verdicts as they are."""
    try:
        with Store(cluster.frontends(), token=cluster.operator_token()) as operator:
            for item in items:
                operator.change(item, on_sale=False)
    except (StoreError, FaultInjectionError) as error:
        progress(f"{', '.join(items)} may still be on sale: {error}")


def _is_named(scenario: Scenario, names: Sequence[str]) -> bool:
    """Whether `names` selects the scenario by its name or number, rather than by a range."""
    numbers = [int(name) for name in names if name.isdecimal()]
    return scenario.name in names or scenario.number in numbers


def _foreign(scenario: Scenario, store: StoreProfile, cluster: Cluster) -> str:
    """Why a scenario does not apply to this kind of store, or an empty string."""
    if scenario.fresh_store and store.edition != BOOKSTORE:
        return BOOKS
    return scenario.unsupported(cluster)


def _obstacle(scenario: Scenario, store: StoreProfile, options: Options, *, named: bool) -> str:
    """Why a scenario cannot run, or an empty string. Scenarios 1-8 buy the store's own books, so
    they run on a used store only if they are named."""
    why = scenario.needs.unmet(store, options)
    if scenario.fresh_store and not why and not options.new_store:
        return store.used(() if named else books.ALL)
    return why


def _impossible(scenario: Scenario, why: str) -> Scenario:
    """A scenario that gets the verdict "not shown" instead of injecting its fault."""

    def refuse(_context: ScenarioContext) -> None:
        raise NotPossibleError(why)

    refuse.__doc__ = scenario.run.__doc__
    return dataclasses.replace(scenario, run=refuse)


def _line(result: ScenarioResult) -> str:
    parts = [f"{result.number:2} {result.name}: {result.verdict}", f"{result.seconds:.1f} s"]
    gap = result.figures.get("longest_gap_s")
    if isinstance(gap, float):
        parts.append(f"write downtime {gap:.2f} s")
    failed = [found for found in result.checks + result.evidence if not found.passed]
    bad = [found.detail if found.name == _POSSIBLE else found.name for found in failed]
    if bad or result.error:
        parts.append("; ".join([*bad, *result.error.splitlines()[:1]]))
    if result.skipped:
        parts.append(f"not judged: {'; '.join(result.skipped)}")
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
) -> bool:
    """Run one scenario, and then check the store's state, even if the scenario raised an error.
    Returns False if the store was in no state to begin it."""
    began, result = time.monotonic(), context.result
    before: list[Digest] = []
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
        _attempt(context, lambda: check_store(context, audit, before[0]))
    if CHECKED not in result.figures:
        result.figures["store"] = "not checked"
    result.seconds = time.monotonic() - began
    operations = context.recorder.operations()
    result.timeline = context.timeline.to_plain(operations)
    if history_file:
        history.write(context.output / history_file, operations)
        result.history = history_file
    return bool(before)


def _attempt(context: ScenarioContext, part: Callable[[], object]) -> None:
    """Run one phase of a scenario, and record any exception in `context.result`."""
    try:
        part()
    except NotPossibleError as error:
        context.evidence(_POSSIBLE, shown=False, detail=str(error))
    except Exception as error:  # noqa: BLE001 (the later scenarios run after any error)
        frames = traceback.extract_tb(error.__traceback__)[-TRACE_FRAMES:]
        trace = [f"  {Path(frame.filename).name}:{frame.lineno} {frame.line}" for frame in frames]
        lines = [f"{type(error).__name__}: {error}", *trace]
        context.result.error = "\n".join([*context.result.error.splitlines(), *lines])


def prepare(context: ScenarioContext, audit: StoreAudit, *, allow_dead_replica: bool) -> Digest:
    """Restart dead processes, unless `allow_dead_replica`. Returns the catalog's state before the
    scenario."""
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
