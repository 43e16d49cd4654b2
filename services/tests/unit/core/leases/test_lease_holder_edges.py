"""The edges of a holder's rule: offers and grants out of turn, the very end of a lease, minimum
indexes that meet, counters."""

from __future__ import annotations

import pytest

from emporium._core.leases.holder import MINIMUM_INDEXES_PER_COPY, RENEWALS_PER_LEASE, group_of
from emporium._core.replication.messages import Granted, Invalidate, NotGranted, Renew
from tests.support.in_memory.lease_holder_bench import LEASE, SESSION, new_holder, offer, with_lease

# --- what a holder that isn't in a session must not do ---


def test_a_holder_that_has_heard_nothing_says_so_and_is_due_at_once() -> None:
    """Its status has no session, no minimum index and no copy, and its first tick asks."""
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
def test_an_unexpected_grant_is_ignored(lease: float) -> None:
    """It can only be for an earlier process of this place."""
    holder = new_holder()
    assert holder.receive(0, Granted(SESSION, 1, 10, lease, 0.0), 0) == []
    assert holder.session(0) == ""
    assert holder.status(0)["session"] == ""


def test_an_offer_of_a_replica_that_wasnt_asked_is_not_taken_up() -> None:
    """Only who was asked may count on the session."""
    holder = new_holder()
    holder.tick(0, 0)
    assert holder.receive(1, Granted("1-1-1", 1, 10, 0.0, 0.0), 0) == []
    assert holder.receive(0, Granted(SESSION, 1, 10, 0.0, 0.0), 0) != []


def test_an_offer_without_a_name_gives_no_lease() -> None:
    """A session has a name: fills without one would be taken for its own."""
    holder = new_holder()
    holder.tick(0, 0)
    holder.receive(0, Granted("", 1, 10, 0.0, 0.0), 0)
    holder.receive(0, Granted("", 1, 10, LEASE, 0.0), 0)
    assert holder.status(1)["lease"] is False
    assert not holder.put("item:1", "x", 11, "", 1)


@pytest.mark.parametrize("arrival", [LEASE, LEASE + 1])
def test_a_first_grant_whose_time_is_over_starts_nothing(arrival: float) -> None:
    """It was too long on its way."""
    holder = new_holder()
    offer(holder, 0)
    holder.receive(0, Granted(SESSION, 1, 10, LEASE, 0.0), arrival)
    assert holder.status(arrival)["session"] == ""
    assert (holder.counters.sessions, holder.counters.grants) == (0, 0)


def test_the_shortest_lease_is_a_lease() -> None:
    """Only one of no time at all is an offer."""
    holder = new_holder()
    offer(holder, 0)
    assert holder.receive(0, Granted(SESSION, 1, 10, 1.0, 0.0), 0.5) == []
    assert holder.session(0.6) == SESSION


def test_after_a_lost_stream_nothing_is_kept_of_the_session() -> None:
    """Neither lease nor granter nor copy, and a fill without a session isn't taken for one in it;
    the next session begins without copies."""
    holder = with_lease(new_holder())
    holder.put("item:1", "x", 11, SESSION, 1)
    holder.disconnected(0)
    status = holder.status(2)
    assert (status["lease"], status["granter"], status["copies"]) == (False, -1, 0)
    assert not holder.put("item:2", "x", 11, "", 2)
    with_lease(holder, LEASE / 3, "1-0-2")
    assert holder.get("item:1", LEASE / 3) is None


def test_without_a_session_no_refusal_hurries_the_next_question() -> None:
    """Else a refusal and a question would chase each other."""
    holder = new_holder()
    holder.tick(0, 0)
    holder.receive(0, NotGranted(1, 5), 1)
    assert holder.wake_at() == LEASE / RENEWALS_PER_LEASE


def test_an_offer_that_comes_after_the_close_is_not_taken_up() -> None:
    """The process is about to end."""
    holder = new_holder()
    holder.tick(0, 0)
    holder.close()
    assert holder.receive(0, Granted(SESSION, 1, 10, 0.0, 0.0), 1) == []


# --- the end of a lease ---


def test_at_its_very_end_the_lease_is_over() -> None:
    """From that moment on the leader doesn't wait for this holder any more."""
    holder = with_lease(new_holder())
    holder.put("item:1", "x", 11, SESSION, 1)
    assert holder.has("item:1", LEASE - 1)
    assert not holder.has("item:2", LEASE - 1)
    assert holder.session(LEASE - 1) == SESSION
    assert not holder.has("item:1", LEASE)
    assert not holder.has("item:2", LEASE)
    assert holder.session(LEASE) == ""
    assert not holder.put("item:1", "x", 11, SESSION, LEASE)


def test_a_renewal_granted_when_the_lease_is_over_revives_nothing() -> None:
    """Nobody looked in between, and yet the lease has lapsed."""
    holder = with_lease(new_holder())
    holder.put("item:1", "x", 11, SESSION, 1)
    holder.tick(LEASE / 3, 0)
    holder.receive(0, Granted(SESSION, 1, 10, LEASE, LEASE / 3), LEASE)
    assert holder.session(LEASE) == ""
    assert holder.get("item:1", LEASE) is None
    assert (holder.counters.lapses, holder.counters.grants) == (1, 1)


@pytest.mark.parametrize(("arrival", "lapses"), [(LEASE - 1, 0), (LEASE, 1)])
def test_an_offer_that_finds_a_lease_run_out_counts_a_lapse(arrival: float, lapses: int) -> None:
    """Before that the session was given up, and hasn't lapsed."""
    holder = with_lease(new_holder())
    holder.tick(LEASE / 3, 0)
    assert holder.receive(0, Granted("2-0-1", 2, 10, 0.0, LEASE / 3), arrival) != []
    assert holder.counters.lapses == lapses


def test_renewals_follow_the_lease_that_was_granted() -> None:
    """What the holder expected itself holds until a grant says it."""
    holder = new_holder()
    offer(holder, 0)
    holder.receive(0, Granted(SESSION, 1, 10, 3 * LEASE, 0.0), 1)
    assert holder.tick(LEASE / 3, 0) == [(0, Renew("cache-0-x", SESSION, LEASE / 3))]
    assert holder.wake_at() == LEASE / 3 + 3 * LEASE / RENEWALS_PER_LEASE


# --- minimum indexes and copies ---


def test_the_minimum_index_of_an_offer_holds_even_if_its_grant_has_a_lower_one() -> None:
    """Floors never go down."""
    holder = new_holder()
    offer(holder, 0, minimum_index=20)
    assert holder.status(0)["minimum_index"] == 20
    holder.receive(0, Granted(SESSION, 1, 10, LEASE, 0.0), 1)
    assert not holder.put("item:1", "x", 19, SESSION, 1)
    assert holder.put("item:1", "x", 20, SESSION, 1)


@pytest.mark.parametrize("session", [SESSION, "a-1-0-1"])
def test_where_nothing_is_known_index_zero_is_new_enough(session: str) -> None:
    """A fill at the very first index is kept, also after an invalidation at it."""
    holder = with_lease(new_holder(), session=session, minimum_index=0)
    assert holder.put("item:1", "x", 0, session, 1)
    holder.receive(0, Invalidate(session, 0, ("item:2",)), 1)
    assert holder.put("item:2", "x", 0, session, 1)


def test_a_key_minimum_index_that_the_general_one_covers_is_forgotten() -> None:
    """A new session's minimum index is as high: one place more for other keys."""
    holder = with_lease(new_holder())
    for number in (0, 1):
        holder.receive(0, Invalidate(SESSION, 20 + number, (f"item:{number}",)), 1)
    holder.disconnected(0)
    with_lease(holder, LEASE, "1-0-2", minimum_index=20)
    assert holder.status(LEASE)["key_minimum_indexes"] == 1
    assert not holder.put("item:1", "x", 20, "1-0-2", LEASE)


@pytest.mark.parametrize("group", ["", "a-", "my-shop-"])
def test_a_new_session_of_the_same_leader_keeps_the_keys_minimum_indexes(group: str) -> None:
    """What is known to be old stays so. Another leader may not have the entry that made it old:
    then its minimum index, which covers all that was ever shown, is enough."""
    holder = with_lease(new_holder(), session=f"{group}1-0-1")
    holder.receive(0, Invalidate(f"{group}1-0-1", 15, ("item:1",)), 1)
    for now, epoch in ((LEASE, 1), (2 * LEASE, 2)):
        holder.disconnected(0)
        session = f"{group}{epoch}-0-2"
        with_lease(holder, now, session, epoch=epoch)
        assert holder.put("item:1", "old", 14, session, now) == (epoch == 2)


def test_a_late_invalidation_of_an_older_leader_sets_no_minimum_index() -> None:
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


def test_the_minimum_index_of_a_key_that_was_touched_stays_longest() -> None:
    """Of the keys' minimum indexes the longest untouched one goes first."""
    holder = with_lease(new_holder(copies=1))
    for number in range(MINIMUM_INDEXES_PER_COPY):
        holder.receive(0, Invalidate(SESSION, 20 + number, (f"item:{number}",)), 1)
    holder.receive(0, Invalidate(SESSION, 40, ("item:0",)), 1)
    holder.receive(0, Invalidate(SESSION, 41, ("item:9",)), 1)
    assert holder.status(1)["minimum_index"] == 21
    assert not holder.put("item:0", "x", 39, SESSION, 1)


@pytest.mark.parametrize("index", [12, 13])
def test_a_fill_that_isnt_older_replaces_the_copy(index: int) -> None:
    """The later answer at the same index is as good."""
    holder = with_lease(new_holder())
    holder.put("item:1", "one", 12, SESSION, 1)
    holder.put("item:1", "two", index, SESSION, 1)
    assert holder.get("item:1", 1) == "two"


def test_a_copy_that_is_filled_again_counts_as_used() -> None:
    """The others are the longer unused ones."""
    holder = with_lease(new_holder(copies=2))
    for key in ("a", "b", "a", "c"):
        holder.put(key, key, 11, SESSION, 1)
    assert list(holder.copies()) == ["a", "c"]


def test_grants_and_misses_are_counted() -> None:
    """A question without a lease is a miss, and each grant that was taken counts."""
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
def test_a_session_names_its_group(session: str, group: str) -> None:
    """All but the last three numbers; older ones name none."""
    assert group_of(session) == group
