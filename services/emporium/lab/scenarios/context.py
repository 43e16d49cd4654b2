"""The context of a scenario: the cluster, a client, the background load, and the results.

A scenario is a function of one `ScenarioContext`. It calls `check` for each condition that must
hold, `evidence` for the proof that its fault really happened, and the other methods for its
actions. If that proof is missing, the verdict is "not shown" instead of "passed".
"""

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from emporium.admin.inspect.findings import Finding
from emporium.client.shops import shop_of
from emporium.core.contracts.roles import GROUPS
from emporium.lab.checkers.history import Recorder
from emporium.lab.checkers.stray_orders import OrderAttempts
from emporium.lab.cluster.port import Cluster, DeadlinePassedError, MemberStatus
from emporium.lab.faults.runner import Deadlines, FaultRunner, Outage
from emporium.lab.report.results import ScenarioResult
from emporium.lab.scenarios.items import OWN_QUANTITIES
from emporium.lab.scenarios.run_timeline import RunTimeline
from emporium.lab.scenarios.transcript import Transcript
from emporium.lab.workload.customers import edition_of
from emporium.lab.workload.recording import Load, LoadSettings
from emporium.lab.workload.store import ClientLog, Store


@dataclass(frozen=True, slots=True)
class Options:
    """The sizes and deadlines of a run. Times are in seconds."""

    purchases: int = 500  # the minimum number of acknowledged background purchases
    before: int = 60  # purchases to wait for before the fault
    during: int = 40  # purchases to wait for while the fault lasts
    healthy_s: float = 60.0  # how long to wait until all replicas are voters, caught up and serving
    takeover_s: float = 30.0  # how long to wait until a group has a new leader
    load_s: float = 120.0  # how long to wait until the load has made the required purchases
    settle_s: float = 30.0  # how long to wait until the replicas are equal
    longest_gap_s: float = 0.0  # the maximum allowed write downtime; 0 for no limit
    repeats: int = 1  # how often to inject each fault whose write downtime is measured
    rolling_purchases: int = 5000  # purchases to make while each pod is deleted in turn
    next_tag: str = ""  # the tag of images with the next wire protocol version
    load: LoadSettings = field(default_factory=LoadSettings)
    hold_s: float = 4.0  # how long to watch for a failback that must not happen
    volumes: bool = True  # whether a killed replica keeps its data
    new_store: bool = False  # nobody has changed its books, so wrong books are a failure
    shared: bool = False  # other clients may use the store meanwhile


@dataclass(slots=True)
class OwnBooks:
    """The items that a run buys instead of a shared bookstore's books."""

    needed: bool = False  # other clients have placed orders
    items: dict[str, str] = field(default_factory=dict)  # the latest, by the book's number
    created: list[str] = field(default_factory=list)


class NotPossibleError(Exception):
    """The cluster cannot inject a scenario's fault, and was left unchanged. The scenario gets the
    verdict "not shown", with this message as the reason."""


class ScenarioContext(FaultRunner):
    """Extends `FaultRunner` with one scenario's clients and the results of its checks."""

    def __init__(
        self,
        cluster: Cluster,
        options: Options,
        result: ScenarioResult,
        output: Path,
        progress: Callable[[str], None],
        memory: dict[str, MemberStatus] | None = None,
    ) -> None:
        """`progress` prints a progress line. The scenarios of a run share `memory`, so that a
        scenario can restart and verify a replica that the previous scenario killed."""
        self.timeline = RunTimeline(cluster)
        deadlines = Deadlines(options.takeover_s, options.healthy_s, options.settle_s)
        super().__init__(self.timeline.cluster, deadlines)
        self.options = options
        self.result = result
        self.transcript = Transcript(self.cluster, result, options.settle_s)
        self.output = output
        self.progress = progress
        self.recorder = Recorder()
        self.log = ClientLog(output / "client_log")
        self.load: Load | None = None
        self.all_answered = False  # whether every request of the load must get a response
        # Items on which clients outside the recorded history place holds, so that the history alone
        # cannot explain their stock.
        self.items_with_holds: set[str] = set()
        # By the name of a check: the items that other clients must leave alone for it to hold.
        self.assumed_untouched: dict[str, Collection[str]] = {}
        # By the name of a check: the item that other clients must not order during this scenario.
        self.assumed_unordered: dict[str, str] = {}
        self.attempts = OrderAttempts()
        # The paths of the requests that the history lacks, and that were served on an order route
        # without creating an order.
        self.served_without_order: list[str] = []
        # By process, when the scenario began: the requests that could have created an order.
        self.order_requests_before: dict[tuple[str, str], int] = {}
        self.orders_before = 0  # the number of orders when the scenario began
        self.processes_before: dict[str, str] = {}  # by the name of each replica
        self.books = OwnBooks()  # a run replaces it with one that its scenarios share
        # The status of each killed replica before the kill, by name.
        self.memory = {} if memory is None else memory

    # --- findings ---

    def check(
        self, name: str, passed: object, detail: str = "", *, untouched: Collection[str] = ()
    ) -> None:
        """Add the result of a condition that must hold. If other clients of a shared store turn out
        to have ordered or changed one of the items `untouched`, a failure counts as skipped."""
        self.result.checks.append(Finding(name, bool(passed), detail))
        self.assumed_untouched[name] = untouched

    def check_cases(self, finding: Finding, cases: object) -> None:
        """Add a check of some `cases`, such as the orders. If there were none, its success proves
        nothing, and only its name is recorded."""
        if cases or not finding.passed:
            self.result.checks.append(finding)
        else:
            self.result.without_cases.append(finding.name)

    def evidence(self, name: str, shown: object, detail: str = "") -> None:
        """Add proof that the fault happened; without it the scenario is "not shown"."""
        self.result.evidence.append(Finding(name, bool(shown), detail))

    def needs(self, *faults: str) -> None:
        """Raise NotPossibleError when the cluster can't inject one of the faults."""
        missing = sorted(set(faults) - self.cluster.injectable())
        if missing:
            raise NotPossibleError(
                f"this cluster does not support these faults: {', '.join(missing)}"
            )

    def replicated_groups(self) -> list[str]:
        """The groups that have followers."""
        return [role for role in GROUPS if len(self.replicas(role)) > 1]

    # --- clients ---

    def store(self, name: str = "Client0", *, logged: bool = True, recorded: bool = True) -> Store:
        """Create a client that starts at the first frontend, and can fail over to the others."""
        return Store(
            self.cluster.frontends(),
            name=name,
            log=self.log if logged else None,
            recorder=self.recorder if recorded else None,
        )

    def operator(self) -> Store:
        """A client with the operator's token."""
        return Store(self.cluster.frontends(), token=self.cluster.operator_token())

    def start_load(self) -> Load:
        """Start the background load and wait for its first purchases. Its clients also sell, and
        use carts, holds and cancellations, where the store lets them. Raises StoreError."""
        frontends = self.cluster.frontends()
        sells = bool(shop_of(edition_of(frontends)).side)
        settings = self.options.load
        if self.options.shared:
            settings = replace(settings, quantities=OWN_QUANTITIES)
        self.load = Load(
            frontends,
            self.recorder,
            settings,
            sells=sells,
            operator_token=self.cluster.operator_token,
        )
        self.load.start()
        self.load.wait_acknowledged(self.options.before, self.options.load_s, since=0)
        return self.load

    def wait_for_purchases(self, more: int = 0) -> None:
        """Wait for `more` further background purchases (default: `options.during`)."""
        if self.load is not None:
            self.load.wait_acknowledged(more or self.options.during, self.options.load_s)

    # --- evidence of faults ---

    def expect_evidence(self, name: str, shown: Callable[[], object]) -> None:
        """Wait until `shown` is true, and add the outcome as evidence."""
        try:
            self.cluster.wait_until(shown, self.options.settle_s, name)
        except DeadlinePassedError as error:
            self.evidence(name, shown=False, detail=str(error))
        else:
            self.evidence(name, shown=True)

    def expect_failover(self, outage: Outage) -> list[MemberStatus]:
        """Wait for the successors of the affected leaders, and add their epochs as evidence."""
        successors = self.wait_failover(outage)
        for before, after in zip(outage.leaders, successors, strict=True):
            self.new_epoch(before.role, before, after)
        return successors

    def all_restarted(self, outage: Outage) -> None:
        """Add evidence that every target has recovered as a new process."""
        for before, after in zip(outage.targets, outage.recovered, strict=True):
            self.new_process(before, after)

    def all_gone(self, victims: Sequence[MemberStatus]) -> None:
        """Add evidence that these processes have ended, even if they have since been restarted."""
        names = {victim.name: victim.process or str(victim.pid) for victim in victims}
        now = {r.name: r for r in self.cluster.replicas() if r.name in names}
        alive = [n for n, r in now.items() if r.answers and names[n] == (r.process or str(r.pid))]
        self.evidence(
            f"{', '.join(names)} killed",
            not alive,
            f"still running: {', '.join(alive)}"
            if alive
            else f"process {', '.join(names.values())}",
        )

    def new_process(self, before: MemberStatus, after: MemberStatus) -> None:
        """Add evidence that the member has restarted as a new process."""
        old, new = before.process or before.pid, after.process or after.pid
        self.evidence(f"{before.name} is a new process", new and new != old, f"{old} → {new}")

    def new_epoch(self, role: str, before: MemberStatus, after: MemberStatus) -> None:
        """Add evidence that a group has a leader with a newer epoch than before."""
        self.evidence(
            f"{role} has a new epoch",
            after.epoch > before.epoch,
            f"{before.name} in epoch {before.epoch} → {after.name} in epoch {after.epoch}",
        )
