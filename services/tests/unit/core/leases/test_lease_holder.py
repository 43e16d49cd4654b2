"""The lease holder: sessions, leases, minimum indexes, cache fills and invalidations."""

import pytest

from emporium.core.leases.holder import MINIMUM_INDEXES_PER_COPY, RENEWALS_PER_LEASE
from emporium.core.replication.messages import (
    Granted,
    Invalidate,
    Invalidated,
    NotGranted,
    Renew,
    ReturnLease,
)
from tests.support.in_memory.lease_holder_bench import LEASE, SESSION, new_holder, offer, with_lease


def test_a_new_holder_caches_nothing_and_asks_the_leader_for_a_session() -> None:
    holder = new_holder()
    assert holder.get("item:1", 0) is None
    assert not holder.put("item:1", "x", 11, "", 0)
    assert holder.tick(0, -1) == []
    assert holder.tick(1, 2) == [(2, Renew("cache-0-x", "", 1))]


def test_a_holder_caches_nothing_while_its_session_is_offered_but_no_lease_is_granted() -> None:
    holder = new_holder()
    offer(holder, 0)
    assert holder.session(1) == ""
    assert not holder.put("item:1", "x", 11, SESSION, 1)


def test_a_lease_is_counted_from_when_the_holder_sent_its_request() -> None:
    """The grant's time in transit does not extend the lease."""
    holder = new_holder()
    offer(holder, 0)
    holder.receive(0, Granted(SESSION, 1, 10, LEASE, 0.0), 200)
    assert holder.put("item:1", "x", 11, SESSION, 201)
    assert holder.get("item:1", LEASE - 1) == "x"
    assert holder.get("item:1", LEASE) is None
    assert holder.counters.lapses == 1


def test_a_holder_renews_after_a_third_of_the_lease_and_keeps_its_cache() -> None:
    holder = with_lease(new_holder())
    holder.put("item:1", "x", 11, SESSION, 1)
    assert holder.tick(LEASE / RENEWALS_PER_LEASE - 1, 0) == []
    [(_, renewal)] = holder.tick(LEASE / 3, 0)
    assert renewal == Renew("cache-0-x", SESSION, LEASE / 3)
    holder.receive(0, Granted(SESSION, 1, 10, LEASE, LEASE / 3), LEASE / 3 + 1)
    assert holder.get("item:1", LEASE + 1) == "x"
    assert holder.counters.sessions == 1


@pytest.mark.parametrize(
    ("index", "session", "kept"),
    [
        (10, SESSION, True),
        (9, SESSION, False),  # below the session's minimum index
        (12, "1-0-0", False),  # of another session
        (12, "", False),
    ],
)
def test_a_value_is_cached_only_if_read_in_this_session_and_not_before_its_minimum_log_index(
    index: int, session: str, *, kept: bool
) -> None:
    """See PROTOCOL 4.4."""
    holder = with_lease(new_holder())
    assert holder.put("item:1", "x", index, session, 1) is kept
    assert (holder.get("item:1", 1) is not None) is kept


def test_an_invalidation_drops_the_keys_cache_entry_and_blocks_caching_of_older_values() -> None:
    """The invalidation's index becomes the key's minimum index."""
    holder = with_lease(new_holder())
    holder.put("item:1", "old", 11, SESSION, 1)
    holder.put("item:2", "other", 11, SESSION, 1)
    answer = holder.receive(0, Invalidate(SESSION, 12, ("item:1", "lists")), 2)
    assert answer == [(0, Invalidated("cache-0-x", SESSION, 12))]
    assert holder.get("item:1", 3) is None
    assert holder.get("item:2", 3) == "other"
    assert not holder.put("item:1", "old", 11, SESSION, 3)
    assert holder.put("item:1", "new", 12, SESSION, 3)
    assert holder.get("item:1", 3) == "new"


def test_an_up_to_date_cache_entry_survives_a_late_invalidation() -> None:
    holder = with_lease(new_holder())
    holder.put("item:1", "new", 12, SESSION, 1)
    holder.receive(0, Invalidate(SESSION, 12, ("item:1",)), 2)
    assert holder.get("item:1", 3) == "new"


def test_an_invalidation_before_the_lease_grant_is_acknowledged_and_blocks_a_stale_put() -> None:
    """The grant may still be in transit."""
    holder = new_holder()
    offer(holder, 0)
    assert holder.receive(0, Invalidate(SESSION, 20, ("item:1",)), 1) == [
        (0, Invalidated("cache-0-x", SESSION, 20))
    ]
    holder.receive(0, Granted(SESSION, 1, 10, LEASE, 0.0), 2)
    assert not holder.put("item:1", "old", 19, SESSION, 3)
    assert holder.put("item:2", "fine", 19, SESSION, 3)


def test_a_holder_with_too_many_invalidations_raises_the_minimum_log_index_of_all_keys() -> None:
    holder = with_lease(new_holder(copies=1))
    minimum_indexes = MINIMUM_INDEXES_PER_COPY
    for number in range(minimum_indexes + 1):
        holder.receive(0, Invalidate(SESSION, 20 + number, (f"item:{number}",)), 1)
    assert holder.status(1)["key_minimum_indexes"] == minimum_indexes
    assert holder.status(1)["minimum_index"] == 20
    assert not holder.put("item:77", "x", 19, SESSION, 2)
    assert holder.put("item:77", "x", 20, SESSION, 2)


def test_the_least_recently_used_cache_entry_is_evicted_first() -> None:
    holder = with_lease(new_holder(copies=2))
    holder.put("a", 1, 11, SESSION, 1)
    holder.put("b", 2, 11, SESSION, 1)
    holder.get("a", 1)
    holder.put("c", 3, 11, SESSION, 1)
    assert (holder.get("a", 1), holder.get("b", 1), holder.get("c", 1)) == (1, None, 3)


def test_caching_an_older_value_does_not_replace_a_newer_cache_entry() -> None:
    """The fills of two readers may arrive in any order."""
    holder = with_lease(new_holder())
    holder.put("item:1", "new", 15, SESSION, 1)
    assert holder.put("item:1", "old", 12, SESSION, 1)
    assert holder.get("item:1", 1) == "new"


def test_an_expired_lease_clears_the_cache_and_a_late_grant_is_ignored() -> None:
    """The holder may have missed invalidations."""
    holder = with_lease(new_holder())
    holder.put("item:1", "x", 11, SESSION, 1)
    [(_, late)] = holder.tick(LEASE / 3, 0)
    assert isinstance(late, Renew)
    assert holder.tick(LEASE, 0) == [(0, Renew("cache-0-x", "", LEASE))]
    holder.receive(0, Granted(SESSION, 1, 10, LEASE, late.sent), LEASE + 1)
    assert holder.session(LEASE + 1) == ""
    assert holder.get("item:1", LEASE + 1) is None


def test_contacting_a_new_leader_ends_the_old_session_immediately() -> None:
    """From then on, the new leader may rely on the new session."""
    holder = with_lease(new_holder())
    holder.put("item:1", "x", 11, SESSION, 1)
    assert holder.tick(2, 1) == [(1, Renew("cache-0-x", "", 2))]
    assert holder.get("item:1", 3) is None


def test_a_new_session_offer_during_a_lease_clears_the_cache() -> None:
    """The same replica leads again in a new epoch, and does not know the old session."""
    holder = with_lease(new_holder())
    holder.put("item:1", "x", 11, SESSION, 1)
    [(_, asked)] = holder.tick(LEASE / 3, 0)
    assert isinstance(asked, Renew)
    [(_, taken)] = holder.receive(0, Granted("3-0-1", 3, 30, 0.0, asked.sent), 120)
    assert taken == Renew("cache-0-x", "3-0-1", 120)
    assert holder.get("item:1", 121) is None
    holder.receive(0, Granted("3-0-1", 3, 31, LEASE, 120), 122)
    assert holder.status(123)["minimum_index"] == 31
    assert not holder.put("item:1", "x", 30, "3-0-1", 123)


def test_a_holder_accepts_only_the_session_offer_that_answers_its_latest_request() -> None:
    """Otherwise two offers could replace each other forever."""
    holder = new_holder()
    holder.tick(0, 0)
    holder.tick(LEASE / 3, 0)
    assert holder.receive(0, Granted("1-0-1", 1, 10, 0.0, 0.0), 110) == []
    assert holder.receive(0, Granted("1-0-2", 1, 10, 0.0, LEASE / 3), 111) != []


def test_a_grant_from_another_replica_epoch_or_session_is_ignored() -> None:
    holder = new_holder()
    offer(holder, 0)
    for replica, grant in [
        (1, Granted(SESSION, 1, 10, LEASE, 0.0)),
        (0, Granted(SESSION, 2, 10, LEASE, 0.0)),
        (0, Granted("1-0-9", 1, 10, LEASE, 0.0)),
        (0, Granted("", 1, 10, LEASE, 0.0)),
    ]:
        holder.receive(replica, grant, 1)
        assert holder.session(1) == ""


def test_a_lost_stream_to_the_leader_ends_the_session() -> None:
    """An invalidation may have been lost with the stream. Other streams do not matter."""
    holder = with_lease(new_holder())
    holder.put("item:1", "x", 11, SESSION, 1)
    holder.disconnected(2)
    assert holder.get("item:1", 2) == "x"
    holder.disconnected(0)
    assert holder.get("item:1", 2) is None
    assert holder.session(2) == ""


def test_a_lease_rejection_ends_the_session_only_if_it_comes_from_a_newer_epoch() -> None:
    """The leader that granted the lease has been replaced."""
    holder = with_lease(new_holder())
    holder.put("item:1", "x", 11, SESSION, 1)
    holder.receive(0, NotGranted(-1, 1), 2)
    assert holder.get("item:1", 2) == "x"
    holder.receive(0, NotGranted(1, 2), 3)
    assert holder.get("item:1", 3) is None
    assert holder.wake_at() <= 3


def test_closing_a_holder_returns_the_lease_and_stops_serving_the_cache() -> None:
    """Writes therefore do not wait after a holder gets SIGTERM."""
    holder = with_lease(new_holder())
    holder.put("item:1", "x", 11, SESSION, 1)
    assert holder.close() == [(0, ReturnLease("cache-0-x", SESSION))]
    assert holder.get("item:1", 2) is None
    assert holder.tick(1_000, 0) == []
    assert holder.close() == []


def test_a_new_session_does_not_lower_the_minimum_log_index_of_cacheable_values() -> None:
    holder = with_lease(new_holder(), minimum_index=50)
    holder.disconnected(0)
    with_lease(holder, now=1_000, session="2-0-1", minimum_index=20, epoch=2)
    assert holder.status(1_001)["minimum_index"] == 50


@pytest.mark.parametrize(
    ("before", "after", "epoch"),
    [("a-12-0-1", "b-1-0-1", 1), ("a-1-0-1", "b-1-0-1", 1), ("a-1-0-1", "b-7-2-9", 7)],
)
def test_a_holder_caches_values_with_lower_log_indexes_after_the_group_is_restored_from_backup(
    before: str, after: str, epoch: int
) -> None:
    """The new group's indexes start again, and messages of the old group may still arrive."""
    old_epoch = int(before.split("-")[1])
    holder = with_lease(new_holder(copies=1), 0, before, 50_000, old_epoch)
    for number in range(MINIMUM_INDEXES_PER_COPY + 1):
        holder.receive(0, Invalidate(before, 50_000 + number, (f"item:{number}",)), 1)
    holder.disconnected(0)
    with_lease(holder, 1_000, after, 3, epoch)
    assert holder.status(1_001)["minimum_index"] == 3
    assert holder.put("item:4", "new", 3, after, 1_001)
    late = Invalidate(before, 50_010, ("item:4", "item:5"))
    assert holder.receive(1, late, 1_002) == [(1, Invalidated("cache-0-x", before, 50_010))]
    assert holder.get("item:4", 1_003) is None, "dropping is always safe"
    assert holder.put("item:4", "new", 4, after, 1_003)
    assert holder.put("item:5", "new", 4, after, 1_003)
    assert not holder.put("item:5", "old", 50_011, before, 1_003)
    holder.receive(0, Invalidate(after, 5, ("item:5",)), 1_004)
    assert holder.get("item:5", 1_005) is None
    assert not holder.put("item:5", "late", 4, after, 1_005)


def test_a_holder_treats_a_lower_epoch_and_index_without_a_group_name_as_a_new_group() -> None:
    """Neither value decreases within a group."""
    holder = with_lease(new_holder(), 0, "12-0-1", 50_000, 12)
    holder.disconnected(0)
    with_lease(holder, 1_000, "1-0-1", 3, 1)
    assert holder.put("item:1", "new", 3, "1-0-1", 1_001)


def test_a_manually_dropped_cache_entry_can_be_filled_again() -> None:
    """A manual drop sets no minimum index, because the entry was not stale."""
    holder = with_lease(new_holder())
    holder.put("item:1", "x", 11, SESSION, 1)
    assert holder.drop(["item:1", "item:2"]) == ["item:1"]
    assert holder.copies() == {}
    assert holder.put("item:1", "x", 11, SESSION, 2)


def test_hits_misses_fills_and_invalidations_are_counted() -> None:
    holder = with_lease(new_holder())
    holder.put("a", 1, 11, SESSION, 1)
    holder.put("b", 1, 1, SESSION, 1)
    holder.get("a", 1)
    holder.get("b", 1)
    holder.receive(0, Invalidate(SESSION, 12, ("a", "lists")), 1)
    counters = holder.counters
    assert (counters.hits, counters.misses) == (1, 1)
    assert (counters.fills, counters.fills_refused, counters.invalidated) == (1, 1, 2)


def test_an_unknown_message_is_ignored() -> None:
    """A later version may add messages."""
    assert new_holder().receive(0, object(), 0) == []
