"""A `Cluster` that injects faults into the fake store, for tests of the scenarios."""

import json
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import Any

from emporium.core.contracts.messages.audit_requests import AskSummary, StateSummary
from emporium.lab.cluster import port as cluster
from emporium.lab.cluster.port import MemberStatus
from tests.support.fakes.fake_replicas import FLAPS, NO_FAILBACK, NO_FAULT, Process, ReplicatedStore
from tests.support.fakes.fake_server import serve


class FakeCluster:
    """The `Cluster` port for a `ReplicatedStore`."""

    def __init__(self, store: ReplicatedStore) -> None:
        self.store = store
        self._injectable = frozenset(
            {cluster.KILL, cluster.PAUSE, cluster.LOSE_DISK, cluster.CUT, cluster.SLOW_DISK}
        )

    @classmethod
    @contextmanager
    def open(cls, bug: str = "", edition: str = "bookstore") -> Iterator[FakeCluster]:
        """A running fake store."""
        store = ReplicatedStore(bug, edition)
        with ExitStack() as servers:
            for name, process in store.processes.items():
                if process.role != "order":
                    process.address = servers.enter_context(serve(partial(store.handle, name)))
            yield cls(store)

    def without(self, fault: str) -> FakeCluster:
        """Make one fault impossible. Returns this cluster."""
        self._injectable -= {fault}
        return self

    def injectable(self) -> frozenset[str]:
        return self._injectable

    def frontends(self) -> list[str]:
        return [f"http://{self.store.processes[f'frontend-{n}'].address}" for n in (0, 1)]

    def cache_mode(self) -> str:
        return "server"

    def operator_token(self) -> str:
        return ""

    def replicas(self, role: str = "") -> list[MemberStatus]:
        with self.store.lock:
            if self.store.bug == FLAPS:
                self.store.elect()
            return [self._replica(p) for p in self.store.processes.values() if role in ("", p.role)]

    def _replica(self, process: Process) -> MemberStatus:
        store = self.store
        answers = bool(process.pid) and not process.paused
        plain = (process.name, process.role, process.replica, process.address, process.pid, "")
        if not answers or process.role not in cluster.GROUPS:
            return MemberStatus(*plain, answers)
        return MemberStatus(
            *plain,
            answers,
            leading=store.primaries[process.role] == process.name and store.serves(process.role),
            epoch=process.epoch,
            voter=True,
            caught_up=True,
            serving=True,
            incarnation=process.incarnation,
            impaired=store.impaired(process.name),
        )

    def pods(self, role: str) -> dict[str, bool]:
        return {p.name: True for p in self.store.processes.values() if p.role == role and p.pid}

    def secret_generations(self) -> tuple[int, int]:
        raise cluster.FaultInjectionError("a fake store has no secrets")

    def reachable(self) -> bool:
        return True

    def kill(self, name: str, signal: int = 9) -> None:
        assert signal in (9, 15)
        with self.store.lock:
            if self.store.bug != NO_FAULT:
                self.store.processes[name].pid = 0
            if name == "cache-0":
                self.store.cache.entries.clear()
            self.store.elect()

    def start(self, name: str) -> bool:
        with self.store.lock:
            process = self.store.processes[name]
            process.pid = process.pid if self.store.bug == NO_FAULT else next(self.store.pids)
            role = process.role
            if process.missed:
                self.store.processes[self.store.primaries[role]].log.append(
                    f"resync,{process.replica}"
                )
                process.log += process.missed
                process.missed = []
            back = process.replica == 0  # failback to the smallest id
            if role in cluster.GROUPS and (back or not self.store.serves(role)):
                self.store.primaries[role] = name
                self.store.epochs[role] += 1
            self.store.elect()
        return True

    def pause(self, name: str) -> None:
        with self.store.lock:
            self.store.processes[name].paused = True
            self.store.elect()

    def resume(self, name: str) -> None:
        with self.store.lock:
            process = self.store.processes[name]
            process.paused = False
            if (name, "catalog-1") in self.store.delays:
                event_counts = self.store.processes["catalog-1"].event_counts
                event_counts["stale_epoch_refused"] = event_counts.get("stale_epoch_refused", 0) + 1
            self.store.elect()

    def kill_all(self, names: Sequence[str], signal: int = 9) -> None:
        for name in names:
            self.kill(name, signal)

    def lose_disk(self, name: str) -> None:
        self.kill(name)
        self.store.processes[name].incarnation += "b"

    def inject(self, verb: str, **parameters: str) -> dict[str, Any]:
        raise cluster.FaultInjectionError(f"a fake store has no {verb} {parameters}")

    def cut(self, source: str, target: str) -> None:
        with self.store.lock:
            self.store.cuts.add((source, target))
            self.store.elect()

    def delay(self, source: str, target: str, milliseconds: float) -> None:
        assert milliseconds > 0
        self.store.delays.add((source, target))

    def slow_disk(self, name: str, milliseconds: float) -> None:
        assert milliseconds > 0
        with self.store.lock:
            self.store.slow_disks.add(name)
            self.store.elect()

    def heal(self) -> None:
        with self.store.lock:
            if self.store.slow_disks and self.store.bug != NO_FAILBACK:
                self.store.primaries["catalog"] = "catalog-0"
                self.store.epochs["catalog"] += 1
            self.store.slow_disks.clear()
            self.store.delays.clear()
            self.store.cuts.clear()
            self.store.elect()

    def logs(self, name: str) -> list[str]:
        with self.store.lock:
            return list(self.store.processes[name].log)

    def events(self, _name: str) -> list[str]:
        return []

    def dialect(self) -> str:
        return "course"

    def event_counts(self, name: str) -> dict[str, int]:
        return {
            "leader_observed": 1,
            **self.store.processes[name].event_counts,
        }  # a running process has one

    def digest(self, name: str) -> dict[str, Any]:
        process = self.store.processes[name]
        with self.store.lock:
            state = self.store.digest("catalog", process.replica)
        return {
            "applied": state.length + 2,
            "digest": state.digest,
            "length": state.length,
            "chain": state.chain,
            "items": json.loads(state.items) if process.role == "catalog" else {},
        }

    def summary(self, name: str, rows: Sequence[int] = ()) -> StateSummary:
        process = self.store.processes[name]
        with self.store.lock:
            return self.store.respond(process.role, process.replica, AskSummary(tuple(rows)))

    def request_counts(self, name: str) -> dict[str, int]:
        with self.store.lock:
            return dict(self.store.processes[name].requests)

    def wait_until(self, condition: Any, deadline_s: float, what: str) -> None:
        cluster.wait_until(condition, deadline_s, what, poll_s=0.01)
