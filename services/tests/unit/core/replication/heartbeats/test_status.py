"""What a replica reports about itself in its status and heartbeats."""

from msgspec.structs import replace

from emporium.core.replication.heartbeats.status import heartbeat, status
from emporium.core.replication.states import State
from tests.support.in_memory.parts import Parts


def test_a_follower_reports_serving_only_if_its_log_matches_a_recently_heard_leader() -> None:
    parts = Parts(1)
    parts.follow(0)
    assert not status(parts.replica)["serving"]
    parts.replica.verified_epoch = 1
    parts.replica.now = 400.0
    assert status(parts.replica)["serving"]
    assert status(parts.replica)["leader"] == 0
    parts.replica.state = State.PRE_CANDIDATE
    assert not status(parts.replica)["serving"]
    parts.replica.state = State.FOLLOWER
    parts.replica.now = 401.0
    assert not status(parts.replica)["serving"]


def test_only_live_voters_count_towards_reaching_a_majority() -> None:
    """A replica that lost its disk is a new incarnation, and is not the voter with the same id."""
    parts = Parts(0)
    parts.peer(1).dead = True
    assert heartbeat(parts.replica, 0).reaches_majority
    parts.peer(2).incarnation = "new"
    assert not heartbeat(parts.replica, 0).reaches_majority


def test_a_replica_reports_being_outside_the_group_only_if_no_voter_has_its_id() -> None:
    """A voter that lost its disk is not outside, and neither is a replica without a group."""
    parts = Parts(2)
    parts.replica.incarnation = "new"
    assert not status(parts.replica)["outside"]
    parts.replica.voters.rebase(((0, "i0"), (1, "i1")))
    assert status(parts.replica)["outside"]
    parts.replica.bootstrap = None
    assert not status(parts.replica)["outside"]


def test_the_status_shows_the_first_last_and_snapshot_index() -> None:
    """The snapshot index is 0 without a snapshot."""
    parts = Parts(0)
    parts.log(1, 1)
    parts.replica.log.compact_to(2)
    shown = status(parts.replica)
    assert (shown["first_index"], shown["last_index"], shown["snapshot_index"]) == (3, 3, 0)


def test_the_status_flags_a_clock_over_ten_seconds_ahead_of_the_live_peers() -> None:
    parts = Parts(0)
    for peer in parts.replica.peers.values():
        peer.heartbeat = heartbeat(Parts(peer.id).replica, 0)
    for clock, ahead in ((10_000, False), (10_001, True)):
        parts.replica.clock = clock
        assert status(parts.replica)["clock_ahead"] is ahead
    for peer in parts.replica.peers.values():
        peer.dead = True  # its last word is old
    assert not status(parts.replica)["clock_ahead"]


def test_a_leader_reports_serving_and_leading_only_after_its_no_op_is_applied() -> None:
    """Until then, its state may be older than another leader's responses."""
    parts = Parts(0)
    parts.lead()
    parts.replica.noop_index = 2
    for applied, open_ in ((1, False), (2, True)):
        parts.replica.applied = applied
        shown = status(parts.replica)
        assert (shown["serving"], shown["caught_up"], shown["leading"]) == (open_,) * 3


def test_a_follower_reports_no_leader_if_its_leader_is_silent_transferring_or_itself() -> None:
    parts = Parts(1)
    parts.follow(0)
    for now, known in ((400.0, 0), (401.0, -1)):
        parts.replica.now = now
        assert parts.replica.known_leader == known
    parts.follow(0)
    parts.replica.leader_transferring = True
    assert parts.replica.known_leader == -1
    parts.follow(1)
    parts.replica.leader_transferring = False
    assert parts.replica.known_leader == -1


def test_a_follower_within_one_batch_of_the_commit_index_is_caught_up() -> None:
    """The highest commit index that any replica reports counts."""
    parts = Parts(1, batch_entries=4)
    parts.follow(0)
    parts.replica.verified_epoch = 1
    known = heartbeat(Parts(0).replica, 0)
    for commit, caught_up in ((5, True), (6, False)):
        parts.peer(2).heartbeat = replace(known, commit=commit)
        assert status(parts.replica)["caught_up"] is caught_up


def test_a_replica_that_knows_of_no_committed_entry_reports_a_lag_of_zero_entries() -> None:
    parts = Parts(0)
    parts.replica.commit = parts.replica.applied = 0
    assert status(parts.replica)["lag_entries"] == 0
