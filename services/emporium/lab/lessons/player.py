"""Plays a lesson against the running store, in a thread of its supervisor.

Each step waits until its effect is measured, and long enough to be read. The verdict is computed by
the store's frontends: from the acknowledged purchases, the ledger and every replica's digest.
"""

from __future__ import annotations

import contextlib
import threading
import time
from collections import deque
from collections.abc import Callable
from http import HTTPStatus
from typing import Any, Final

from emporium.frontend.ui import lessons
from emporium.frontend.ui.lessons import LED, LESSONS, Lesson, Step
from emporium.lab.cluster.port import DeadlinePassedError, wait_until
from emporium.lab.workload.load_process import LoadProcess
from emporium.local.errors import LocalError
from emporium.local.launcher import Launcher
from emporium.local.readiness import status_of
from emporium.ops.config.setting_kinds import Address
from emporium.ops.errors import NotServing
from emporium.ops.json_client import ask_json

CLIENTS: Final = 4
PURCHASES: Final = 20
DEADLINE_S: Final = 60.0
ANSWER_S: Final = 5.0
READING_S: Final = 4.0
KEPT: Final = 64
RUNNING, PASSED, FAILED = "running", "passed", "failed"


class LessonPlayer:
    """At most one lesson at a time. `report` is called after each change of `steps`."""

    def __init__(
        self,
        launcher: Launcher,
        load: LoadProcess,
        report: Callable[[], object],
    ) -> None:
        """No lesson is played."""
        self.steps: deque[dict[str, object]] = deque(maxlen=KEPT)
        self._launcher, self._load, self._report = launcher, load, report
        self._reading_s = READING_S
        self._count = 0
        self._thread: threading.Thread | None = None
        self._stopping = threading.Event()
        self._named: dict[str, str] = {}  # the replica for which `order-leader` stands
        self._epochs: dict[str, int] = {}
        self._is_cut = False

    def play(self, number: int, reading_s: float) -> None:
        """Begin a lesson, whose steps take at least `reading_s` each. Raises LocalError for an
        unknown one, and while another is played."""
        lesson = next((each for each in LESSONS if each.number == number), None)
        if lesson is None:
            known = ", ".join(str(each.number) for each in LESSONS)
            raise LocalError(f"there is no scenario {number} to be played; there are: {known}")
        if self._thread is not None and self._thread.is_alive():
            raise LocalError("another scenario is being played")
        self._reading_s = reading_s
        self._thread = threading.Thread(
            target=self._play, args=(lesson,), name="lesson", daemon=True
        )
        self._thread.start()

    def stop(self) -> None:
        """End with the present step."""
        self._stopping.set()

    # --- the thread ---

    def _play(self, lesson: Lesson) -> None:
        self._named.clear()
        clients, began_ms = self._load.clients, time.time() * 1000
        try:
            for place, step in enumerate(lesson.steps, 1):
                began = time.monotonic()
                self._tell(lesson, place, RUNNING)
                detail, good = self._do(step, began_ms)
                self._stopping.wait(self._reading_s - (time.monotonic() - began))
                self._tell(lesson, place, PASSED if good else FAILED, detail)
                if not good or self._stopping.is_set():
                    return
        except (LocalError, DeadlinePassedError) as error:
            self._tell(lesson, place, FAILED, str(error))
        finally:
            self._mend()
            self._load.run(clients)

    def _tell(self, lesson: Lesson, place: int, state: str, detail: str = "") -> None:
        step = lesson.steps[place - 1]
        self._count += 1
        told: dict[str, object] = {
            "number": self._count,
            "scenario": lesson.number,
            "step": place,
            "steps": len(lesson.steps),
            "caption": step.caption,
            "state": state,
            "detail": detail or None,
            "verdict": detail if step.verb == lessons.VERDICT and state != RUNNING else None,
            "seed": 1,  # of the load's random choices
        }
        self.steps.append(told)
        self._report()

    def _do(self, step: Step, began_ms: float) -> tuple[str, bool]:
        """Do one step: what was measured, and whether it is good."""
        match step.verb:
            case lessons.BUY:
                return self._sell(), True
            case lessons.LEADER:
                return ", ".join(self._new_leader(role) for role in step.targets), True
            case lessons.HEALTHY:
                return self._wait_healthy(), True
            case lessons.HEAL:
                self._heal()
                return "", True
            case lessons.VERDICT:
                return self._verdict(began_ms)
        names = self._names(step)
        if step.verb == lessons.CUT:
            self._is_cut = True
            for name in names:
                self._fault({"action": "cut", "target": name})
        else:
            action = getattr(self._launcher, step.verb)
            for name in names:
                action(name)
        return ", ".join(names), True

    def _names(self, step: Step) -> list[str]:
        """The processes that a step is about. The epochs before it are remembered."""
        found: list[str] = []
        for target in step.targets:
            role = target.removesuffix(LED)
            if step.verb in (lessons.KILL, lessons.PAUSE, lessons.CUT):
                name, self._epochs[role] = self._leader(role)
                self._named.setdefault(target, name)
            if target.endswith(LED):
                found.append(self._named[target])
            else:
                found += [endpoint.name for endpoint in self._launcher.plan.of(target)]
        return found

    def _leader(self, role: str) -> tuple[str, int]:
        """The name and the epoch of a group's leader. Raises LocalError."""
        found = [
            (int(status.get("epoch", 0)), endpoint.name)
            for endpoint in self._launcher.plan.of(role)
            if self._launcher.state(endpoint.name) == "up"
            and (status := status_of(endpoint))
            and status.get("leading")
        ]
        if not found:
            raise LocalError(f"{role} has no leader")
        epoch, name = max(found)
        return name, epoch

    def _new_leader(self, role: str) -> str:
        began, found = time.monotonic(), list[str]()

        def led() -> bool:
            try:
                name, epoch = self._leader(role)
            except LocalError:
                return False
            found[:] = [name]
            return epoch > self._epochs[role]

        wait_until(led, DEADLINE_S, f"{role} has a new leader")
        return f"{found[0]} leads after {(time.monotonic() - began) * 1000:.0f} ms"

    def _wait_healthy(self) -> str:
        def healthy() -> bool:
            rows = self._cluster()["replicas"]
            groups = [row for row in rows if row["role"] != "cache"]
            return bool(groups) and all(row.get("serving") and row.get("voter") for row in groups)

        wait_until(healthy, DEADLINE_S, "all replicas vote and serve")
        return "all replicas vote and serve"

    def _sell(self) -> str:
        before = self._orders()
        self._load.run(max(CLIENTS, self._load.clients))
        wait_until(
            lambda: self._orders() >= before + PURCHASES, DEADLINE_S, f"{PURCHASES} purchases"
        )
        return f"{self._orders() - before} purchases so far"

    def _verdict(self, began_ms: float) -> tuple[str, bool]:
        """Stop the load, let the replicas come to rest, and read the verdict."""
        self._load.run(0)
        audit: dict[str, Any] = {}

        def conclusive() -> bool:
            audit.update(self._get("/v1/audit"))
            return audit["good"] is not None  # None while a replica restarts or hands over

        wait_until(conclusive, DEADLINE_S, "an audit of all replicas")
        stopped_ms = time.time() * 1000
        wait_until(
            lambda: (self._cluster()["checks"]["at"] or 0) > stopped_ms, DEADLINE_S, "a new check"
        )
        checks = self._cluster()["checks"]
        gaps = [
            each["to"] - each["from"]
            for each in self._get("/v1/cluster/history")["gaps"]
            if each["from"] > began_ms
        ]
        faults = {name: checks[name] for name in ("lost", "double", "oversold")}
        good = not any(faults.values()) and audit["good"]
        counts = ", ".join(f"{count} {name}" for name, count in faults.items())
        longest = f"nobody could buy for {max(gaps)} ms" if gaps else "somebody could always buy"
        return f"{counts}; at the longest {longest}" if gaps else f"{counts}; {longest}", good

    def _mend(self) -> None:
        """Leave nothing broken behind, whatever happened."""
        if self._is_cut:
            with contextlib.suppress(LocalError):
                self._heal()
        for name in self._named.values():
            state = self._launcher.state(name)
            try:
                if state == "paused":
                    self._launcher.resume(name)
                elif state == "dead":
                    self._launcher.start(name)
            except LocalError:
                continue

    def _heal(self) -> None:
        self._fault({"action": "heal"})
        self._is_cut = False

    # --- the frontends ---

    def _orders(self) -> int:
        newest = self._get("/v1/ledger?limit=1")["orders"]
        return int(newest[0]["number"]) if newest else 0

    def _cluster(self) -> dict[str, Any]:
        return self._get("/v1/cluster")

    def _get(self, path: str) -> dict[str, Any]:
        return self._ask("GET", path)

    def _fault(self, wanted: dict[str, object]) -> None:
        self._ask("POST", "/v1/cluster/faults", wanted)

    def _ask(
        self, method: str, path: str, wanted: dict[str, object] | None = None
    ) -> dict[str, Any]:
        """The answer of the first frontend that gives a good one. Raises LocalError."""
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
        raise LocalError(f"no frontend answers {path}: {reason}")
