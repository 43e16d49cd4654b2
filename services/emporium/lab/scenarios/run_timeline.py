"""Records the timeline of a run: injected faults, cluster changes that frontends observed, and
purchases."""

import contextlib
import time
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, Final

from emporium.client.addresses import direct_request
from emporium.lab import downtime
from emporium.lab.checkers.history import Operation
from emporium.lab.cluster.port import Cluster, FaultInjectionError

GAP_MS: Final = 200
"""The shortest interval without a purchase that counts as write downtime, as in the web UI."""
MOST_BARS: Final = 240
BARS_MS: Final = (100, 200, 500, 1_000, 2_000, 5_000, 10_000, 30_000, 60_000, 300_000)
HISTORY_S: Final = 1.0
MARKS: Final = {
    "kill": "killed",
    "kill_all": "killed",
    "lose_disk": "killed, its disk lost",
    "start": "started",
    "pause": "paused",
    "resume": "resumed",
    "cut": "cut off",
    "delay": "delayed",
    "slow_disk": "disk slowed",
    "heal": "link and disk faults ended",
    "inject": "fault",
}
"""The timeline label of each `Cluster` method that injects or ends a fault."""
BUYER: Final = "buyer"
"""The name prefix of the background load's buyers. Only their purchases determine write
downtime."""


def purchase_bars(times_ms: Sequence[int], span_ms: int) -> dict[str, Any]:
    """A histogram of purchase times: the width of a bar (`bar_ms`), and the number of `purchases`
    in each bar."""
    bar_ms = next((ms for ms in BARS_MS if span_ms / ms <= MOST_BARS), BARS_MS[-1])
    bars = [0] * (span_ms // bar_ms + 1)
    for at in times_ms:
        bars[min(max(at // bar_ms, 0), len(bars) - 1)] += 1
    return {"bar_ms": bar_ms, "purchases": bars}


class RunTimeline:
    """Collects the events of one run. Times are ms since 1970."""

    def __init__(self, cluster: Cluster) -> None:
        """Start the timeline at the current time."""
        self.source = cluster
        self._wall_ms = time.time() * 1000 - time.monotonic() * 1000
        self._began = self._now()
        self._events: dict[tuple[int, str, str], dict[str, Any]] = {}
        marked: Any = _MarkedCluster(cluster, self._mark)
        self.cluster: Cluster = marked  # a proxy that records each fault

    def _now(self) -> int:
        return int(self._wall_ms + time.monotonic() * 1000)

    def _mark(self, method: str, call: Callable[..., Any], *places: Any, **more: Any) -> Any:
        """Call a fault method and record it. First fetch the cluster changes that the frontends
        have observed, because a frontend forgets them if the fault kills it."""
        self.look()
        at, found = self._now(), call(*places, **more)
        names, *rest = places or ("",)
        detail = " ".join(str(each) for each in (*rest, *more.values()))
        for name in [names] if isinstance(names, str) else names:
            self._add(at, name, MARKS[method], detail=detail, fault=True)
        return found

    def _add(self, at: int, process: str, what: str, **more: Any) -> None:
        self._events[at, process, what] = {"at": at, "process": process, "what": what, **more}

    def look(self) -> None:
        """Add the leader and health changes of the last ten minutes, from the first frontend that
        responds."""
        for url in self.source.frontends():
            with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
                answer = direct_request("GET", f"{url}/v1/cluster/history", timeout=HISTORY_S)
                for change in answer.json()["changes"]:
                    name = change["role"] + (f"-{change['id']}" if change["id"] >= 0 else "")
                    self._add(change["at"], name, change["what"], epoch=change["epoch"])
                return

    def _shown(self) -> list[dict[str, Any]]:
        """The events of the run, preceded by the earlier events that give each group's leader and
        each process's health at the start."""
        events = sorted(self._events.values(), key=lambda event: int(event["at"]))
        known = {
            event["process"].partition("-")[0]
            if event["what"] == "leader"
            else event["process"]: event
            for event in events
            if event["at"] < self._began and event["what"] in ("leader", "silent", "healthy")
        }
        return [*known.values(), *(event for event in events if event["at"] >= self._began)]

    def _processes(self) -> list[str]:
        """The names of all processes. If the platform is unreachable, take them from the events."""
        with contextlib.suppress(OSError, FaultInjectionError):
            return [replica.name for replica in self.source.replicas()]
        return sorted({name for _, name, _ in self._events if "-" in name})

    def to_plain(self, operations: Sequence[Operation]) -> dict[str, Any]:
        """The timeline as JSON objects, with times in ms since the run began: `events`, `purchases`
        per interval of `bar_ms`, and the periods of write downtime (`gaps`)."""
        self.look()
        began, ended = self._began, self._now()
        answers = sorted(
            (round(self._wall_ms + each.returned / 1e6) - began, each.process)
            for each in operations
            if each.acknowledged and each.returned is not None
        )
        bought = [at for at, process in answers if process.startswith(BUYER)]
        return {
            "began": began,
            "ms": ended - began,
            "processes": self._processes(),
            "events": [{**event, "at": event["at"] - began} for event in self._shown()],
            **purchase_bars([at for at, _ in answers], ended - began),
            "gaps": [list(gap) for gap in downtime.measure(bought, GAP_MS).intervals],
        }


class _MarkedCluster:
    """A proxy for a `Cluster` that routes the methods in `MARKS` through `mark`."""

    def __init__(self, cluster: Cluster, mark: Callable[..., Any]) -> None:
        self._cluster = cluster
        self._mark = mark

    def __getattr__(self, name: str) -> Any:
        found = getattr(self._cluster, name)
        return partial(self._mark, name, found) if name in MARKS else found
