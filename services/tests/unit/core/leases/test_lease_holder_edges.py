"""Edge cases of the lease holder: unexpected offers and grants, the moment of expiry, minimum
indexes and counters."""

import pytest

from emporium.core.leases.holder import MINIMUM_INDEXES_PER_COPY, RENEWALS_PER_LEASE, group_of
from emporium.core.replication.messages import Granted, Invalidate, NotGranted, Renew
from tests.support.in_memory.lease_holder_bench import LEASE, SESSION, new_holder, offer, with_lease

# --- what a holder that isn't in a session must not do ---


def test_a_new_holder_reports_no_lease_or_cache_entries_and_its_timer_is_due_at_once() -> None:
    holder = new_holder()
    assert holder.status(0) == {
        "lease": False,
        "session": "",
        "granter": -1,
        "epoch": 0,
        "minimum_index": 0,
        "copies": 0,
        "key_minimum_indexes": 0,
    }
    assert holder.wake_at() <= 0


@pytest.mark.parametrize("lease", [0.0, LEASE])
def test_an_unrequested_grant_is_ignored(lease: float) -> None:
    """It can only be meant for an earlier process of this holder."""
    holder = new_holder()
    assert holder.receive(0, Granted(SESSION, 1, 10, lease, 0.0), 0) == []
    assert holder.session(0) == ""
    assert holder.status(0)["session"] == ""


def test_a_session_offer_from_a_replica_that_was_not_asked_is_ignored() -> None:
    """Only the replica that was asked may rely on the session."""
    holder = new_holder()
    holder.tick(0, 0)
    assert holder.receive(1, Granted("1-1-1", 1, 10, 0.0, 0.0), 0) == []
    assert holder.receive(0, Granted(SESSION, 1, 10, 0.0, 0.0), 0) != []


def test_an_offer_with_an_empty_session_id_gives_no_lease() -> None:
    """Otherwise fills without a session would be accepted as part of this session."""
    holder = new_holder()
    holder.tick(0, 0)
    holder.receive(0, Granted("", 1, 10, 0.0, 0.0), 0)
    holder.receive(0, Granted("", 1, 10, LEASE, 0.0), 0)
    assert holder.status(1)["lease"] is False
    assert not holder.put("item:1", "x", 11, "", 1)


@pytest.mark.parametrize("arrival", [LEASE, LEASE + 1])
def test_a_first_grant_that_arrives_after_its_expiry_starts_no_session(arrival: float) -> None:
    holder = new_holder()
    offer(holder, 0)
    holder.receive(0, Granted(SESSION, 1, 10, LEASE, 0.0), arrival)
    assert holder.status(arrival)["session"] == ""
    assert (holder.counters.sessions, holder.counters.grants) == (0, 0)


def test_a_grant_of_one_millisecond_counts_as_a_lease() -> None:
    """Only a grant with a duration of zero is an offer."""
    holder = new_holder()
    offer(holder, 0)
    assert holder.receive(0, Granted(SESSION, 1, 10, 1.0, 0.0), 0.5) == []
    assert holder.session(0.6) == SESSION


def test_a_lost_stream_clears_the_lease_and_the_cache() -> None:
    """Fills without a session are rejected, and the next session starts with an empty cache."""
    holder = with_lease(new_holder())
    holder.put("item:1", "x", 11, SESSION, 1)
    holder.disconnected(0)
    status = holder.status(2)
    assert (status["lease"], status["granter"], status["copies"]) == (False, -1, 0)
    assert not holder.put("item:2", "x", 11, "", 2)
    with_lease(holder, LEASE / 3, "1-0-2")
    assert holder.get("item:1", LEASE / 3) is None


def test_a_holder_without_a_session_does_not_retry_early_when_its_request_is_rejected() -> None:
    """Otherwise requests and rejections would form a busy loop."""
    holder = new_holder()
    holder.tick(0, 0)
    holder.receive(0, NotGranted(1, 5), 1)
    assert holder.wake_at() == LEASE / RENEWALS_PER_LEASE


def test_a_closed_holder_ignores_a_session_offer() -> None:
    holder = new_holder()
    holder.tick(0, 0)
    holder.close()
    assert holder.receive(0, Granted(SESSION, 1, 10, 0.0, 0.0), 1) == []


# --- the end of a lease ---


def test_a_lease_is_invalid_at_its_exact_expiry_time() -> None:
    """From that moment on, the leader no longer waits for this holder."""
    holder = with_lease(new_holder())
    holder.put("item:1", "x", 11, SESSION, 1)
    assert holder.has("item:1", LEASE - 1)
    assert not holder.has("item:2", LEASE - 1)
    assert holder.session(LEASE - 1) == SESSION
    assert not holder.has("item:1", LEASE)
    assert not holder.has("item:2", LEASE)
    assert holder.session(LEASE) == ""
    assert not holder.put("item:1", "x", 11, SESSION, LEASE)


def test_a_renewal_grant_that_arrives_after_the_lease_expired_does_not_revive_the_session() -> None:
    """The lease has expired even though no call noticed that in the meantime."""
    holder = with_lease(new_holder())
    holder.put("item:1", "x", 11, SESSION, 1)
    holder.tick(LEASE / 3, 0)
    holder.receive(0, Granted(SESSION, 1, 10, LEASE, LEASE / 3), LEASE)
    assert holder.session(LEASE) == ""
    assert holder.get("item:1", LEASE) is None
    assert (holder.counters.lapses, holder.counters.grants) == (1, 1)


@pytest.mark.parametrize(("arrival", "lapses"), [(LEASE - 1, 0), (LEASE, 1)])
def test_a_new_session_offer_increments_the_lapse_counter_only_if_the_old_lease_has_expired(
    arrival: float, lapses: int
) -> None:
    """Before the expiry, the holder gives up the session voluntarily."""
    holder = with_lease(new_holder())
    holder.tick(LEASE / 3, 0)
    assert holder.receive(0, Granted("2-0-1", 2, 10, 0.0, LEASE / 3), arrival) != []
    assert holder.counters.lapses == lapses


def test_the_renewal_interval_follows_the_granted_lease_duration() -> None:
    """The holder uses its configured duration until the first grant."""
    holder = new_holder()
    offer(holder, 0)
    holder.receive(0, Granted(SESSION, 1, 10, 3 * LEASE, 0.0), 1)
    assert holder.tick(LEASE / 3, 0) == [(0, Renew("cache-0-x", SESSION, LEASE / 3))]
    assert holder.wake_at() == LEASE / 3 + 3 * LEASE / RENEWALS_PER_LEASE


# --- minimum indexes and copies ---


def test_a_lease_grant_does_not_lower_the_minimum_log_index_set_by_the_session_offer() -> None:
    holder = new_holder()
    offer(holder, 0, minimum_index=20)
    assert holder.status(0)["minimum_index"] == 20
    holder.receive(0, Granted(SESSION, 1, 10, LEASE, 0.0), 1)
    assert not holder.put("item:1", "x", 19, SESSION, 1)
    assert holder.put("item:1", "x", 20, SESSION, 1)


@pytest.mark.parametrize("session", [SESSION, "a-1-0-1"])
def test_a_value_read_at_log_index_zero_is_cached_if_the_minimum_log_index_is_zero(
    session: str,
) -> None:
    holder = with_lease(new_holder(), session=session, minimum_index=0)
    assert holder.put("item:1", "x", 0, session, 1)
    holder.receive(0, Invalidate(session, 0, ("item:2",)), 1)
    assert holder.put("item:2", "x", 0, session, 1)


def test_a_holder_forgets_an_invalidation_once_a_new_session_starts_at_its_log_index() -> None:
    """This frees a slot for another key."""
    holder = with_lease(new_holder())
    for number in (0, 1):
        holder.receive(0, Invalidate(SESSION, 20 + number, (f"item:{number}",)), 1)
    holder.disconnected(0)
    with_lease(holder, LEASE, "1-0-2", minimum_index=20)
    assert holder.status(LEASE)["key_minimum_indexes"] == 1
    assert not holder.put("item:1", "x", 20, "1-0-2", LEASE)


@pytest.mark.parametrize("group", ["", "a-", "my-shop-"])
def test_an_invalidation_blocks_older_values_in_a_new_session_only_within_the_same_epoch(
    group: str,
) -> None:
    """Another leader may lack the entry that caused the invalidation. Its own minimum index is
    enough, because it covers every write that was ever visible."""
    holder = with_lease(new_holder(), session=f"{group}1-0-1")
    holder.receive(0, Invalidate(f"{group}1-0-1", 15, ("item:1",)), 1)
    for now, epoch in ((LEASE, 1), (2 * LEASE, 2)):
        holder.disconnected(0)
        session = f"{group}{epoch}-0-2"
        with_lease(holder, now, session, epoch=epoch)
        assert holder.put("item:1", "old", 14, session, now) == (epoch == 2)


def test_an_older_leaders_late_invalidation_drops_the_value_but_does_not_block_recaching() -> None:
    """Its entry may never have been committed: no read would reach that index for a long time."""
    holder = with_lease(new_holder(), session="a-1-0-1")
    holder.disconnected(0)
    now, session = 2 * LEASE, "a-2-0-1"
    with_lease(holder, now, session, minimum_index=20, epoch=2)
    holder.put("item:1", "x", 20, session, now)
    holder.receive(1, Invalidate("a-1-0-1", 900, ("item:1",)), now)
    assert holder.get("item:1", now) is None, "dropping is always safe"
    assert holder.put("item:1", "x", 21, session, now)
    holder.receive(2, Invalidate("a-3-2-1", 30, ("item:1",)), now)
    assert not holder.put("item:1", "old", 29, session, now), "a newer leader's counts"


def test_a_holder_tracking_too_many_keys_forgets_the_least_recently_invalidated_key() -> None:
    holder = with_lease(new_holder(copies=1))
    for number in range(MINIMUM_INDEXES_PER_COPY):
        holder.receive(0, Invalidate(SESSION, 20 + number, (f"item:{number}",)), 1)
    holder.receive(0, Invalidate(SESSION, 40, ("item:0",)), 1)
    holder.receive(0, Invalidate(SESSION, 41, ("item:9",)), 1)
    assert holder.status(1)["minimum_index"] == 21
    assert not holder.put("item:0", "x", 39, SESSION, 1)


@pytest.mark.parametrize("index", [12, 13])
def test_a_fill_at_the_same_or_a_newer_index_replaces_the_cache_entry(index: int) -> None:
    holder = with_lease(new_holder())
    holder.put("item:1", "one", 12, SESSION, 1)
    holder.put("item:1", "two", index, SESSION, 1)
    assert holder.get("item:1", 1) == "two"


def test_refilling_a_cache_entry_marks_it_as_recently_used() -> None:
    holder = with_lease(new_holder(copies=2))
    for key in ("a", "b", "a", "c"):
        holder.put(key, key, 11, SESSION, 1)
    assert list(holder.copies()) == ["a", "c"]


def test_grants_and_misses_are_counted() -> None:
    """A lookup without a lease counts as a miss."""
    holder = new_holder()
    holder.get("item:1", 0)
    with_lease(holder)
    holder.tick(LEASE / 3, 0)
    holder.receive(0, Granted(SESSION, 1, 10, LEASE, LEASE / 3), LEASE / 3)
    holder.get("item:1", LEASE / 3)
    assert (holder.counters.grants, holder.counters.misses) == (2, 2)


@pytest.mark.parametrize(
    ("session", "group"),
    [("a-1-0-1", "a"), ("my-shop-12-0-1", "my-shop"), ("1-0-1", ""), ("", "")],
)
def test_the_group_name_is_parsed_from_the_session_id(session: str, group: str) -> None:
    """The name precedes the last three numbers. Older session ids contain no name."""
    assert group_of(session) == group
