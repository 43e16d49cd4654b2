"""Plays a lesson (a scripted fault demonstration of the web UI) in a thread of `emporium up`.

Each step waits until its effect is measured, and lasts long enough for the user to read its
caption. The verdict is computed by the store's frontends from the acknowledged purchases, the
ledger and every replica's digest.
"""

import contextlib
import threading
import time
from collections import deque
from collections.abc import Callable, Sequence
from http import HTTPStatus
from typing import Any, Final

from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.config.setting_kinds import Address
from emporium.core.ops.errors import NotServing
from emporium.core.ops.json_client import ask_json
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import (
    DeadlinePassedError,
    FaultInjectionError,
    MemberStatus,
    wait_until,
)
from emporium.lab.faults import kinds
from emporium.lab.faults.runner import Deadlines, FaultRunner
from emporium.lab.workload.load_process import LoadProcess
from emporium.local.errors import LocalError
from emporium.local.launcher import Launcher
from emporium.roles.frontend.ui import lessons
from emporium.roles.frontend.ui.lessons import LED, LESSONS, Lesson, Step

CLIENTS: Final = 4
PURCHASES: Final = 20
DEADLINE_S: Final = 60.0
ANSWER_S: Final = 5.0
READING_S: Final = 4.0
KEPT: Final = 64
RUNNING, PASSED, FAILED = "running", "passed", "failed"


class LessonPlayer:
    """Plays at most one lesson at a time. `report` is called after each change of `steps`."""

    def __init__(
        self,
        launcher: Launcher,
        load: LoadProcess,
        report: Callable[[], object],
    ) -> None:
        self.steps: deque[dict[str, object]] = deque(maxlen=KEPT)
        self._launcher, self._load, self._report = launcher, load, report
        self._reading_s = READING_S
        self._count = 0
        self._thread: threading.Thread | None = None
        self._stopping = threading.Event()
        cluster = LocalCluster(launcher)
        self._runner = FaultRunner(cluster, Deadlines(DEADLINE_S, DEADLINE_S))
        self._kinds = {
            lessons.KILL: kinds.kill(cluster),
            lessons.PAUSE: kinds.pause(cluster),
            lessons.CUT: kinds.FaultKind(self._isolate, lambda _: self._fault({"action": "heal"})),
        }

    def play(self, number: int, reading_s: float) -> None:
        """Begin a lesson, whose steps take at least `reading_s` each. Raises LocalError for an
        unknown lesson, for a lesson that this store cannot pass, or if one is already running."""
        lesson = next((each for each in LESSONS if each.number == number), None)
        if lesson is None:
            known = ", ".join(str(each.number) for each in LESSONS)
            raise LocalError(f"unknown scenario {number}; available: {known}")
        if self._thread is not None and self._thread.is_alive():
            raise LocalError("another scenario is already running")
        if reason := self._unmet(lesson):
            raise LocalError(f"scenario {number} {reason}")
        self._reading_s = reading_s
        self._thread = threading.Thread(
            target=self._play, args=(lesson,), name="lesson", daemon=True
        )
        self._thread.start()

    def stop(self) -> None:
        """Stop the lesson after its current step."""
        self._stopping.set()

    def _unmet(self, lesson: Lesson) -> str:
        """Why the store cannot pass. Every lesson ends by waiting for all replicas."""
        groups = {role: self._launcher.plan.of(role) for role in GROUPS}
        if reason := lesson.unmet({role: len(group) for role, group in groups.items()}):
            return reason
        names = [each.name for group in groups.values() for each in group]
        if stopped := [name for name in names if self._launcher.state(name) != "up"]:
            return f"requires all replicas to run; start or resume {', '.join(stopped)}"
        return ""

    # --- the thread ---

    def _play(self, lesson: Lesson) -> None:
        clients, began_ms = self._load.clients, time.time() * 1000
        try:
            for place, step in enumerate(lesson.steps, 1):
                began = time.monotonic()
                self._report_step(lesson, place, RUNNING)
                detail, good = self._do(step, began_ms)
                self._stopping.wait(self._reading_s - (time.monotonic() - began))
                self._report_step(lesson, place, PASSED if good else FAILED, detail)
                if not good or self._stopping.is_set():
                    return
        except (LocalError, DeadlinePassedError, FaultInjectionError) as error:
            self._report_step(lesson, place, FAILED, str(error))
        finally:
            self._runner.recover_all()
            self._load.run(clients)

    def _report_step(self, lesson: Lesson, place: int, state: str, detail: str = "") -> None:
        """Publish the state of step number `place` (counted from 1) to the web UI."""
        step = lesson.steps[place - 1]
        self._count += 1
        report: dict[str, object] = {
            "number": self._count,
            "scenario": lesson.number,
            "step": place,
            "steps": len(lesson.steps),
            "caption": step.caption,
            "state": state,
            "detail": detail or None,
            "verdict": detail if step.verb == lessons.VERDICT and state != RUNNING else None,
            "seed": 1,  # the random seed of the load
        }
        self.steps.append(report)
        self._report()

    def _do(self, step: Step, began_ms: float) -> tuple[str, bool]:
        """Run one step. Returns a description of the result, and whether the step passed."""
        runner = self._runner
        match step.verb:
            case lessons.VERDICT:
                return self._verdict(began_ms)
            case lessons.BUY:
                detail = self._sell()
            case lessons.LEADER:
                successors = runner.wait_failover(runner.active[-1])
                detail = ", ".join(f"{r.name} is the leader in epoch {r.epoch}" for r in successors)
            # Wait only for replicas, because the user may have stopped a cache or a frontend.
            case lessons.HEALTHY:
                runner.wait_healthy(*(r.name for role in GROUPS for r in runner.replicas(role)))
                detail = "all replicas are healthy"
            case lessons.START | lessons.RESUME | lessons.HEAL:
                outage = runner.active[-1]
                runner.recover(outage)
                detail = ", ".join(outage.names)
            case _:
                targets = [each for target in step.targets for each in self._resolve(target)]
                detail = ", ".join(runner.inject(self._kinds[step.verb], *targets).names)
        return detail, True

    def _resolve(self, target: str) -> list[MemberStatus]:
        """The replicas that a step's target names: all replicas of a role (`order`), or only its
        leader (`order-leader`). Raises DeadlinePassedError."""
        if target.endswith(LED):
            return [self._runner.primary(target.removesuffix(LED))]
        return self._runner.replicas(target)

    def _sell(self) -> str:
        if not self._get("/v1/items?limit=1")["items"]:
            raise LocalError("the store has no items to buy")
        before = self._orders()
        self._load.run(max(CLIENTS, self._load.clients))
        wait_until(
            lambda: self._orders() >= before + PURCHASES,
            DEADLINE_S,
            f"{PURCHASES} purchases succeed",
        )
        return f"{self._orders() - before} purchases so far"

    def _verdict(self, began_ms: float) -> tuple[str, bool]:
        """Stop the load, let the replicas converge, and read the frontends' consistency checks.
        Returns a summary of the result, and whether the lesson passed."""
        self._load.run(0)
        audit: dict[str, Any] = {}

        def conclusive() -> bool:
            with contextlib.suppress(LocalError):  # the frontends may still be reconnecting
                audit.update(self._get("/v1/audit"))
            # `good` is None while a replica restarts or transfers its leadership.
            return audit.get("good") is not None

        wait_until(conclusive, DEADLINE_S, "the audit covers all replicas")
        stopped_ms = time.time() * 1000
        wait_until(
            lambda: (self._cluster()["checks"]["at"] or 0) > stopped_ms,
            DEADLINE_S,
            "the consistency checks have run",
        )
        checks = self._cluster()["checks"]
        gaps = [
            each["to"] - each["from"]
            for each in self._get("/v1/cluster/history")["gaps"]
            if each["from"] > began_ms
        ]
        faults = {name: checks[name] for name in ("lost", "double", "oversold")}
        good = not any(faults.values()) and audit["good"]
        counts = "{lost} lost, {double} duplicate, {oversold} oversold".format_map(faults)
        downtime = f"longest write downtime {max(gaps)} ms" if gaps else "no write downtime"
        return f"{counts}; {downtime}", good

    # --- the frontends ---

    def _orders(self) -> int:
        newest = self._get("/v1/ledger?limit=1")["orders"]
        return int(newest[0]["number"]) if newest else 0

    def _cluster(self) -> dict[str, Any]:
        return self._get("/v1/cluster")

    def _get(self, path: str) -> dict[str, Any]:
        return self._ask("GET", path)

    def _isolate(self, names: Sequence[str]) -> None:
        """Partition replicas through a frontend, which cuts both ends of every link."""
        for name in names:
            self._fault({"action": "cut", "target": name})

    def _fault(self, wanted: dict[str, object]) -> None:
        try:
            self._ask("POST", "/v1/cluster/faults", wanted)
        except LocalError as error:
            raise FaultInjectionError(str(error)) from error

    def _ask(
        self, method: str, path: str, wanted: dict[str, object] | None = None
    ) -> dict[str, Any]:
        """Try each frontend in turn, and return the first successful response. Raises
        LocalError."""
        token, reason = self._launcher.folder.token(), ""
        for endpoint in self._launcher.plan.of("frontend"):
            address = Address(endpoint.host, endpoint.port)
            try:
                status, found = ask_json(address, method, path, token, ANSWER_S, wanted)
            except NotServing as error:
                reason = error.detail
                continue
            if status < HTTPStatus.MULTIPLE_CHOICES:
                return found
            reason = str(found.get("detail", status))
        raise LocalError(f"{method} {path} failed on every frontend: {reason}")
