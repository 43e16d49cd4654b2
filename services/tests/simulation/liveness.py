"""The liveness phase: while faults stay in place around a healthy core, the core's frontend must
sell steadily, and elections must end. Durations are in failure timeouts."""

from emporium.core.contracts.messages.order_requests import OrderRecorded, Purchase
from tests.simulation.lasting_faults import LastingFaults
from tests.simulation.world import SimulationFailure

QUICK = 0.25
"""The latency of a purchase in a healthy store, with a wide margin."""
PAUSE = 0.4  # between two purchases
STEADY = 4.0
"""Sales are steady when every purchase is quick for this long, without an election."""
SETTLE = 40.0
MAX_ELECTIONS = 10
"""Per group, until sales are steady."""
WATCH = 60.0
MAX_LATER_ELECTIONS = 3
MIN_QUICK_SHARE = 0.8
"""Of the time in `WATCH`, which some seeds add to find faults that recur."""


class Customer:
    """Buys through one frontend, one purchase at a time."""

    def __init__(self, store, frontend):
        self._store, self._world, self._frontend = store, store.world, frontend
        self._timeout_ms = store.plan.timeout_ms
        self.quick_ms = 0.0  # the time covered by quick purchases and their pauses

    def buy(self):
        """Whether a purchase succeeds quickly. Returns when the next one is due."""
        store, world, answers = self._store, self._world, []
        store.probes += 1
        purchase = Purchase("1", 1, "buy", f"probe-{store.probes}", forwarded=False)
        started = world.now
        self._frontend.purchase(
            purchase, 3 * self._timeout_ms, lambda answer, **_: answers.append((answer, world.now))
        )
        while not answers:
            world.run_until(world.now + PAUSE * self._timeout_ms)
        answer, ended = answers[0]
        sold = isinstance(answer, OrderRecorded)
        quick = sold and ended - started <= QUICK * self._timeout_ms
        self.quick_ms += quick * (world.now - started)
        return quick


def check(store):
    """Run the phase from the present faults on. Raises SimulationFailure."""
    faults = LastingFaults(store)
    faults.begin()
    for client in store.clients[1:]:
        client.stopped = True
    customer = Customer(store, faults.frontend)
    problem = settle(store, customer)
    store.clients[0].stopped = True
    if not problem and store.plan.long_liveness:
        problem = watch(store, customer)
    if problem:
        raise SimulationFailure(f"liveness: {problem} ({faults})")
    faults.end()


def settle(store, customer):
    """Run until sales are steady. Returns what went wrong, if anything."""
    world, timeout_ms = store.world, store.plan.timeout_ms
    began = since = world.now
    first = last = _epochs(store)
    while world.now - since < STEADY * timeout_ms:
        if not customer.buy() or _epochs(store) != last:
            since, last = world.now, _epochs(store)
        if problem := _too_many_elections(store, first, MAX_ELECTIONS):
            return problem
        if since - began > SETTLE * timeout_ms:
            return f"no steady sales within {SETTLE:g} timeouts"
    world.count("steady_under_lasting_faults")
    return ""


def watch(store, customer):
    """Run on for a long time. Returns what went wrong, if anything."""
    world, first = store.world, _epochs(store)
    began, customer.quick_ms = world.now, 0.0
    while world.now - began < WATCH * store.plan.timeout_ms:
        customer.buy()
    world.count("watched_under_lasting_faults")
    if (share := customer.quick_ms / (world.now - began)) < MIN_QUICK_SHARE:
        return f"sales were quick only {share:.0%} of the time"
    return _too_many_elections(store, first, MAX_LATER_ELECTIONS)


def _epochs(store):
    return dict(store.watch.newest_epochs)


def _too_many_elections(store, first, limit):
    for role, epoch in _epochs(store).items():
        if epoch - first[role] > limit:
            return f"{epoch - first[role]} elections in the {role} group"
    return ""
