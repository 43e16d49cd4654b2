"""One seed, from its start to its verdict."""

import itertools
from collections import Counter
from contextlib import ExitStack
from dataclasses import dataclass
from typing import TYPE_CHECKING
from unittest import mock

from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication.election.policies import policy_of
from emporium.lab.checkers.history import Operation
from tests.simulation import liveness, verdict
from tests.simulation.clients.clients import Attempt, Client
from tests.simulation.clients.conference import Attendee
from tests.simulation.clients.nominators import Nominator
from tests.simulation.clients.operator_requests import Operator
from tests.simulation.clients.shop_recorder import ShopRecorder
from tests.simulation.clients.shoppers import Consumer, Shopper
from tests.simulation.clients.venue import Organizer
from tests.simulation.frontend import Frontend
from tests.simulation.holders import Cache, CacheClient, Process
from tests.simulation.nemesis import Nemesis
from tests.simulation.network import Network
from tests.simulation.plan import ITEMS, Plan, full_plan_of
from tests.simulation.prices import Prices
from tests.simulation.replica import Replica
from tests.simulation.shop_verdict import check_shop
from tests.simulation.watch import Watch
from tests.simulation.world import SimulationFailure, World

if TYPE_CHECKING:
    from collections.abc import Callable

    from emporium.core.ops.errors import JournalError

BOOTSTRAP_MS = 60.0
SMALL_LIMITS = {
    "emporium.core.contracts.rules.shop_limits.MAX_OPEN_HOLDS": 4,
    "emporium.roles.catalog.orders.expirer._ENTRY_LINES": 2,
    "emporium.roles.catalog.orders.holds.PAGE_ORDERS": 4,
    "emporium.roles.catalog.items.item_writes.ROW_CHARACTERS": 1,
    "emporium.roles.catalog.orders.ordering.MAX_EXPIRED_HOLDS": 1,
    "emporium.core.ledger.event_feed.PAGE_ROWS": 5,
    "emporium.core.ledger.order_book.CACHED_UNITS": 2,
    "emporium.core.ledger.order_book.PAGE_BYTES": 1_500,
}
"""Limits that a short run would otherwise never reach."""


class Store:
    """All processes of one simulated store."""

    def __init__(self, world: World, plan: Plan) -> None:
        self.world, self.plan = world, plan
        self.network = Network(world, ordered=plan.ordered, delay_ms=plan.delay_ms)
        self.watch = Watch(world, plan.modes)
        self.on_disk_refused: Callable[[Replica, JournalError], None] = lambda *_: None
        self.history: list[Operation] = []
        self.recorder = ShopRecorder(world)
        self.open_attempts: dict[Attempt, None] = {}
        self.asked: dict[str, int] = {}  # when which request id was first used
        self.perhaps_done: set[str] = set()  # ids that weren't answered with "surely not done"
        self.prices = Prices()
        self.open_changes = 0
        self.probes = 0
        self.cache_clients: dict[str, CacheClient] = {}  # by holder
        self.cut_for_ever: set[str] = set()
        self.script_done = True
        self._incarnations = itertools.count(1)
        self.replicas = {
            role: [Replica(self, role, number) for number in range(self.members(role))]
            for role in ("catalog", "order")
        }
        self.everyone = [*self.replicas["catalog"], *self.replicas["order"]]
        self.frontends = [Frontend(self, number) for number in range(plan.frontends)]
        self.caches = [Cache(self, 0)] if plan.cache_mode == "server" else []
        nominators = [Nominator(self, *each) for each in enumerate(plan.nominators)]
        self.listeners: list[Process] = [*self.frontends, *self.caches, *nominators]
        self.names = [r.name for r in self.everyone] + [each.name for each in self.listeners]
        self.clients = [Client(self, number) for number in range(plan.clients)]
        if plan.shoppers:
            shopper = (Organizer if plan.rooms else Attendee) if plan.conference else Shopper
            self.clients += [shopper(self, plan.clients + each) for each in range(plan.shoppers)]
            self.clients.append(Consumer(self, len(self.clients)))
        self.operator = Operator(self)
        self.nemesis = Nemesis(self)

    def members(self, role: str) -> int:
        """How many replicas a group has."""
        return self.plan.catalogs if role == "catalog" else self.plan.orders

    def by_rank(self, role: str) -> list[Replica]:
        """The replicas of a group, the one that is preferred in its mode first."""
        preference = policy_of(self.plan.modes[role]).preference
        return sorted(self.replicas[role], key=lambda replica: preference(replica.replica))

    def new_incarnation(self) -> str:
        """Different for every journal that is made."""
        return f"i{next(self._incarnations)}"

    def leader(self, role: str) -> Replica | None:
        """The leader with the newest epoch, None when no replica leads."""
        leaders = [r for r in self.replicas[role] if r.alive and r.state.leading]
        return max(leaders, key=lambda r: r.state.epoch, default=None)

    def formed(self, role: str) -> bool:
        """Whether every replica of the group has the bootstrap entry."""
        return all(r.journal.made and r.checked > 0 for r in self.replicas[role] if r.alive)

    def start(self) -> None:
        """Start every process."""
        for replica in self.everyone:
            self.world.after(self.world.between(0.0, 30.0), replica.start)
        for listener in self.listeners:
            listener.start()
        for client in self.clients:
            client.start()
        if self.plan.finalize_ms is not None:
            self.world.after(self.plan.finalize_ms, self.operator.finalize)

    def connections_lost(self, replica: Replica) -> None:
        """Every stream of a replica ended: report that to its peers, frontends and caches."""
        for peer in self.replicas[replica.role]:
            if peer is not replica:
                event = fx.Lost(replica.replica)
                self.network.send(replica.name, peer.name, peer.deliver, event)
        for listener in self.listeners:
            self.network.send(
                replica.name, listener.name, listener.lost, replica.role, replica.replica
            )

    def to_holder(self, replica: Replica, holder: str, message: object) -> None:
        """From the catalog's leader to a holder, if it still lives."""
        cache_client = self.cache_clients.get(holder)
        if isinstance(message, m.Granted):
            self.watch.granted(message)
        if self.world.tracing:
            self.world.log(replica.name, ">", f"{holder} {message}")
        if cache_client is not None:
            self.network.send(
                replica.name,
                cache_client.process.name,
                cache_client.receive,
                replica.replica,
                message,
            )


@dataclass(slots=True)
class Result:
    """What became of a seed."""

    seed: int
    failure: str  # empty: all promises held
    counts: Counter[str]
    trace: list[str]


def run_seed(
    seed: int,
    plan: Plan | None = None,
    script: Callable[[Store], None] | None = None,
    *,
    tracing: bool = False,
) -> Result:
    """Run one seed; `script` is a directed schedule in place of the nemesis."""
    plan = plan or full_plan_of(seed)
    world = World(seed, tracing=tracing)
    store = Store(world, plan)
    failure = ""
    try:
        with ExitStack() as stack:
            for name, value in SMALL_LIMITS.items() if plan.small_limits else ():
                stack.enter_context(mock.patch(name, value))
            if plan.conference and seed % 2:  # so that requests meet overdue holds
                stack.enter_context(
                    mock.patch("emporium.roles.catalog.orders.expirer.MIN_INTERVAL_MS", 300.0)
                )
            _run(store, script)
    except SimulationFailure as error:
        failure = str(error)
        world.log("-", "FAILED", failure)
    world.count(f"modes {plan.catalog_mode} and {plan.order_mode}")
    world.count(f"started_at_level_{plan.level}")
    world.counts["virtual_seconds"] += int(world.now / 1000)
    return Result(seed, failure, world.counts, world.trace)


def _run(store: Store, script: Callable[[Store], None] | None) -> None:
    world, plan = store.world, store.plan
    store.start()
    world.run_until(BOOTSTRAP_MS)
    if script is not None:
        script(store)
    else:
        store.nemesis.start()
        for number in range(plan.restocks):
            when = plan.fault_ms * (number + 0.5) / plan.restocks
            item = world.random.choice(ITEMS)[0]
            world.after(when, store.clients[0].restock, item, 3)
        for _ in range(plan.price_changes):
            item = world.random.choice(ITEMS)[0]
            world.after(world.between(0.0, plan.fault_ms), store.clients[0].reprice, item)
    world.run_until(plan.fault_ms)
    if plan.liveness:
        liveness.check(store)
    _heal(store)
    if not store.script_done:
        raise SimulationFailure("the script has not come to its end")
    verdict.wait_until_well(store)
    if store.plan.permanent:
        _cut_for_ever(store)
        world.run_until(world.now + 2.5 * plan.timeout_ms)
        verdict.wait_until_well(store)
    for attempt in list(store.open_attempts):
        attempt.give_up()
    findings = verdict.audit(store)  # while the store is at rest
    if store.watch.events_since <= world.now:
        check_shop(store)
    for finding in findings:
        if not finding.passed:
            raise SimulationFailure(f"{finding.name}: {finding.detail}")
    verdict.check_old_levels(store)
    for cache_client in list(store.cache_clients.values()):
        cache_client.crash()  # only to count


def _heal(store: Store) -> None:
    """End all faults; let the clients finish."""
    store.nemesis.stop()
    for listener in store.listeners:
        listener.resume()
        listener.start()
    for client in store.clients:
        client.stopped = True
    store.network.swallow = None


def _cut_for_ever(store: Store) -> None:
    """One direction between two replicas never heals; the whole group is there, so that the rest
    of it is a majority."""
    groups = [
        group
        for group in store.replicas.values()
        if len(group) > 1 and all(replica.alive for replica in group)
    ]
    if not groups:
        return
    source, target = store.world.random.sample(store.world.random.choice(groups), 2)
    store.network.cut(source.name, target.name)
    store.cut_for_ever |= {source.name, target.name}
    store.nemesis.happened("permanent_one_way", source.name, target.name)
