"""What is checked at the end: the store works again, and the books and the history are right."""

import json
from typing import TYPE_CHECKING, Any

from emporium.admin.inspect.digests import AutomaticRestock, Digest
from emporium.admin.inspect.findings import Finding
from emporium.client.orders import Line, Order
from emporium.core.contracts.messages.catalog_requests import Sale
from emporium.core.contracts.messages.events import HELD
from emporium.core.contracts.messages.order_requests import (
    OrderRecorded,
    Purchase,
    PurchaseRefused,
)
from emporium.core.contracts.rules.used_items import used_lines
from emporium.core.ledger.order_book import OrderBook
from emporium.core.ledger.records import order_change_of, order_of
from emporium.core.replication.settings import DRIFT
from emporium.lab.checkers import linearizability
from tests.simulation.clients.venue import ROOMS
from tests.simulation.clock import WALL_START_MS
from tests.simulation.plan import ITEMS
from tests.simulation.replica import Replica
from tests.simulation.world import NANOSECONDS, SimulationFailure
from tests.support.idle_store import check_all

if TYPE_CHECKING:
    from tests.simulation.run import Store

STEP_MS = 50.0
BUDGET = 300_000


def wait_until_well(store: Store) -> None:
    """Promise 7: purchases succeed on every frontend, and all replicas that reach the leader are
    equal voters, within bounded time."""
    world = store.world
    deadline = world.now + store.plan.heal_ms
    probes = Probes(store)
    while True:
        world.run_until(world.now + STEP_MS)
        probes.send()
        store.operator.add_removed()
        if probes.all_bought and store.open_changes == 0 and not _unwell(store):
            return
        if world.now >= deadline:
            waiting = sorted(probes.waiting) or ("changes of items" if store.open_changes else "")
            raise SimulationFailure(
                f"not well {store.plan.heal_ms:g} ms after the faults:"
                f" waits for {waiting}; {_unwell(store)}"
            )


class Probes:
    """A purchase through each frontend."""

    def __init__(self, store: Store) -> None:
        self.store = store
        self.waiting = {frontend.name for frontend in store.frontends}
        self._sent: set[str] = set()

    @property
    def all_bought(self) -> bool:
        """Whether every frontend has sold something."""
        return not self.waiting

    def send(self) -> None:
        """Try where none is under way."""
        for frontend in self.store.frontends:
            if frontend.name in self._sent or not frontend.alive:
                continue
            self._sent.add(frontend.name)
            name = frontend.name

            def done(answer: object, name: str = name, **_: bool) -> None:
                if isinstance(answer, OrderRecorded | PurchaseRefused):
                    self.waiting.discard(name)
                else:
                    self._sent.discard(name)

            self.store.probes += 1
            request_id = f"probe-{self.store.probes}"
            purchase = Purchase("1", 1, "buy", request_id, forwarded=False)
            frontend.purchase(purchase, 5 * self.store.plan.timeout_ms, done)


def _reached(store: Store, role: str) -> list[Replica]:
    """The replicas of a group that nothing is kept from for ever."""
    return [r for r in store.replicas[role] if r.name not in store.cut_for_ever]


def _unwell(store: Store) -> str:
    """Why the store isn't at rest and whole; empty when it is."""
    lengths = set()
    if _behind(store):
        return "the time of the catalog stands still"
    for role in ("catalog", "order"):
        states = set()
        for replica in _reached(store, role):
            if replica.node is None:
                return f"{replica.name} is down"
            state = replica.state
            if not state.voter:
                return f"{replica.name} is no voter"
            if not state.caught_up or not state.serving:
                return f"{replica.name} isn't caught up"
            states.add((state.applied, state.log.last_index))
            ledger = replica.machine
            lengths.add(ledger.ledger.length if role == "catalog" else ledger.watermark)
        if len(states) > 1 or len({*next(iter(states))}) > 1:
            return f"{role}: applied and last index differ: {sorted(states)}"
    if len(lengths) > 1:
        return f"sales and orders differ: {sorted(lengths)}"
    return _overdue_holds(store)


def _behind(store: Store) -> bool:
    """Whether the catalog's time is behind the real one, now that all clocks are right: deadlines
    of takes pass by it."""
    leader = store.leader("catalog")
    if leader is None or not leader.state.open or leader.members == 1:
        return False
    earliest = WALL_START_MS + store.world.now / DRIFT - store.plan.timeout_ms
    return bool(_node(leader).core.heartbeat().stamp < earliest)


def _overdue_holds(store: Store) -> str:
    leader = store.leader("catalog")
    if leader is None or not leader.machine.has_events:
        return ""
    now = _node(leader).core.heartbeat().stamp + leader.machine.clock_shift
    orders = _all_orders(leader.machine.ledger)
    overdue = [each.number for each in orders if each.state == HELD and each.expires_at < now]
    return f"the holds {overdue} have not expired" if overdue else ""


def audit(store: Store) -> list[Finding]:
    """Promises 1, 3, 4 and 6 over the final orders and the history."""
    ledger = _reached(store, "order")[0].machine.orders
    book = OrderBook(ledger)
    orders = [
        _listed(each, used_lines(order_change_of(book.placement(each.number))))
        for each in _all_orders(ledger)
    ]
    reduced = [*(item for item, _, _ in ITEMS), *ROOMS] if store.plan.shoppers else []
    return check_all(_digests(store), orders, store.history, reduced)


def check_old_levels(store: Store) -> None:
    """Promise 5 below feature level 3. From then on, `shop_verdict` checks it."""
    ledger = _reached(store, "order")[0].machine.orders
    orders = [_listed(order_of(sale)) for sale in old_sales(ledger)]
    for order in orders:
        if order.request_id.startswith("probe-"):
            continue
        if order.request_id not in store.asked:
            raise SimulationFailure(f"no client asked for order {order}")
        if order.request_id not in store.perhaps_done:
            raise SimulationFailure(f"every answer for it was that it wasn't done: {order}")
    until = store.watch.events_since * NANOSECONDS
    store.prices.check(until)
    keys = {order.request_id for order in orders}
    keys |= {change.request_id for change in store.recorder.old_changes}
    early = [each for each in store.history if each.returned is not None and each.returned < until]
    keys |= {each.request_id for each in early if each.request_id}
    history = [each for each in early if not each.request_id]
    history += [each for each in store.history if each.request_id in keys]
    initial = {item: stock for item, _, stock in ITEMS}
    violations = linearizability.check(history, initial, orders, BUDGET, restock_rule(store))
    if violations:
        raise SimulationFailure("not linearizable: " + "\n".join(map(str, violations)))


def restock_rule(store: Store) -> AutomaticRestock | None:
    """The automatic restock, as the checkers take it."""
    plan = store.plan.automatic
    return AutomaticRestock(plan.below, plan.level) if plan else None


def old_sales(ledger):
    """The rows from below feature level 3."""
    return [row for row in OrderBook(ledger).placements(0, ledger.orders) if isinstance(row, Sale)]


def _all_orders(ledger):
    return map(OrderBook(ledger).order, range(1, ledger.orders + 1))


def _listed(order, used=()) -> Order:
    lines = tuple(Line(line.item, line.quantity, line.price) for line in order.lines)
    taken = tuple(Line(line.item, line.quantity) for line in used)
    first = (order.number, order.request_id, order.item, order.quantity, order.side)
    return Order(*first, state=order.state, lines=lines, used=taken)


def _digests(store: Store) -> list[Digest]:
    found = []
    for role in ("catalog", "order"):
        for replica in _reached(store, role):
            machine = replica.machine
            ledger = machine.ledger if role == "catalog" else machine.orders
            books = json.loads(machine.inventory.text()) if role == "catalog" else {}
            found.append(
                Digest(
                    replica.name,
                    role,
                    replica.state.applied,
                    machine.digest(),
                    ledger.orders,
                    ledger.chain,
                    books,
                )
            )
    return found


def _node(replica: Replica) -> Any:
    assert replica.node is not None
    return replica.node
