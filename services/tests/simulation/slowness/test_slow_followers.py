"""A follower accepts entries only as fast as it applies them (PROTOCOL 1.19). The limits of a step
and of a message are small, so that 50 orders a second overload a slow disk."""

from itertools import count

import pytest

from emporium.core.contracts.messages.order_requests import OrderRecorded, Purchase
from emporium.core.replication.log.replicator import IN_FLIGHT
from tests.simulation import plan
from tests.simulation.small_shop import Shop

pytestmark = pytest.mark.simulation
each_group = pytest.mark.parametrize("role", ["catalog", "order"])
BATCH = 8
BOUND = (IN_FLIGHT + 2) * BATCH


@pytest.fixture(autouse=True)
def _large_stock(monkeypatch):
    monkeypatch.setattr(plan, "DATA", plan.DATA.replace('"stock": 500', '"stock": 50000'))


class Rush(Shop):
    """Orders arrive at a fixed rate, and one follower of `role` needs 700 ms per sync."""

    def __init__(self, role, **changes):
        limits = {"batch_entries": BATCH, "apply_entries": 1, "spare_after_ms": 25.0}
        super().__init__(**limits | changes)
        self.primary, self.healthy, self.slow = self.store.replicas[role]
        assert self.leader(role) is self.primary
        self.slow.sync_ms, self._keys = 560.0, count()  # a sync takes 1.25 times that on average

    def rush(self, seconds, rate=50):
        """Returns the latencies of the sales, and the slow follower's most unapplied entries."""
        latencies_ms, unapplied = [], 0
        for _ in range(seconds * rate):

            def answered(answer, began=self.world.now, **_):
                if isinstance(answer, OrderRecorded):
                    latencies_ms.append(self.world.now - began)

            purchase = Purchase("1", 1, "buy", f"rush-{next(self._keys)}", forwarded=False)
            self.frontend.purchase(purchase, 10_000.0, answered)
            self.idle(1 / rate)
            unapplied = max(unapplied, self.slow.state.log.last_index - self.slow.state.applied)
        return latencies_ms, unapplied

    def recovers(self):
        """Whether the follower reaches the leader's state once its disk is fast again."""
        self.slow.sync_ms = 1.0
        self.idle(10)
        return self.slow.machine.digest() == self.primary.machine.digest() and not self.problems()


@each_group
def test_a_slow_follower_has_a_bounded_backlog_and_delays_nobody(role):
    """It is never taken for dead, and there is no election."""
    s = Rush(role)
    epochs = s.epochs()
    s.rush(7)  # until then, the round robin of these purchases includes a slow order replica
    latencies_ms, unapplied = s.rush(5)
    assert unapplied <= BOUND
    assert len(latencies_ms) >= 245
    assert max(latencies_ms) < 100
    assert {kind for kind, *_ in s.problems()} <= {"slow_disk", "replica_behind"}
    assert s.recovers()
    assert s.epochs() == epochs


@pytest.mark.full
@each_group
def test_the_store_sells_at_the_pace_of_a_follower_that_it_needs(role):
    """The other follower dies while the slow one has a backlog."""
    s = Rush(role)
    s.slow.sync_ms = 480.0  # it is then never silent for a whole failure timeout
    s.rush(6)
    epochs = s.epochs()
    s.healthy.crash()
    s.rush(4, rate=2)
    for _ in range(16):  # the dead follower's last report must not shorten the timeout again
        s.rush(1, rate=2)
        assert s.primary.state.stretch_ms > 0
    latencies_ms, unapplied = s.rush(20, rate=2)
    assert len(latencies_ms) >= 36
    assert unapplied <= BOUND
    assert s.epochs() == epochs


@pytest.mark.full
@each_group
def test_a_slow_follower_advances_while_the_leader_compacts(role):
    """The leader keeps no entries for it, and each state transfer brings it further."""
    s = Rush(role, snapshot_entries=50, keep_entries=50)
    for _ in range(4):
        commit = s.primary.state.commit
        assert s.rush(15)[1] <= BOUND
        assert s.slow.state.applied > commit
        assert s.primary.state.log.last_index - s.primary.state.log.base_index < 400
    assert s.recovers()


@pytest.mark.full
@each_group
@pytest.mark.parametrize("victim", ["primary", "slow"])
def test_a_restart_leaves_the_backlog_bounded(role, victim):
    """The follower replays its log, or must follow a new leader."""
    s = Rush(role)
    s.rush(6)
    getattr(s, victim).crash()
    getattr(s, victim).start()
    s.rush(30)
    latencies_ms, unapplied = s.rush(10)
    assert len(latencies_ms) >= 495
    assert unapplied <= BOUND
    assert s.recovers()
