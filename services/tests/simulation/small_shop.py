"""A simulated store with the default timings, for tests of single faults."""

from emporium.core.replication.feature_levels import levels
from tests.simulation.liveness import Customer
from tests.simulation.plan import Plan
from tests.simulation.run import Store
from tests.simulation.world import World


class Shop:
    """A store that has started, and one customer."""

    def __init__(self, mode="primary-backup", **changes):
        plan = Plan(
            1,
            heartbeat_ms=250.0,
            timeout_ms=1_000.0,
            lease_ms=400.0,
            steady_ms=2_000.0,
            address_wait_ms=35_000.0,
            clients=0,
            frontends=1,
            catalog_mode=mode,
            order_mode=mode,
            nominators=("picking",) if mode == "leader" else (),
            level=levels.NEWEST,
        ).changed(**changes)
        self.world = World(1)
        self.store = Store(self.world, plan)
        self.store.start()
        self.frontend, self.leader = self.store.frontends[0], self.store.leader
        self.customer = Customer(self.store, self.frontend)
        self.idle(5)

    def idle(self, seconds):
        self.world.run_until(self.world.now + 1_000 * seconds)

    def cut(self, source, target, *, both=True):
        self.store.network.cut(source.name, target.name)
        if both:
            self.store.network.cut(target.name, source.name)

    def delay(self, victim, ms, others=None):
        for name in [each.name for each in others] if others else self.store.names:
            self.store.network.delays[victim.name, name] = ms
            self.store.network.delays[name, victim.name] = ms

    def seconds_until_quick(self):
        began = self.world.now
        while not self.customer.buy():
            assert self.world.now - began < 30_000, "sales do not recover"
        return (self.world.now - began) / 1_000

    def sell(self, seconds):
        """Returns the share of the time with quick sales, and the number of elections."""
        began, before, self.customer.quick_ms = self.world.now, self.epochs(), 0.0
        while self.world.now - began < 1_000 * seconds:
            self.customer.buy()
        return self.customer.quick_ms / (self.world.now - began), self.epochs() - before

    def epochs(self):
        return sum(self.store.watch.newest_epochs.values())

    def ask(self, send):
        answers = []
        send(5_000.0, lambda answer, **_: answers.append(answer))
        while not answers:
            self.idle(0.05)
        return answers[0]

    def problems(self):
        return {(each.kind, *each.processes) for each in self.frontend.view.problems()}
