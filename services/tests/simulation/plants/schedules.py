"""More directed schedules: what comes late, and leases that outlive who granted them."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, cast

from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication.states import State
from emporium.roles.frontend.routing.view import ClusterView
from tests.simulation.clients.clients import Attempt
from tests.simulation.plants.scripts import (
    Script,
    _Choice,
    _copies_of_item_1,
    _core,
    _cut,
    _is_commit_news,
    _look_often,
    _mend,
    _opened,
    _silence_last_frontend,
    _speak_again,
    _state,
    _swallow,
    _View,
    follow,
)
from tests.simulation.replica import Replica

if TYPE_CHECKING:
    from tests.simulation.run import Store

LATE_MS = 300.0  # longer than any lease here


def _passed(store: Store, length_ms: float) -> Callable[[], bool]:
    since = store.world.now
    return lambda: store.world.now > since + length_ms


def _nothing() -> None:
    """Do nothing after this attempt."""


def _intercept(
    store: Store, source: Replica, late: Callable[[Any], bool], lost: Callable[[Any], bool]
) -> list[fx.Received]:
    """From now on messages of `source` to its group for which `late` holds are kept, in the list
    that is returned, and any messages for which `lost` holds are lost."""
    kept: list[fx.Received] = []

    def swallow(sender: str, arguments: tuple[Any, ...]) -> bool:
        event = arguments[0] if arguments else None
        if not isinstance(event, fx.Received):
            return False
        if sender == source.name and late(event.envelope.message):
            kept.append(event)
            return True
        return lost(event.envelope.message)

    store.network.swallow = swallow
    return kept


def _message(event: fx.Received) -> Any:
    return event.envelope.message


def _never(_message: object) -> bool:
    return False


# --- leases that outlive ---


def crash_holder_cut_off(store: Store) -> Script:
    """The leader dies, which is proved at once, and a holder that is cut off still has its lease.
    The next leader knows no session and must wait."""
    c0, c1, _ = store.by_rank("catalog")
    yield _opened(c0)
    yield _copies_of_item_1(store)
    _silence_last_frontend(store)
    c0.crash()
    yield _opened(c1)
    for client in store.clients[:2]:
        client.buy_once("1")
    _look_often(store, 300.0)
    yield _passed(store, 350.0)
    _speak_again(store)
    c0.start()


def refused_holder_cut_off(store: Store) -> Script:
    """The last pieces are sold while a holder is cut off. The next customer is refused, and a
    refusal shows the sale, too."""
    c0 = store.by_rank("catalog")[0]
    yield _opened(c0)
    cache_clients = [
        frontend.cache_client for frontend in store.frontends if frontend.cache_client is not None
    ]
    for client in store.clients:
        client.stopped = True
    yield _passed(store, 60.0)
    yield lambda: not store.open_attempts
    _look_at_item_2(store, every_ms=10.0, times=40)
    yield lambda: all("item:2" in cache_client.holder._copies for cache_client in cache_clients)
    book = _core(c0).applier.machine.inventory.get("2")
    _silence_last_frontend(store)
    first, second = store.clients[:2]
    last = Purchase("2", book.stock, "buy", "the-last", forwarded=False)
    Attempt(first, last, _nothing).begin()
    yield lambda: bool(book.stock == 0)
    Attempt(second, Purchase("2", 1, "buy", "too-late", forwarded=False), _nothing).begin()
    _look_at_item_2(store, every_ms=4.0, times=60)
    yield _passed(store, LATE_MS)
    _speak_again(store)


def _look_at_item_2(store: Store, every_ms: float, times: int) -> None:
    for moment in range(times):
        for number, frontend in enumerate(store.frontends):
            store.world.after(moment * every_ms, store.clients[number].look, frontend, "2")


def table_of_before(store: Store) -> Script:
    """A leadership transfer fails: its target gets no vote. The old leader goes on in a new epoch
    and grants a lease that isn't in the table; when it dies, the table is out of date."""
    c0, c1, c2 = store.by_rank("catalog")
    yield _opened(c0)
    _silence_last_frontend(store)
    yield _passed(store, LATE_MS)
    _intercept(store, c1, _never, lambda message: isinstance(message, m.RequestVote | m.PreVote))
    c0.deliver(fx.ShutDown())
    yield lambda: bool(_core(c1).transfer._request is not None)
    _cut(store, c0, c1)  # c1 doesn't learn that c0 goes on
    _state(c0).shutting_down = False
    yield lambda: _state(c0).state is State.FOLLOWER
    _intercept(store, c1, lambda message: isinstance(message, m.PreVote), _never)
    yield _opened(c0)
    _mend(store, c0, c1)
    _speak_again(store)
    yield _copies_of_item_1(store)
    store.network.swallow = None
    yield lambda: bool(_state(c1).durable >= _state(c0).commit)
    yield _copies_of_item_1(store)
    _silence_last_frontend(store)
    c0.crash()
    yield lambda: _opened(c1)() or _opened(c2)()
    for client in store.clients[:2]:
        client.buy_once("1")
    _look_often(store, 300.0)
    yield _passed(store, 350.0)
    _speak_again(store)
    c0.start()


# --- an epoch late ---


def late_vote(store: Store) -> Script:
    """The vote of an older epoch arrives when its candidate campaigns for a newer one, whose
    request that voter doesn't receive."""
    c0, c1, c2 = store.by_rank("catalog")
    yield _opened(c0)
    first = _state(c0).epoch + 1
    kept = _intercept(
        store,
        c2,
        lambda message: isinstance(message, m.Vote),
        lambda message: isinstance(message, m.RequestVote) and message.epoch > first,
    )
    _cut(store, c2, c0)
    c0.crash()
    yield lambda: bool(kept)
    yield lambda: _state(c1).state is State.CANDIDATE and _core(c1).election._target > first
    for event in kept:
        c1.deliver(event)
    yield _passed(store, 20.0)
    store.network.swallow = None
    _mend(store, c2, c0)
    c0.start()


def late_acknowledgement(store: Store) -> Script:
    """A leader dies while it syncs an entry that a voter has acknowledged already. The
    acknowledgement arrives at its next leadership, which has another entry at that index."""
    c0, c1, c2 = store.by_rank("catalog")
    yield _opened(c0)
    yield lambda: len({_state(r).log.last_index for r in (c0, c1, c2)}) == 1
    kept = _intercept(store, c2, lambda message: isinstance(message, m.Appended), _never)
    _cut(store, c0, c1)
    start, c0.sync_ms = _state(c0).log.last_index, LATE_MS
    for client in store.clients:
        client.buy_once()
    yield lambda: any(_message(event).match > start for event in kept)
    c0._syncing, c0.sync_ms = None, store.plan.sync_ms  # it doesn't reach the disk
    c0.crash()
    c2.crash()
    _mend(store, c0, c1)
    _intercept(store, c2, _never, lambda message: isinstance(message, m.Append))
    c0.start()
    yield lambda: bool(_state(c0).leading)
    for event in kept:
        c0.deliver(event)
    yield _passed(store, 10.0)
    store.network.swallow = None
    c2.start()


def late_transfer(store: Store) -> Script:
    """The request to take over arrives when another replica leads in a newer epoch."""
    c0, c1, c2 = store.by_rank("catalog")
    yield _opened(c0)
    kept = _intercept(store, c0, lambda message: isinstance(message, m.TimeoutNow), _never)
    c0.deliver(fx.ShutDown())
    yield lambda: bool(kept)
    c0.crash()
    yield lambda: _opened(c1)() or _opened(c2)()
    target = c2 if _state(c1).leading else c1
    yield lambda: bool(_state(target).epoch > _message(kept[0]).epoch)
    for event in kept:
        target.deliver(event)
    yield _passed(store, 20.0)
    store.network.swallow = None
    c0.start()


def index_of_before(store: Store) -> Script:
    """A backup has asked for an index; a purchase is acknowledged; another read comes to the
    backup; then the index arrives. It is too old for that read."""
    c0, c1, _ = store.by_rank("catalog")
    frontend = store.frontends[0]
    yield _opened(c0)
    yield _passed(store, 100.0)
    for client in store.clients:
        client.stopped = True
    yield lambda: not store.open_attempts
    yield lambda: bool(_state(c1).applied == _state(c0).applied)
    real = frontend.view
    kept = _intercept(
        store,
        c0,
        lambda message: isinstance(message, m.ReadIndex),
        _never,
    )
    frontend.view = cast("ClusterView", _Choice(real, c1.replica))
    store.clients[0].look(frontend, "1")
    yield lambda: bool(kept)
    store.network.hold(c0.name, c1.name)
    sold = _core(c0).applier.machine.ledger.length
    frontend.view = real
    store.clients[0].buy_once("1")
    yield lambda: bool(_core(c0).applier.machine.ledger.length > sold and not store.open_attempts)
    frontend.view = cast("ClusterView", _Choice(real, c1.replica))
    store.clients[0].look(frontend, "1")
    yield lambda: len(_core(c1).reads._at_backup) > 1
    for event in kept:
        c1.deliver(event)
    yield _passed(store, 5.0)
    frontend.view = real
    store.network.swallow = None
    store.network.release(c0.name, c1.name)


class _FirstOrder(_View):
    """A view that reads orders from one replica only."""

    def choose(self, role: str, *, without: frozenset[int] = frozenset()) -> int:
        """Always this one, for orders."""
        return self._replica if role == "order" else int(self.real.choose(role, without=without))

    def leader(self, role: str) -> Any:
        """As it is."""
        return self.real.leader(role)


def deposed_order_leader(store: Store) -> Script:
    """The leader of the orders is cut off from its group, and its clock is so slow that it doesn't
    notice. The next leader sells; then the old one is asked for that order. It
    reads of it in the ledger, and shows it if purchases are answered when `sold`; else it can't
    answer."""
    o0, o1, o2 = store.by_rank("order")
    yield _opened(o0)
    yield lambda: bool(_core(o0).applier.machine.orders.orders > 0)
    for client in store.clients:
        client.stopped = True
    yield lambda: not store.open_attempts
    o0.clock.change_rate(0.05, store.world.now)
    for peer in (o1, o2):
        _cut(store, o0, peer)
        _cut(store, peer, o0)
    yield _opened(o1)
    catalog = store.by_rank("catalog")[0]
    store.network.hold(catalog.name, o0.name)
    sold = store.world.counts["purchases"]
    store.clients[0].buy_once("1")
    yield lambda: store.world.counts["purchases"] > sold and not store.open_attempts
    views = [frontend.view for frontend in store.frontends]
    for frontend in store.frontends:
        frontend.view = cast("ClusterView", _FirstOrder(frontend.view, o0.replica))
    read = store.world.counts["orders_read"]
    store.clients[0].read_back(store.history[-1].number)
    yield _passed(store, 50.0)
    store.network.release(catalog.name, o0.name)
    late = _passed(store, LATE_MS)
    yield lambda: store.world.counts["orders_read"] > read or (not store.plan.sold and late())
    for frontend, view in zip(store.frontends, views, strict=True):
        frontend.view = view
    o0.clock.change_rate(1.0, store.world.now)
    for peer in (o1, o2):
        _mend(store, o0, peer)
        _mend(store, peer, o0)


def picked_without_the_sale(store: Store) -> Script:
    """Each machine runs a replica of both groups. Machine 1 is cut off while a customer buys. Then
    the machine of both leaders dies, and of those that answer, machine 1 has the greatest id."""
    catalogs, orders = store.by_rank("catalog"), store.by_rank("order")
    first, second = store.clients
    first.stopped = second.stopped = True
    yield lambda: _opened(catalogs[0])() and _opened(orders[0])()
    yield _passed(store, 100.0)
    for leader, next_one, _ in (catalogs, orders):
        _cut(store, leader, next_one)
    _swallow(store, catalogs[0], _is_commit_news)  # a backup never deletes what it knows committed
    first.buy_once()
    yield lambda: not store.open_attempts
    for leader, next_one, _ in (catalogs, orders):
        leader.crash()
        _mend(store, leader, next_one)
    store.network.swallow = None
    yield lambda: _opened(catalogs[1])() and _opened(orders[1])()
    second.buy_once()
    yield lambda: not store.open_attempts


MORE_SCRIPTS: dict[str, Callable[[Store], None]] = {
    "crash, holder cut off": follow(crash_holder_cut_off),
    "refused, holder cut off": follow(refused_holder_cut_off),
    "table of before": follow(table_of_before),
    "late vote": follow(late_vote),
    "late acknowledgement": follow(late_acknowledgement),
    "late transfer": follow(late_transfer),
    "index of before": follow(index_of_before),
    "deposed order leader": follow(deposed_order_leader),
    "picked without the sale": follow(picked_without_the_sale),
}
