"""A rolling update of both groups on Kubernetes, where each node has its own DNS cache."""

from random import Random

from emporium.core.net.connection_manager import CONNECTS_TO
from emporium.core.replication import effects as fx

NODES = 3
MIN_READY_MS = 2_000.0
PROBE_MS = 1_000.0


class Rollout:
    """Replaces the replicas of a `Shop` from the highest id down, as a StatefulSet does."""

    def __init__(self, shop, seed, ttl_s):
        self.shop, self.world, self.random, self.ttl_s = shop, shop.world, Random(seed), ttl_s
        self.processes = [("frontend", shop.frontend.name, 0)]
        for role, group in shop.store.replicas.items():
            nodes = self.random.sample(range(NODES), NODES)
            self.processes += [(role, each.name, nodes[each.replica % NODES]) for each in group]
        self.unfinished = set(shop.store.replicas)

    def longest_pause_s(self):
        """Sell until both groups have been replaced, and have had time to fail back."""
        for role in sorted(self.unfinished):
            self._advance(self._replace(role))
        began = sold = self.world.now
        longest = 0.0
        while self.unfinished:
            assert self.world.now - began < 600_000, "the rollout is stuck"
            quick = self.shop.customer.buy()
            longest = max(longest, self.world.now - sold)
            sold = self.world.now if quick else sold
        return longest / 1_000

    def _advance(self, waits):
        if (wait_ms := next(waits, None)) is not None:
            self.world.after(wait_ms, self._advance, waits)

    def _replace(self, role):
        for replica in reversed(self.shop.store.replicas[role]):
            replica.deliver(fx.ShutDown())
            yield 500.0
            replica.crash()
            yield self.random.uniform(1_000.0, 2_000.0)
            self._change_address(replica)
            yield 1_000.0
            replica.start()
            while not replica.state.serving or replica.state.awaited:
                yield PROBE_MS
            yield MIN_READY_MS
        yield 1_000.0 * (self.ttl_s + 5)
        self.unfinished.remove(role)

    def _change_address(self, replica):
        """Nobody can connect to the replica until their node's cache expires. Within a group, each
        direction has its own connection."""
        stale_ms = [self.random.uniform(0, 1_000.0 * self.ttl_s) for _ in range(NODES)]
        network = self.shop.store.network
        for role, name, node in self.processes:
            if replica.role in CONNECTS_TO[role] and name != replica.name:
                back = [(replica.name, name)] if role != replica.role else []
                for direction in [(name, replica.name), *back]:
                    network.cut(*direction)
                    self.world.after(stale_ms[node], network.mend, *direction)
