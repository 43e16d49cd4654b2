"""Kinds of faults. Each pairs an injection with its recovery."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from emporium.lab.cluster.port import Cluster

Action = Callable[[str], object]
"""A function that injects or ends a fault, given the name of the target process."""


@dataclass(frozen=True, slots=True)
class FaultKind:
    """How to start and end a fault. `inject` takes all targets at once. `recover` is called for
    each target, even if the injection failed, because it may have been applied in part."""

    inject: Callable[[Sequence[str]], object]
    recover: Action


def per_process(inject: Action, recover: Action | None = None) -> FaultKind:
    """A fault that calls `inject` for each target in turn, and later `recover` for each target
    whose injection succeeded. Omit `recover` if the platform restarts the process."""
    affected: set[str] = set()

    def begin(names: Sequence[str]) -> None:
        for name in names:
            inject(name)
            affected.add(name)

    def end(name: str) -> None:
        if recover is not None and name in affected:
            recover(name)
        affected.discard(name)

    return FaultKind(begin, end)


def kill(cluster: Cluster, signal: int | None = None) -> FaultKind:
    """A fault that kills all targets at once, by default with SIGKILL. Recovery restarts them."""
    if signal is None:
        return FaultKind(cluster.kill_all, cluster.start)
    return FaultKind(lambda names: cluster.kill_all(names, signal), cluster.start)


def pause(cluster: Cluster) -> FaultKind:
    """A fault that freezes the targets. Recovery resumes them."""
    return per_process(cluster.pause, cluster.resume)


def lose_disk(cluster: Cluster) -> FaultKind:
    """A fault that kills the targets and deletes their data. Recovery restarts them."""
    return per_process(cluster.lose_disk, cluster.start)


def partition(cluster: Cluster, peers: Sequence[str], *, outgoing: bool = True) -> FaultKind:
    """A fault that drops the targets' messages to `peers`, or from `peers` if not `outgoing`."""
    if outgoing:
        return _links(cluster, peers, cluster.cut)
    return _links(cluster, peers, lambda name, peer: cluster.cut(peer, name))


def two_way_partition(cluster: Cluster, peers: Sequence[str]) -> FaultKind:
    """A fault that drops all messages between the targets and `peers`, which must be replicas."""

    def cut(name: str, peer: str) -> None:
        cluster.cut(name, peer)
        cluster.cut(peer, name)

    return _links(cluster, peers, cut)


def slow_disk(cluster: Cluster, milliseconds: float) -> FaultKind:
    """A fault that delays each durable write of the targets."""

    def begin(names: Sequence[str]) -> None:
        for name in names:
            cluster.slow_disk(name, milliseconds)

    return FaultKind(begin, lambda _name: cluster.heal())


def delay(cluster: Cluster, peers: Sequence[str], milliseconds: float) -> FaultKind:
    """A fault that delays messages from the targets to `peers`."""
    return _links(cluster, peers, lambda name, peer: cluster.delay(name, peer, milliseconds))


def _links(cluster: Cluster, peers: Sequence[str], apply: Callable[[str, str], None]) -> FaultKind:
    def begin(names: Sequence[str]) -> None:
        for name in names:
            for peer in peers:
                apply(name, peer)

    return FaultKind(begin, lambda _name: cluster.heal())
