"""Planted bugs of the leader's own lease, each with the directed schedule that shows it (PROTOCOL
1.11)."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, cast

from emporium.core.leases.manager import LeaseManager
from emporium.core.replication import effects as fx
from emporium.core.replication.log.tracker import Tracker
from emporium.core.replication.reads.reads import Reads
from emporium.roles.frontend.routing.view import ClusterView
from tests.simulation.plan import DRIFT_AT_ITS_EDGE
from tests.simulation.plants.schedules import _passed
from tests.simulation.plants.scripts import (
    Script,
    _Choice,
    _core,
    _cut,
    _mend,
    _opened,
    _state,
    follow,
)
from tests.simulation.replica import Replica

if TYPE_CHECKING:
    from tests.simulation.run import Store

LOOK_EVERY_MS = 0.5


def _look_at(store: Store, replica: Replica, for_ms: float) -> Callable[[], None]:
    """Read item 1 at one replica of the catalog, again and again; what ends that."""
    frontend = store.frontends[0]
    real, frontend.view = (
        frontend.view,
        cast("ClusterView", _Choice(frontend.view, replica.replica)),
    )
    for moment in range(int(for_ms / LOOK_EVERY_MS)):
        store.world.after(moment * LOOK_EVERY_MS, store.clients[0].look, frontend, "1")

    def end() -> None:
        frontend.view = real

    return end


def _refuse_connections(leader: Replica, *others: Replica) -> None:
    """A firewall refuses connections to the leader: the others take it for dead, and frontends
    nominate the first of them."""
    for replica in others:
        replica.deliver(fx.Lost(leader.replica))
        replica.deliver(fx.Probed(leader.replica, refused=True))
        replica.deliver(fx.Nominated(others[0].replica, _state(leader).epoch))


def taken_for_dead(store: Store) -> Script:
    """The leader is taken for dead while it leads on for its readers. The echo of its last round is
    on its way when the next one is elected. Its clock is slow, and that of the next one fast."""
    c0, c1, c2 = store.by_rank("catalog")
    yield _opened(c0)
    c0.clock.change_rate(1 - DRIFT_AT_ITS_EDGE, store.world.now)
    c1.clock.change_rate(1 + DRIFT_AT_ITS_EDGE, store.world.now)
    yield _passed(store, 50.0)
    for client in store.clients:
        client.stopped = True
    yield lambda: not store.open_attempts
    _cut(store, c1, c0)
    store.network.hold(c2.name, c0.name)
    rounds = _core(c0).leadership.rounds
    sent = rounds.sent
    yield lambda: bool(rounds.sent > sent)
    yield lambda: bool(_state(c2).peers[c0.replica].received > _state(c2).now - 1.0)
    yield _passed(store, 1.0)
    _cut(store, c0, c1, c2)
    _refuse_connections(c0, c1, c2)
    yield lambda: bool(_state(c1).leading)
    store.clients[1].buy_once("1")
    yield _passed(store, store.plan.lease_ms / 3)
    store.network.release(c2.name, c0.name)
    _cut(store, c2, c0)
    yield _passed(store, store.plan.lease_ms / 2)
    end = _look_at(store, c0, store.plan.lease_ms)
    yield _passed(store, store.plan.lease_ms)
    end()
    _mend(store, c0, c1, c2)
    _mend(store, c1, c0)
    _mend(store, c2, c0)


def given_away(store: Store) -> Script:
    """A leader gives its leadership away, and doesn't learn that the next one has begun, which
    waits for no lease."""
    c0, c1, c2 = store.by_rank("catalog")
    yield _opened(c0)
    yield _passed(store, 50.0)
    for client in store.clients:
        client.stopped = True
    yield lambda: not store.open_attempts
    c0.deliver(fx.ShutDown())
    yield lambda: bool(_state(c0).transferring)
    yield lambda: bool(_core(c0).transfer._requested < float("inf"))
    _cut(store, c1, c0)
    _cut(store, c2, c0)
    yield _opened(c1)
    store.clients[1].buy_once("1")
    end = _look_at(store, c0, store.plan.lease_ms / 2)
    yield _passed(store, store.plan.lease_ms / 2)
    end()
    _mend(store, c1, c0)
    _mend(store, c2, c0)
    c0.crash()
    c0.start()


LEASE_SCRIPTS = {
    "leader taken for dead": follow(taken_for_dead),
    "leadership given away": follow(given_away),
}


def _from_the_echo(original: Any) -> Any:
    def confirm_rounds(self: Any) -> None:
        before = self.rounds.confirmed
        original(self)
        if self.rounds.confirmed != before:
            self.rounds.confirmed_sent = self.replica.now

    return confirm_rounds


def _without_drift(original: Any) -> Any:
    def begin(self: Any, request: Any) -> None:
        original(self, request)
        if request is None:
            self._blanket_until = self.replica.now + self.replica.lease_ms

    return begin


def _also_transferring(_original: Any) -> Any:
    def leased(self: Any) -> bool:
        replica = self.replica
        lease_over = self.rounds.confirmed_sent + replica.lease_ms
        return bool(replica.open and replica.now < lease_over)

    return leased


LEASE_PLANTS: tuple[tuple[str, type, str, Callable[[Any], Any], str], ...] = (
    (
        "the leader's lease counts from the echo",
        Tracker,
        "confirm_rounds",
        _from_the_echo,
        "leader taken for dead",
    ),
    (
        "a new leader forgets that clocks drift",
        LeaseManager,
        "begin",
        _without_drift,
        "leader taken for dead",
    ),
    (
        "the leader's lease is used after a transfer",
        Reads,
        "_leased",
        _also_transferring,
        "leadership given away",
    ),
)
"""(name, owner, function, bug, schedule): all of rule 1.11."""
