"""A cluster view, history and event stream for browser tests, with states that are hard to produce
with real processes: paused and partitioned replicas, returning voters, past failovers."""

import threading
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any

Document = dict[str, Any]
PERIOD_S = 1.0
MINUTE = 60_000
GROUPS = ("order", "catalog")


def now_ms() -> int:
    """The wall clock."""
    return int(time.time() * 1000)


class ScriptedCluster:
    """What the page sees. A test changes the fields; viewers get them with the next event."""

    def __init__(self, *, rate: int = 42, history_ms: int = 4 * MINUTE) -> None:
        """`rate`: purchases a second of its customers."""
        self.changed = threading.Condition()
        self.rate, self.started = rate, now_ms()
        self.index = 1840
        self.epochs = {"order": 2, "catalog": 4}
        self.leaders: dict[str, int | None] = {"order": 0, "catalog": 1}
        self.faults: dict[str, list[Document]] = {}
        self.silent: set[str] = set()
        self.learners: dict[str, int] = {}  # by name: the log index at which it stands
        self.sides, self.clients = ["buy"], 4
        self.refuses_streams = False
        self.stream_lasts_s = 60.0
        self.request_timeout_ms = 5_000
        self.dead = False  # it answers nobody any more
        self.stopped_since: int | None = None
        self.health: Document = {"selling": True, "reason": "", "problems": [], "via": {}}
        self.modes = dict.fromkeys(GROUPS, "primary-backup")
        self.needs_token = False  # for the operator's routes
        self.kubectl: str | None = None
        self.unchecked_since: int | None = None  # 0: there was no check yet
        self.number = 0
        self.changes: list[Document] = []
        self.seconds: list[Document] = []
        self.gaps: list[Document] = []
        self.events: list[tuple[str, Document]] = []
        self.frontends = [self.frontend(0, "127.0.0.1:8000", own=True)]
        self._remember(history_ms)

    @staticmethod
    def frontend(number: int, address: str, *, own: bool = False) -> Document:
        """An element of `frontends`."""
        return {"id": number, "address": address, "healthy": True, "self": own, "viewers": 3}

    def _remember(self, length: int) -> None:
        """A history: order-2 was upgraded; catalog-0 was killed and came back, and sales stopped
        for 472 ms."""
        start = self.started - length
        killed = self.started - length // 2
        self.add("leader", "order", 0, start, epoch=2)
        self.add("leader", "catalog", 0, start, epoch=3)
        self.add("upgrade", "order", 2, killed - 60_000, epoch=2)
        self.add("kill", "catalog", 0, killed)
        self.add("silent", "catalog", 0, killed + 90, epoch=3)
        self.add("leader", "catalog", 1, killed + 160, epoch=4)
        self.add("start", "catalog", 0, killed + 31_000)
        self.add("healthy", "catalog", 0, killed + 31_600, epoch=4)
        self.gaps = [{"from": killed - 20, "to": killed + 452}]
        for at in range(start // 1000 * 1000, self.started, 1000):
            wave = (at // 1000 * 7919) % 11 - 5
            self.seconds.append(self.second(at, self.rate and max(0, self.rate + wave), wave))

    @staticmethod
    def second(at: int, purchases: int, wave: int = 0) -> Document:
        """An element of `seconds`."""
        times = {"p50_ms": 21 + wave / 2, "p99_ms": 44 + 3 * wave} if purchases else {}
        empty = {"p50_ms": None, "p99_ms": None}
        return {"at": at, "purchases": purchases, "refused": 0, "unknown": 0, **empty, **times}

    def add(self, what: str, role: str, number: int, at: int = 0, *, epoch: int = 0) -> None:
        """A change of the cluster, now or at a time of the past."""
        self.number += 1
        change = {"number": self.number, "at": at or now_ms(), "what": what, "role": role}
        change |= {"id": number, "epoch": epoch, "detail": None}
        self.changes.append(change)
        self.tell("change", change)

    def tell(self, name: str, document: Document) -> None:
        """Send an event to all viewers."""
        with self.changed:
            self.events.append((name, document))
            self.changed.notify_all()

    def follow(self, last: str | None = None) -> Iterator[tuple[str, Document]]:
        """The events of one stream after the change with this number, to its end."""
        sent, end = len(self.events), time.monotonic() + self.stream_lasts_s
        if last is not None:
            numbers = [each["number"] if name == "change" else 0 for name, each in self.events]
            sent = next((n for n, number in enumerate(numbers) if number > int(last)), sent)
        while not (self.refuses_streams or self.dead) and time.monotonic() < end:
            fresh = self.events[sent:]
            sent += len(fresh)
            yield from [*fresh, ("cluster", self.cluster())]
            with self.changed:
                if len(self.events) == sent:
                    self.changed.wait(PERIOD_S)

    def lead(self, role: str, replica: int | None) -> None:
        """Another replica leads, in a new epoch."""
        self.leaders[role] = replica
        self.epochs[role] += replica is not None
        self.add("leader", role, -1 if replica is None else replica, epoch=self.epochs[role])

    def replica(self, role: str, number: int) -> Document:
        """A row of the cluster."""
        name = f"{role}-{number}"
        faults = self.faults.get(name, [])
        healthy = name not in self.silent
        stands = self.learners.get(name)
        index = self.index if stands is None else stands
        epoch = self.epochs[role] - (stands is not None)
        runs = [[1, epoch - 1], [self.index - 800, epoch]]
        if stands is None:
            runs.append([self.index - 5, epoch])
        return {
            "role": role,
            "id": number,
            "address": f"127.0.0.1:80{11 if role == 'catalog' else 31}",
            "healthy": healthy,
            "leading": self.leaders[role] == number,
            "last_heartbeat_ms": 120 if healthy else 9000,
            "serving": healthy and stands is None,
            "leader": self.leaders[role],
            "epoch": epoch,
            "voter": stands is None,
            "caught_up": stands is None,
            "transferring": False,
            "shutting_down": False,
            "reaches_majority": healthy,
            "commit_index": index,
            "lag": self.index - index,
            "log": {"last": index, "commit": index, "runs": runs},
            "faults": faults,
        }

    def cluster(self) -> Document:
        """`/v1/cluster`."""
        cache = {"role": "cache", "id": 0, "address": "127.0.0.1:8001", "healthy": True}
        leaders = {
            role: None if leader is None else {"id": leader, "epoch": self.epochs[role]}
            for role, leader in self.leaders.items()
        }
        sales = {"purchases_per_second": 0 if self.stopped_since else self.rate}
        now = datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
        return {
            "store": "g",  # the group id in the fake heartbeats
            "replicas": [
                *(self.replica(role, number) for role in GROUPS for number in range(3)),
                {**cache, "leading": False, "last_heartbeat_ms": None},
            ],
            "frontends": self.frontends,
            "leaders": leaders,
            "health": self.health,
            "feature_level": 1,
            "nominated": {},
            "modes": self.modes,
            "edition": "bookstore",
            "sides": self.sides,
            "seen_by": {"role": "frontend", "id": self.frontends[0]["id"], "cache": "server"},
            "at": now,
            "sales": {**sales, "reads_per_second": 80, "p50_ms": 21, "p99_ms": 44}
            | {"stopped_since": self.stopped_since},
            "checks": self.checks(),
            "load": {"clients": self.clients},
            "currency": "$",
            "request_timeout_ms": self.request_timeout_ms,
            "controls": {
                "by": "supervisor",
                "actions": ["kill", "start", "pause", "resume", "cut", "heal", "delay"],
                "token": self.needs_token,
                "kubectl": self.kubectl,
            },
        }

    def checks(self) -> Document:
        """`checks` of the cluster."""
        if self.unchecked_since == 0:
            return dict.fromkeys(("lost", "double", "oversold", "replicas_equal", "at"))
        found = {"lost": 0, "double": 0, "oversold": 0, "replicas_equal": True}
        return found | {"at": self.unchecked_since or now_ms()}

    def history(self) -> Document:
        """`/v1/cluster/history`."""
        now = now_ms()
        start = self.seconds[0]["at"] if self.seconds else self.started
        found = {"from": max(start, now - 10 * MINUTE), "to": now, "changes": self.changes}
        return found | {"seconds": self.seconds, "gaps": self.gaps}

    def fault(self, action: str, target: str) -> None:
        """Do what the page's panel asks for, and let another replica lead where one died."""
        role, _, number = target.partition("-")
        self.add(action, role, int(number))
        if action in {"kill", "pause"}:
            self.silent.add(target)
            self.faults[target] = [{"kind": "dead" if action == "kill" else "paused"}]
            if self.leaders.get(role) == int(number):
                others = [each for each in range(3) if f"{role}-{each}" not in self.silent]
                self.lead(role, others[0] if len(others) > 1 else None)
        if action in {"start", "resume"}:
            self.silent.discard(target)
            self.faults.pop(target, None)

    def tick(self) -> None:
        """Add one second of background purchases to the history."""
        if not self.stopped_since:
            self.index += self.rate
            at = now_ms() // 1000 * 1000 - 1000
            self.seconds.append(self.second(at, self.rate, at // 1000 * 7919 % 11 - 5))
            self.tell("second", self.seconds[-1])
