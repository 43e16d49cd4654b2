"""The kill loop: random kills, pauses and restarts of replicas of both groups, under load.

It has two forms. Waiting: one fault at a time; before the next one every replica is a voter and
caught up again, and purchases have gone on. This checks safety and that the store heals. Without
waiting: faults at random moments, also of majorities. This checks safety alone, after every replica
runs again.
"""

from __future__ import annotations

import random
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from emporium.client.http_client import StoreError
from emporium.contracts.roles import GROUPS
from emporium.lab.checkers import history
from emporium.lab.cluster.port import (
    KILL,
    PAUSE,
    Cluster,
    DeadlinePassedError,
    FaultInjectionError,
    modes_of,
)
from emporium.lab.report.results import Report, ScenarioResult
from emporium.lab.scenarios.context import NotPossibleError, Options, ScenarioContext
from emporium.lab.scenarios.post_run_checks import StoreAudit, check_store
from emporium.lab.scenarios.runner import finish, keep_logs, prepare

ROUND_PURCHASES = 10
"""Purchases between two faults of the waiting form."""
SHORTEST_S, LONGEST_S = 0.1, 1.5
"""The duration of a fault; without waiting, the time between two faults."""


@dataclass(frozen=True, slots=True)
class _Fault:
    """A fault that was drawn at random."""

    name: str
    action: str  # KILL or PAUSE
    seconds: float

    def __str__(self) -> str:
        """The fault as the progress shows it."""
        return f"{self.action} {self.name} for {self.seconds:.1f} s"


def _wait(seconds: float) -> None:
    threading.Event().wait(seconds)


def _end(context: ScenarioContext, fault: _Fault) -> None:
    (context.cluster.start if fault.action == KILL else context.cluster.resume)(fault.name)


def _begin(context: ScenarioContext, fault: _Fault) -> None:
    (context.cluster.kill if fault.action == KILL else context.cluster.pause)(fault.name)


def _draw(context: ScenarioContext, chance: random.Random, names: list[str]) -> _Fault:
    actions = sorted({KILL, PAUSE} & context.cluster.injectable())
    return _Fault(
        chance.choice(names), chance.choice(actions), chance.uniform(SHORTEST_S, LONGEST_S)
    )


def _one_at_a_time(
    context: ScenarioContext, chance: random.Random, names: list[str], count: int
) -> None:
    gaps = []
    for number in range(1, count + 1):
        fault = _draw(context, chance, names)
        context.progress(f"{number:3}/{count} {fault}")
        began = time.monotonic()
        _begin(context, fault)
        try:
            _wait(fault.seconds)
        finally:
            _end(context, fault)
        context.wait_healthy()
        context.wait_for_purchases(ROUND_PURCHASES)
        gaps.append(time.monotonic() - began)
    context.check(
        "every replica is a voter again after each fault", passed=True, detail=f"{count} faults"
    )
    context.result.figures["longest_round_s"] = max(gaps, default=0.0)


def _without_waiting(
    context: ScenarioContext, chance: random.Random, names: list[str], count: int
) -> None:
    broken: dict[str, _Fault] = {}
    try:
        begun = 0
        while begun < count:
            name = chance.choice(names)
            if name in broken:
                context.progress(f"{begun:3}/{count} end of the fault at {name}")
                _end(context, broken.pop(name))
            else:
                begun += 1
                fault = _draw(context, chance, [name])
                context.progress(f"{begun:3}/{count} {fault.action} {name}")
                _begin(context, fault)
                broken[name] = fault
            _wait(chance.uniform(SHORTEST_S, LONGEST_S))
    finally:
        for fault in broken.values():
            _end(context, fault)
    context.wait_healthy()


def run(
    cluster: Cluster,
    n: int,
    seed: int,
    waiting: bool,  # noqa: FBT001 (one of the two forms; callers may name it)
    output_dir: Path = Path("output"),
    progress: Callable[[str], None] = print,
    options: Options | None = None,
) -> Report:
    """Inject `n` faults that are drawn from `seed`. The report is `kill-loop.html`, `.md`
    and `.json` in `output_dir`."""
    output_dir.mkdir(parents=True, exist_ok=True)
    form = "waiting" if waiting else "without waiting"
    summary = f"{n} faults of random replicas of both groups, {form}, seed {seed}."
    report = Report(f"Emporium kill loop: {modes_of(cluster)}")
    result = ScenarioResult(1, f"kill-loop, {form}", summary)
    report.results.append(result)
    context = ScenarioContext(cluster, options or Options(), result, output_dir, progress)
    began = time.monotonic()
    try:
        _play(context, n, random.Random(seed), waiting=waiting)
    except NotPossibleError as error:
        context.evidence("the faults can be made", shown=False, detail=str(error))
    except (DeadlinePassedError, FaultInjectionError, StoreError, OSError, KeyError) as error:
        result.error = f"{type(error).__name__}: {error}"
    result.seconds = time.monotonic() - began
    result.history = "history-kill-loop.jsonl"
    operations = context.recorder.operations()
    result.timeline = context.timeline.to_plain(operations)
    history.write(output_dir / result.history, operations)
    report.write(output_dir, "kill-loop")
    keep_logs(cluster, output_dir / "operation_logs")
    return report


def _play(context: ScenarioContext, n: int, chance: random.Random, *, waiting: bool) -> None:
    context.needs(KILL)
    audit = StoreAudit()
    initial, ordered = prepare(context, audit, allow_dead_replica=False)
    before = _groups(context)
    load = context.start_load()
    try:
        (_one_at_a_time if waiting else _without_waiting)(context, chance, sorted(before), n)
        load.wait_acknowledged(context.options.purchases, context.options.load_s, since=0)
    finally:
        finish(context)
    after = _groups(context)
    changed = [name for name, state in after.items() if state != before.get(name)]
    context.evidence("replicas have new epochs or processes", changed, ", ".join(changed))
    check_store(context, audit, initial, ordered)


def _groups(context: ScenarioContext) -> dict[str, tuple[int, str]]:
    """The epoch and the process of each replica of both groups, once all are healthy."""
    return {r.name: (r.epoch, r.process) for r in context.wait_healthy() if r.role in GROUPS}
