"""Kills and restarts order replicas, and compares the replicas afterwards."""

import contextlib
import random
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import Final

from emporium.admin.inspect.digests import Digest
from emporium.admin.inspect.findings import Finding
from emporium.admin.inspect.orders_files import compare_orders_files
from emporium.lab.bench.course.stores import DEADLINES
from emporium.lab.checkers.conservation import replicas_equal
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import Cluster, DeadlinePassedError
from emporium.lab.faults import kinds
from emporium.lab.faults.runner import FaultRunner

NONE, RANDOM, LEADER = "none", "random", "leader"
KILLS: Final = (NONE, RANDOM, LEADER)
ALTERNATE: Final = "alternate"
"""The leader and a random follower in turn, so that both figures have a spread."""
SHORTEST_S, LONGEST_S = 0.5, 1.0  # the range of a killed replica's downtime
CALM_S: Final = 0.3  # how long the store must be healthy before a kill
EQUAL_S: Final = 30.0


@dataclass(frozen=True, slots=True)
class ReplicaKill:
    """One kill of an order replica. Times are in seconds."""

    name: str
    led: bool
    killed_s: float
    healthy_s: float  # when it was a voter again and had caught up
    cause: str = ""  # of the change of leader, as the successor has logged it

    def since(self, start_s: float) -> ReplicaKill:
        """The kill with its times counted from `start_s`."""
        return replace(self, killed_s=self.killed_s - start_s, healthy_s=self.healthy_s - start_s)


def kill_replicas(
    cluster: Cluster, victims: str, count: int, seed: int, progress: Callable[[str], None]
) -> Iterator[ReplicaKill]:
    """Kill and restart order replicas, one at a time. With `RANDOM` as `victims`, every replica is
    killed once before any is killed twice. Times are on the monotonic clock. Raises
    DeadlinePassedError and FaultInjectionError."""
    rng = random.Random(seed)
    names = [replica.name for replica in cluster.replicas("order")]
    runner = FaultRunner(cluster, DEADLINES)
    left: list[str] = []
    for number in range(1, count + 1):
        runner.settled_primary("order")
        runner.wait_stable(CALM_S)
        before = runner.primary("order")
        victim = leader = before.name
        if victims == RANDOM:
            left = left or rng.sample(names, len(names))
            victim = left.pop()
        elif victims == ALTERNATE and number % 2:
            victim = rng.choice([name for name in names if name != leader])
        with runner.outage(kinds.kill(cluster), runner.replica(victim)) as outage:
            time.sleep(rng.uniform(SHORTEST_S, LONGEST_S))
        kill = ReplicaKill(victim, victim == leader, outage.began_s, time.monotonic())
        if kill.led:
            kill = replace(kill, cause=runner.takeover_cause(before))
        led = " (leader)" if kill.led else ""
        absent_s = kill.healthy_s - kill.killed_s
        progress(f"  kill {number} of {count}: {victim}{led} recovered in {absent_s:.1f} s")
        yield kill


def compare_replicas(cluster: Cluster, file: str) -> Finding:
    """Wait for the order replicas to converge, and compare their digests. Local replicas also write
    their orders to a CSV `file`, which is compared too."""
    found: list[Digest] = []
    names = [replica.name for replica in cluster.replicas("order")]

    def equal() -> bool:
        found[:] = [Digest.of(name, "order", cluster.digest(name)) for name in names]
        return replicas_equal(found).passed

    # A timeout is not an error here: `finding` below reports how the replicas differ.
    with contextlib.suppress(DeadlinePassedError):
        cluster.wait_until(equal, EQUAL_S, "the order replicas are equal")
    finding, orders = replicas_equal(found), f"{found[0].length} orders"
    if not finding.passed:
        return finding
    if not isinstance(cluster, LocalCluster):
        detail = f"{len(found)} databases ({orders}) have the digest {found[0].digest}"
        return replace(finding, detail=detail)
    [files] = compare_orders_files(cluster.folder, names, file, running=True)
    return replace(files, detail=f"{file} ({orders}): {files.detail}")
