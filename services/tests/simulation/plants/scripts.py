"""Directed schedules, for what random faults seldom meet.

A script is a generator: it does something, yields what it waits for, and goes on when that holds.
"""

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any, cast

from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication.states import State
from emporium.roles.frontend.routing.view import ClusterView, ObservedLeader
from tests.simulation.clients.clients import Attempt
from tests.simulation.replica import Replica
from tests.simulation.world import SimulationFailure

if TYPE_CHECKING:
    from tests.simulation.run import Store

LOOK_EVERY_MS = 0.1
LOOK_AT_ITEM_MS = 4.0
LONGEST_WAIT_MS = 1_500.0
IN_VAIN = "the script waits in vain"
Script = Iterator[Callable[[], bool]]


def follow(script: Callable[[Store], Script]) -> Callable[[Store], None]:
    """Play a script beside everything else. A script whose condition never holds is a failure."""

    def begin(store: Store) -> None:
        steps = script(store)
        store.script_done = False

        def look(condition: Callable[[], bool], since: float) -> None:
            try:
                while condition():
                    condition, since = next(steps), store.world.now
            except StopIteration:
                store.script_done = True
                return
            if store.world.now - since > LONGEST_WAIT_MS:
                raise SimulationFailure(f"{IN_VAIN}: {condition.__qualname__}")
            store.world.after(LOOK_EVERY_MS, look, condition, since)

        look(lambda: True, store.world.now)

    return begin


def _core(replica: Replica) -> Any:
    return None if replica.node is None else replica.node.core


def _state(replica: Replica) -> Any:
    return None if replica.node is None else replica.node.core.replica


def _ignore(answer: object, *, cached: bool) -> None:
    """The answer isn't needed."""


def _opened(replica: Replica) -> Callable[[], bool]:
    return lambda: replica.node is not None and bool(replica.node.core.replica.open)


def _cut(store: Store, source: Replica, *targets: Replica) -> None:
    for target in targets:
        store.network.cut(source.name, target.name)


def _mend(store: Store, source: Replica, *targets: Replica) -> None:
    for target in targets:
        store.network.mend(source.name, target.name)


def _swallow(store: Store, source: Replica, matches: Callable[[object], bool]) -> None:
    """From now on, what `source` sends and `matches` says is lost; to its group alone."""

    def swallow(sender: str, arguments: tuple[Any, ...]) -> bool:
        event = arguments[0] if arguments else None
        received = isinstance(event, fx.Received) and sender == source.name
        return received and matches(event.envelope.message)  # type: ignore[union-attr]

    store.network.swallow = swallow


def figure_eight(store: Store) -> Script:
    """Raft's figure 8: an entry of an older epoch reaches a majority and is lost again, which is
    right as long as no leader has counted it as committed."""
    first, second, third = store.by_rank("catalog")
    yield _opened(first)
    yield lambda: len({_state(r).log.last_index for r in (first, second, third)}) == 1
    _swallow(store, third, lambda message: isinstance(message, m.PreVote))  # it never campaigns
    _cut(store, first, second, third)
    start = _state(first).log.last_index
    for client in store.clients:
        client.buy_once()
    yield lambda: bool(_state(first).durable > start)  # an entry of epoch 1 that is only here
    _mend(store, first, second, third)
    first.crash()
    yield lambda: _state(third).voted_for.candidate == 1
    _cut(store, second, third)
    yield lambda: _state(second).leading and _state(second).durable > start  # its own, only there
    _mend(store, second, third)
    second.crash()
    first.start()
    yield lambda: _state(first).leading and bool(_state(third).log.last_index > start)
    _cut(store, first, third)  # the older entry has come through, the leader's own hasn't
    since = store.world.now
    yield lambda: store.world.now > since + 20.0
    _mend(store, first, third)
    first.crash()
    second.start()
    yield _opened(second)


def replaced_while_campaigning(store: Store) -> Script:
    """A voter votes in an epoch and loses its disk; another incarnation replaces it while the
    candidate collects votes. The synced log says so, and the old vote counts no more. (The leader's
    clock is so slow that it leads on while the others campaign.)"""
    c0, c1, c2, c3, c4 = store.by_rank("catalog")
    network = store.network
    yield _opened(c0)
    c0.clock.change_rate(0.7, store.world.now)
    yield lambda: store.world.now > 300.0
    _cut(store, c0, c2, c4)
    cut_at = store.world.now
    yield lambda: store.world.now > cut_at + 20.0
    _cut(store, c0, c3)
    _cut(store, c1, c3)
    _cut(store, c2, c3)
    yield lambda: _state(c3).state is State.PRE_CANDIDATE
    _mend(store, c2, c3)
    yield lambda: _state(c3).state is State.CANDIDATE
    network.hold(c3.name, c2.name)
    _cut(store, c3, c0, c1)
    yield lambda: 4 in _core(c3).election._votes
    c4.crash()
    c4.journal.erase()
    _mend(store, c0, c2, c4)
    c4.start()
    yield lambda: any(e.kind == m.REPLACE for e in _state(c2).log._entries)
    for other in (c2, c3, c4):
        network.hold(c1.name, other.name)
    c0.crash()
    yield lambda: bool(_state(c2).peers[0].dead)
    network.release(c3.name, c2.name)
    yield lambda: _state(c3).state is not State.CANDIDATE
    since = store.world.now
    yield lambda: store.world.now > since + 50.0
    for other in (c2, c3, c4):
        network.release(c1.name, other.name)
    _mend(store, c0, c3)
    _mend(store, c1, c3)
    _mend(store, c3, c0, c1)


def straggler(store: Store) -> Script:
    """Entries that a leader sent to nobody else arrive when the next leader has committed
    others."""
    c0, c1, c2 = store.by_rank("catalog")
    yield _opened(c0)
    yield lambda: len({_state(r).log.last_index for r in (c0, c1, c2)}) == 1
    _cut(store, c0, c1)
    store.network.hold(c0.name, c2.name)
    start = _state(c0).log.last_index
    for client in store.clients:
        client.buy_once()
    yield lambda: bool(_state(c0).durable > start)
    _mend(store, c0, c1)
    c0.crash()
    yield _opened(c1)
    yield lambda: bool(_state(c2).commit > start)
    store.network.release(c0.name, c2.name)
    since = store.world.now
    yield lambda: store.world.now > since + 50.0


def longer_log(store: Store) -> Script:
    """A replica returns with an entry that no other has, behind many that all have."""
    c0, c1, c2 = store.by_rank("catalog")
    yield _opened(c0)
    yield lambda: len({_state(r).log.last_index for r in (c0, c1, c2)}) == 1
    _cut(store, c0, c1, c2)
    start = _state(c0).log.last_index
    for client in store.clients:
        client.buy_once()
    yield lambda: bool(_state(c0).durable > start)
    _mend(store, c0, c1, c2)
    c0.crash()
    yield _opened(c1)
    for client in store.clients:
        client.buy_once()
    yield lambda: bool(_state(c1).commit > start + 2)
    c0.start()
    yield lambda: bool(_state(c0).commit > start + 2)


# --- holders ---


def _copies_of_item_1(store: Store) -> Callable[[], bool]:
    cache_clients = [
        frontend.cache_client for frontend in store.frontends if frontend.cache_client is not None
    ]
    return lambda: all("item:1" in cache_client.holder._copies for cache_client in cache_clients)


def _look_often(store: Store, for_ms: float) -> None:
    """Item 1 through every frontend, again and again."""
    for moment in range(int(for_ms / LOOK_AT_ITEM_MS)):
        for number, frontend in enumerate(store.frontends):
            client = store.clients[number]
            store.world.after(moment * LOOK_AT_ITEM_MS, client.look, frontend, "1")


def _silence_last_frontend(store: Store) -> None:
    """Cut the last frontend's holder and the catalog off from each other."""
    last = store.frontends[-1].name
    for replica in store.by_rank("catalog"):
        store.network.cut(replica.name, last)
        store.network.cut(last, replica.name)


def _speak_again(store: Store) -> None:
    last = store.frontends[-1].name
    for replica in store.by_rank("catalog"):
        store.network.mend(replica.name, last)
        store.network.mend(last, replica.name)


def holder_cut_off(store: Store) -> Script:
    """A holder with a copy is cut off during a purchase, which is acknowledged only when the lease
    is over."""
    yield _opened(store.by_rank("catalog")[0])
    for _ in range(3):
        yield _copies_of_item_1(store)
        _silence_last_frontend(store)
        for client in store.clients[:2]:
            client.buy_once("1")
        _look_often(store, 250.0)
        since = store.world.now
        yield lambda since=since: store.world.now > since + 300.0  # type: ignore[misc]
        _speak_again(store)


def found_holder_cut_off(store: Store) -> Script:
    """The same, and the customer looks up the key before the purchase is acknowledged."""
    yield _opened(store.by_rank("catalog")[0])
    yield _copies_of_item_1(store)
    _silence_last_frontend(store)
    purchase = Purchase("1", 1, "buy", "looked-up", forwarded=False)
    attempt = Attempt(store.clients[0], purchase, lambda: None)
    attempt.begin()
    store.world.after(20.0, attempt.find_out)
    _look_often(store, 250.0)
    since = store.world.now
    yield lambda: store.world.now > since + 300.0
    _speak_again(store)


def transfer_holder_cut_off(store: Store) -> Script:
    """The same, and the leadership is transferred at once: the next leader must know of the
    lease."""
    c0, c1, _ = store.by_rank("catalog")
    yield _opened(c0)
    yield _copies_of_item_1(store)
    _silence_last_frontend(store)
    c0.deliver(fx.ShutDown())
    yield _opened(c1)
    for client in store.clients[:2]:
        client.buy_once("1")
    _look_often(store, 500.0)
    since = store.world.now
    yield lambda: store.world.now > since + 300.0
    _speak_again(store)
    c0.crash()
    c0.start()


def slow_deposed_leader(store: Store) -> Script:
    """A leader is cut off from its group, and its clock is so slow that it doesn't notice. Holders
    and readers still reach it."""
    c0, c1, c2 = store.by_rank("catalog")
    last = store.frontends[-1].name
    yield _opened(c0)
    yield _copies_of_item_1(store)
    c0.clock.change_rate(0.4, store.world.now)
    _cut(store, c0, c1, c2)
    _cut(store, c1, c0)
    _cut(store, c2, c0)
    for replica in (c1, c2):
        store.network.cut(replica.name, last)
        store.network.cut(last, replica.name)
    yield _opened(c1)
    for client in store.clients[:2]:
        client.buy_once("1")
    _look_often(store, 500.0)
    since = store.world.now
    yield lambda: store.world.now > since + 600.0
    c0.clock.change_rate(1.0, store.world.now)
    _mend(store, c0, c1, c2)
    _mend(store, c1, c0)
    _mend(store, c2, c0)
    for replica in (c1, c2):
        store.network.mend(replica.name, last)
        store.network.mend(last, replica.name)


def noop_on_its_way(store: Store) -> Script:
    """A new leader has its votes and can't commit its no-op: it doesn't know yet what the leader
    before it has shown."""
    c0, c1, _ = store.by_rank("catalog")
    yield _opened(c0)
    yield _copies_of_item_1(store)
    for client in store.clients:
        client.stopped = True
    since = store.world.now
    yield lambda: store.world.now > since + 300.0
    _swallow(store, c0, _is_commit_news)
    shown = _state(c0).visible_index
    store.clients[0].buy_once("1")
    yield lambda: bool(_state(c0).visible_index > shown)
    last = store.frontends[-1]
    real = last.view
    last.view = cast("ClusterView", _View(real, c1.replica))
    c0.crash()
    _swallow(store, c1, lambda message: isinstance(message, m.Append) and bool(message.entries))
    yield lambda: bool(_state(c1).leading)
    since = store.world.now
    yield lambda: store.world.now > since + 250.0
    store.network.swallow = None
    last.view = real
    c0.start()


def _is_commit_news(message: object) -> bool:
    return isinstance(message, m.ReadIndex) or (
        isinstance(message, m.Append) and not message.entries
    )


class _View:
    """A view that takes one catalog replica for the leader, whatever the heartbeats say."""

    def __init__(self, real: Any, replica: int) -> None:
        self.real, self._replica = real, replica

    def leader(self, role: str) -> Any:
        """The wrong one."""
        return ObservedLeader(self._replica, 0) if role == "catalog" else self.real.leader(role)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.real, name)


def old_echo(store: Store) -> Script:
    """The echo of a round that was sent before a read arrives after it, and after another leader
    has sold something."""
    c0, c1, c2 = store.by_rank("catalog")
    network, order, frontend = store.network, store.by_rank("order")[0], store.frontends[0]
    yield _opened(c0)
    yield lambda: bool(_core(order).applier.machine.orders.orders > 0)
    askers = [*(each.name for each in store.frontends), order.name, c1.name]
    for asker in askers:
        network.cut(asker, c0.name)
    network.hold(c2.name, c0.name)
    sent = _core(c0).leadership.rounds.sent
    yield lambda: bool(_core(c0).leadership.rounds.sent > sent)
    c0.clock.change_rate(0.05, store.world.now)
    yield _opened(c1)
    before = _core(c1).applier.machine.ledger.length
    for client in store.clients:
        client.buy_once("1")
    yield lambda: bool(_core(c1).applier.machine.ledger.length > before)
    since = store.world.now
    yield lambda: store.world.now > since + 30.0
    network.mend(frontend.name, c0.name)
    real = frontend.view
    frontend.view = cast("ClusterView", _Choice(real, c0.replica))
    store.clients[0].look(frontend, "1")
    since = store.world.now
    yield lambda: store.world.now > since + 5.0
    network.release(c2.name, c0.name)
    yield lambda: store.world.now > since + 10.0
    frontend.view = real
    c0.clock.change_rate(1.0, store.world.now)
    network.cut(frontend.name, c0.name)
    for asker in askers:
        network.mend(asker, c0.name)


class _Choice(_View):
    """A view that reads from one catalog replica only."""

    def leader(self, role: str) -> Any:
        """As it is."""
        return self.real.leader(role)

    def choose(self, role: str, *, without: frozenset[int] = frozenset()) -> int:
        """Always this one."""
        if role != "catalog":
            return int(self.real.choose(role, without=without))
        return self._replica if self._replica not in without else -1


def answer_lost(store: Store) -> Script:
    """The answer to a take is lost, and the client doesn't retry; the answer to the next sale
    arrives."""
    catalog, order = store.by_rank("catalog")[0], store.replicas["order"][0]
    yield _opened(catalog)
    yield lambda: bool(_core(order).applier.machine.orders.orders > 0)
    _cut(store, catalog, order)
    before = _core(catalog).applier.machine.ledger.length
    for frontend in store.frontends:
        purchase = Purchase("1", 1, "buy", f"lost-{frontend.name}", forwarded=False)
        store.asked[purchase.request_id] = 0
        store.perhaps_done.add(purchase.request_id)
        frontend.purchase(purchase, 20.0, _ignore)
    yield lambda: bool(_core(catalog).applier.machine.ledger.length > before)
    since = store.world.now
    yield lambda: store.world.now > since + 5.0
    _mend(store, catalog, order)
    for client in store.clients:
        client.buy_once()


SCRIPTS: dict[str, Callable[[Store], None]] = {
    "figure eight": follow(figure_eight),
    "straggler": follow(straggler),
    "longer log": follow(longer_log),
    "found, holder cut off": follow(found_holder_cut_off),
    "holder cut off": follow(holder_cut_off),
    "old echo": follow(old_echo),
    "transfer, holder cut off": follow(transfer_holder_cut_off),
    "slow deposed leader": follow(slow_deposed_leader),
    "no-op on its way": follow(noop_on_its_way),
    "answer lost": follow(answer_lost),
    "replaced while campaigning": follow(replaced_while_campaigning),
}
