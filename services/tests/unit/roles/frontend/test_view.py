"""The cluster as a frontend sees it."""

from collections import Counter
from typing import Any

from msgspec.structs import replace

from emporium.core.replication.messages import Heartbeat
from emporium.roles.frontend.routing.view import REMEMBERED_CHANGES, ClusterView, ObservedLeader

TIMEOUT = 1_000.0
ADDRESSES = {"catalog": ("h:1", "h:2", "h:3"), "order": ("h:11", "h:12", "h:13")}


def heartbeat(role: str = "catalog", replica: int = 0, **changed: Any) -> Heartbeat:
    """A heartbeat of a healthy backup, but for what is said."""
    plain = Heartbeat(
        role=role,
        replica=replica,
        incarnation=f"i{replica}",
        epoch=1,
        commit=5,
        last_index=5,
        voter=True,
        caught_up=True,
        leading=False,
        transferring=False,
        shutting_down=False,
        reaches_majority=True,
        clock=0,
        stamp=0,
        group="g",
    )
    return replace(plain, **changed)


def full_view(first: int = 0) -> ClusterView:
    """Everybody was heard at time 0; replica 0 of each role leads."""
    view = ClusterView(ADDRESSES, TIMEOUT, first)
    for role in ADDRESSES:
        for replica in range(3):
            view.observe(heartbeat(role, replica, leading=replica == 0), 0)
    return view


def test_before_the_first_heartbeat_every_replica_is_listed_as_unhealthy() -> None:
    view = ClusterView(ADDRESSES, TIMEOUT)
    assert view.leader("catalog") is None
    assert view.choose("catalog") == -1
    rows = view.rows(0)
    assert len(rows) == 6
    assert all(row["healthy"] is False for row in rows)


def test_a_heartbeat_with_an_unknown_role_or_replica_id_is_ignored() -> None:
    view = ClusterView(ADDRESSES, TIMEOUT)
    assert view.observe(heartbeat("catalog", 3), 0) == []
    assert view.observe(heartbeat("cache", 0), 0) == []


def test_the_leader_of_the_newest_epoch_wins_over_a_stale_leader() -> None:
    view = full_view()
    assert view.leader("catalog") == ObservedLeader(0, 1)
    changes = view.observe(heartbeat(replica=1, epoch=2, leading=True), 10)
    assert [(change.what, change.replica, change.epoch) for change in changes] == [("leader", 1, 2)]
    view.observe(heartbeat(replica=0, leading=True), 20)
    assert view.leader("catalog") == ObservedLeader(1, 2)


def test_a_leader_that_is_silent_or_lacks_a_majority_is_not_treated_as_the_leader() -> None:
    """Purchases sent to it would only wait."""
    view = full_view()
    view.observe(heartbeat(leading=True, reaches_majority=False), 10)
    assert view.leader("catalog") is None
    view.observe(heartbeat(leading=True), 20)
    assert view.leader("catalog") == ObservedLeader(0, 1)
    changes = view.tick(20 + TIMEOUT + 1)
    assert ("silent", "catalog", 0) in [(c.what, c.role, c.replica) for c in changes]
    assert view.leader("catalog") is None


def test_replicas_are_chosen_evenly_for_requests_from_any_starting_offset() -> None:
    for first in range(4):
        view = full_view(first)
        counts = Counter[int]()
        for _ in range(100):
            counts[view.choose("catalog")] += 1
            assert max(counts.values()) - min(counts[each] for each in range(3)) <= 1
        assert view.choose("order") == first % 3


def test_a_replica_that_is_silent_lags_or_lacks_a_majority_is_not_chosen_for_requests() -> None:
    view = full_view()
    view.observe(heartbeat(replica=1, caught_up=False), 500)
    assert view.serving("catalog") == (0, 2)
    view.observe(heartbeat(replica=2, reaches_majority=False), 500)
    assert view.serving("catalog") == (0,)
    assert view.healthy("catalog") == (0, 1, 2)
    view.tick(TIMEOUT + 1)
    assert view.healthy("catalog") == (1, 2)
    assert view.choose("catalog") == -1


def test_replicas_that_the_caller_excludes_are_not_chosen_to_serve_a_request() -> None:
    """A read tries each replica once before it repeats any."""
    view = full_view()
    assert view.choose("catalog", without=frozenset({0, 2})) == 1
    assert view.choose("catalog", without=frozenset({0, 1, 2})) == -1


def test_a_silent_replica_serves_again_after_one_heartbeat() -> None:
    view = full_view()
    view.tick(TIMEOUT + 1)
    assert view.serving("catalog") == ()
    changes = view.observe(heartbeat(replica=1), TIMEOUT + 2)
    assert [change.what for change in changes] == ["healthy"]
    assert view.serving("catalog") == (1,)


def test_changes_are_numbered_consecutively_and_only_the_latest_are_kept() -> None:
    """A watcher that reconnects asks for the changes after the last number that it saw."""
    view = full_view()
    seen = view.last_change
    for turn in range(200):
        view.observe(heartbeat(replica=2, caught_up=turn % 2 == 1), float(turn))
        view.observe(heartbeat(replica=2, voter=turn % 2 == 1), float(turn))
    assert view.changes(view.last_change) == []
    assert len(view.changes(seen)) == REMEMBERED_CHANGES
    numbers = [change.number for change in view.changes(0)]
    assert numbers == list(range(numbers[0], view.last_change + 1))


def test_a_leader_transfer_a_replica_restart_and_a_promotion_to_voter_are_reported() -> None:
    view = full_view()
    told = [
        *view.observe(heartbeat(transferring=True, leading=True), 1),
        *view.observe(heartbeat(replica=1, incarnation="new", voter=False, caught_up=False), 2),
        *view.observe(heartbeat(replica=1, incarnation="new"), 3),
    ]
    assert [change.what for change in told] == [
        *("transferring", "healthy", "learner", "behind", "voter", "caught_up"),
    ]


def test_a_replica_is_reported_as_upgraded_only_when_its_known_software_revision_changes() -> None:
    view = full_view()
    told = [
        change.what
        for revision in ("catalog-a", "catalog-a", "catalog-b")
        for change in view.observe(heartbeat(replica=1, revision=revision), 1)
    ]
    assert told == ["upgrade"]


def test_replica_rows_show_the_lag_heartbeat_age_address_and_leadership() -> None:
    view = full_view()
    view.observe(heartbeat(replica=2, commit=9), 100)
    row = view.rows(150)[1]
    assert (row["id"], row["lag"], row["last_heartbeat_ms"], row["address"]) == (1, 4, 150, "h:2")
    assert view.rows(150)[0]["leading"] is True
    assert view.leaders() == {"catalog": ObservedLeader(0, 1), "order": ObservedLeader(0, 1)}


def test_a_leader_restored_from_a_backup_supersedes_the_old_leader_and_shows_no_lag() -> None:
    """A restore restarts epochs and indexes, so they may equal those of the old group."""
    view = full_view()
    view.observe(heartbeat(replica=2, commit=50_000), 100)
    old = view.leader("catalog")
    [change] = [
        c for c in view.observe(heartbeat(leading=True, group="h"), 200) if c.what == "leader"
    ]
    new = view.leader("catalog")
    assert (change.replica, change.epoch) == (0, 1)
    assert old is not None
    assert new is not None
    assert new.after(old)
    assert not old.after(old)
    assert view.rows(200)[0]["lag"] == 0


def test_the_next_liveness_check_is_due_before_a_heartbeat_can_time_out_and_at_once_afterward():
    view = full_view()
    for now in range(0, int(TIMEOUT), 70):
        assert not view.tick(now)
        assert 0 < view.calm_ms(now) <= TIMEOUT - now
    for role in ADDRESSES:
        for replica in (0, 1):
            view.observe(heartbeat(role, replica, leading=replica == 0), TIMEOUT)
    assert view.tick(TIMEOUT + 1)
    assert view.calm_ms(TIMEOUT + 1) == 0
