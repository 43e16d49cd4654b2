"""Cluster time, which does not depend on the leader's wall clock alone (PROTOCOL 3.3)."""

from typing import Any

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import (
    OrdersRegistered,
    RegisterOrders,
    RequestTake,
    TakeDecided,
    TakeFenced,
    TakeRefused,
)
from emporium.core.leases.manager import LeaseManager
from emporium.core.node.node import Node
from emporium.core.replication import effects as fx
from emporium.core.replication.core import Core
from emporium.core.replication.heartbeats import status
from emporium.core.replication.log.stamps import StampedTime
from emporium.core.replication.settings import CoreSettings
from emporium.roles.catalog.service import CatalogService
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.in_memory.catalog_data import DATA, START, take_stock
from tests.support.in_memory.core_script_words import Words
from tests.support.in_memory.parts import Parts

DAY_MS = 24 * 60 * 60 * 1000


def hear(parts: Parts, sender: int, clock: int, stamp: int = 0) -> None:
    """A heartbeat with this wall clock arrives."""
    peer = parts.peer(sender)
    peer.heartbeat = replace(status.heartbeat(Parts(sender).replica, stamp), clock=clock)
    peer.heartbeat_received = parts.replica.now


def leader(*clocks: int, stamp: int = 0) -> tuple[Parts, StampedTime]:
    """Replica 0 begins to lead. The wall clocks of 0, 1 and 2; the newest stamp that 2 knows."""
    parts = Parts(0)
    time = StampedTime(parts.replica, Words())
    own, *others = clocks
    parts.replica.clock = own
    for peer, clock in zip((1, 2), others, strict=True):
        hear(parts, peer, clock, stamp if peer == 2 else 0)
    parts.lead()
    time.begin()
    return parts, time


def test_a_new_leader_continues_from_the_newest_timestamp_if_all_wall_clocks_are_behind() -> None:
    """All wall clocks are behind. The leader assumes that its monotonic clock may run 1% fast."""
    parts, time = leader(1_000, 1_000, 1_000, stamp=5_000)
    assert time.now() == 5_000
    for passed, expected in ((101.0, 5_100), (0.0, 5_100), (202.0, 5_300)):
        parts.replica.now += passed
        assert time.now() == expected


@pytest.mark.parametrize(
    ("clocks", "expected"),
    [((7, 9, 1), 7), ((1, 7, 9), 7), ((9, 1, 1), 5)],
)
def test_cluster_time_is_the_later_of_the_newest_timestamp_and_the_time_most_clocks_have_reached(
    clocks: tuple[int, int, int], expected: int
) -> None:
    _, time = leader(*clocks, stamp=5)
    assert time.now() == expected


def test_a_new_group_starts_cluster_time_from_its_leaders_clock() -> None:
    parts = Parts(0)
    parts.replica.clock = 7_000
    time = StampedTime(parts.replica, Words())
    assert time.now() == 0, "it doesn't lead"
    parts.lead()
    time.begin()
    assert time.now() == 7_000


def test_cluster_time_ignores_the_clocks_of_dead_peers_and_learners() -> None:
    for lost in ("dead", "incarnation"):
        parts, time = leader(1_000, 7_000, 7_000)
        assert time.now() == 7_000
        parts, time = leader(1_000, 7_000, 7_000)
        setattr(parts.peer(1), lost, "new" if lost == "incarnation" else True)
        assert time.now() == 1_000


class LoneCatalog:
    """A whole catalog of one voter, whose wall clock the test sets."""

    def __init__(self) -> None:
        self.now, self.ahead_ms = 0.0, 0
        state = CatalogState()
        core = Core(
            CoreSettings("catalog", 0, (0,), data=DATA), state, fx.Durable("a"), 0.0, LeaseManager
        )
        self.node = Node(core, CatalogService(state))
        self.takes = 0
        self.run(1_000)
        assert core.replica.open
        registered = self.ask(RegisterOrders("orders", 1, 0, ""))
        assert isinstance(registered, OrdersRegistered)
        self.stamp = registered.stamp

    def ask(self, payload: object) -> Any:
        """The answer to a request."""
        [reply] = self._step([fx.Request("t", payload, self.now + 1_000)]).replies
        return reply.payload

    def run(self, ms: int) -> None:
        """Time passes."""
        for _ in range(ms // 100):
            self.now += 100
            self._step([])

    def _step(self, events: list[Any]) -> fx.Effects:
        """What comes of the events, with all that must be persisted."""
        result = fx.Effects()
        while True:
            wall = START + int(self.now) + self.ahead_ms
            effects = self.node.step(events, self.now, wall)
            result.replies += effects.replies
            for to, messages in effects.pushes.items():
                result.pushes.setdefault(to, []).extend(messages)
            if effects.persist is None:
                return result
            events = [fx.Persisted()]

    def take(self, request_id: str, item: str, life_ms: int) -> Any:
        """What came of a take that may wait `life_ms` after the admission's stamp; None: a sale,
        which comes with the ledger."""
        deadline = self.stamp + life_ms
        take = take_stock(request_id, item, order_group="orders", deadline_stamp=deadline)
        self.takes += 1
        pushed = self._step([fx.Pushed("order", 0, (RequestTake(self.takes, take),))]).pushes
        decided = [each for each in pushed.get(("order", 0), []) if isinstance(each, TakeDecided)]
        return decided[0].outcome if decided else None


def test_a_wall_clock_jump_neither_expires_rejections_nor_changes_which_requests_are_late() -> None:
    catalog = LoneCatalog()
    assert isinstance(catalog.take("refused", "no such item", 60_000), TakeRefused)
    for ahead_ms in (2 * DAY_MS, 0, -2 * DAY_MS):
        catalog.ahead_ms = ahead_ms
        catalog.run(1_000)
        assert not isinstance(catalog.take(f"a-{ahead_ms}", "1", 10_000), TakeFenced)
        assert catalog.node.service.state.outcome("refused") is not None  # type: ignore[attr-defined]
    catalog.run(9_000)
    assert isinstance(catalog.take("late", "1", 10_000), TakeFenced)


def test_timestamps_follow_a_forward_jump_of_most_wall_clocks_only_gradually() -> None:
    """The leader cannot tell whether the clocks were behind before or are ahead now."""
    parts, time = leader(1_000, 1_000, 1_000)
    assert time.now() == 1_000
    parts.replica.clock = 9_000
    assert time.now() == 1_000
    hear(parts, 2, 8_000)
    assert time.now() == 1_000
    parts.replica.now += 100
    assert time.now() == 1_101


@pytest.mark.parametrize("clocks", [(9_000, 1_000), (1_000, 9_000)])
def test_timestamps_catch_up_at_once_when_a_third_voter_confirms_the_later_of_two_clocks(
    clocks: tuple[int, int],
) -> None:
    """After an outage, the leader at first knows only one correct clock."""
    parts = Parts(0)
    time = StampedTime(parts.replica, Words())
    parts.replica.clock = clocks[0]
    parts.lead()
    for peer, clock, expected in ((1, clocks[1], 1_000), (2, 9_000, 9_000)):
        hear(parts, peer, clock)
        assert time.now() == expected


@pytest.mark.parametrize(("first", "expected"), [(9_000, 9_000), (1_000, 1_000)])
def test_timestamps_follow_a_leaders_clock_jump_at_once_only_if_a_peer_already_had_that_time(
    first: int, expected: int
) -> None:
    """The leader's clock jumps to 9,000. That is a correction only if replica 1 already had this
    time."""
    parts = Parts(0)
    time = StampedTime(parts.replica, Words())
    parts.lead()
    for own, peers in ((1_000, {1: first}), (9_000, {1: 9_000, 2: 9_000})):
        parts.replica.clock = own
        for peer, clock in peers.items():
            hear(parts, peer, clock)
        found = time.now()
    assert found == expected
