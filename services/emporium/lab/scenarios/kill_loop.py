"""The kill loop: random kills, pauses and restarts of replicas of both groups, under load.

With `waiting`, it injects one fault at a time, and then waits until every replica is a caught-up
voter and purchases have resumed. This checks safety and recovery. Without `waiting`, faults overlap
at random and may take down a majority. This checks only safety, once every replica is running
again.
"""

import random
import threading
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

from emporium.core.contracts.roles import GROUPS
from emporium.lab.cluster.port import KILL, PAUSE, Cluster, MemberStatus, modes_of
from emporium.lab.faults import kinds
from emporium.lab.faults.runner import Outage
from emporium.lab.report.results import Report, ScenarioResult
from emporium.lab.scenarios.context import Options, ScenarioContext
from emporium.lab.scenarios.runner import Scenario, keep_logs, play, show_kinds
from emporium.lab.scenarios.store_audit import StoreAudit

ROUND_PURCHASES = 10
"""The number of purchases to wait for between two faults, with `waiting`."""
SHORTEST_S, LONGEST_S = 0.1, 1.5
"""The range of a fault's duration or, without `waiting`, of the time between two actions."""
_KINDS = {KILL: kinds.kill, PAUSE: kinds.pause}


def _wait(seconds: float) -> None:
    threading.Event().wait(seconds)


def _draw(
    context: ScenarioContext, rng: random.Random, targets: list[MemberStatus]
) -> tuple[MemberStatus, str, float]:
    """Choose a random target, kind of fault and duration in seconds. Reordering these draws would
    change the faults that a given random seed produces."""
    actions = sorted(_KINDS.keys() & context.cluster.injectable())
    return rng.choice(targets), rng.choice(actions), rng.uniform(SHORTEST_S, LONGEST_S)


def _one_at_a_time(
    context: ScenarioContext, rng: random.Random, targets: list[MemberStatus], count: int
) -> None:
    gaps = []
    for number in range(1, count + 1):
        target, action, seconds = _draw(context, rng, targets)
        context.progress(f"{number:3}/{count} {action} {target.name} for {seconds:.1f} s")
        with context.outage(_KINDS[action](context.cluster), target) as outage:
            _wait(seconds)
        context.wait_for_purchases(ROUND_PURCHASES)
        gaps.append(time.monotonic() - outage.began_s)
    context.check(
        "every replica is a voter again after each fault", passed=True, detail=f"{count} faults"
    )
    context.result.figures["longest_round_s"] = max(gaps, default=0.0)


def _without_waiting(
    context: ScenarioContext, rng: random.Random, targets: list[MemberStatus], count: int
) -> None:
    broken: dict[str, Outage] = {}
    try:
        begun = 0
        while begun < count:
            target = rng.choice(targets)
            if target.name in broken:
                context.progress(f"{begun:3}/{count} recover {target.name}")
                context.recover(broken.pop(target.name))
            else:
                begun += 1
                _, action, _ = _draw(context, rng, [target])
                context.progress(f"{begun:3}/{count} {action} {target.name}")
                broken[target.name] = context.inject(_KINDS[action](context.cluster), target)
            _wait(rng.uniform(SHORTEST_S, LONGEST_S))
        for outage in broken.values():
            context.recover(outage)
    finally:
        context.recover_all()


def run(
    cluster: Cluster,
    n: int,
    seed: int,
    waiting: bool,  # noqa: FBT001 (one of the two forms; callers may name it)
    output_dir: Path = Path("output"),
    progress: Callable[[str], None] = print,
    options: Options | None = None,
) -> Report:
    """Inject `n` random faults, which `seed` determines, and check the store. Writes the report to
    `kill-loop.html`, `.md` and `.json` in `output_dir`, and returns it."""
    output_dir.mkdir(parents=True, exist_ok=True)
    form = "waiting" if waiting else "without waiting"
    summary = f"Inject {n} faults into random catalog and order replicas ({form}, seed {seed})."
    report = Report(f"Emporium kill loop: {modes_of(cluster)}")
    result = ScenarioResult(1, f"kill-loop, {form}", summary)
    report.results.append(result)
    context = ScenarioContext(cluster, options or Options(), result, output_dir, progress)
    faults = partial(_inject, n=n, rng=random.Random(seed), waiting=waiting)
    scenario = Scenario(result.number, result.name, faults, under_load=True)
    play(context, scenario, StoreAudit(), "history-kill-loop.jsonl")
    show_kinds(result, progress)
    report.write(output_dir, "kill-loop")
    keep_logs(cluster, output_dir / "operation_logs")
    return report


def _inject(context: ScenarioContext, n: int, rng: random.Random, *, waiting: bool) -> None:
    context.needs(KILL)
    targets = _replicas(context)
    (_one_at_a_time if waiting else _without_waiting)(context, rng, targets, n)
    before = {r.name: (r.epoch, r.process) for r in targets}
    changed = [r.name for r in _replicas(context) if (r.epoch, r.process) != before.get(r.name)]
    context.evidence("replicas have new epochs or processes", changed, ", ".join(changed))


def _replicas(context: ScenarioContext) -> list[MemberStatus]:
    """The replicas of both groups, sorted by name, once all are healthy."""
    return sorted((r for r in context.wait_healthy() if r.role in GROUPS), key=lambda r: r.name)
