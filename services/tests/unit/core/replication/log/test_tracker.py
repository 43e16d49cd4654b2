"""The leader's tracking of its peers' progress, and the rounds that confirm its leadership
(PROTOCOL 1.9)."""

from operator import attrgetter

from emporium.core.replication.reads.rounds import Rounds
from tests.support.in_memory.parts import Parts


def test_the_majority_match_index_of_three_voters_is_the_second_highest() -> None:
    """Learners and old incarnations do not count."""
    parts = Parts(0)
    parts.tracker.progress(1).match = 5
    parts.tracker.progress(2).match = 7
    assert parts.tracker.reached(attrgetter("match"), own=9) == 7
    parts.peer(2).incarnation = "new"
    parts.tracker.forget(2)
    parts.tracker.progress(2).match = 8
    assert parts.tracker.reached(attrgetter("match"), own=9) == 5


def test_only_a_voter_within_one_batch_of_the_leaders_log_qualifies_as_a_transfer_target() -> None:
    """The voter must also have acknowledged an entry of this leader."""
    parts = Parts(0, batch_entries=3)
    parts.log(1, 1, 1, 1)
    parts.replica.noop_index = 2
    for match, within in ((1, False), (2, True), (5, True)):
        parts.tracker.progress(1).match = match
        assert parts.tracker.within_batch(1) is within
    parts.log(1)
    parts.tracker.progress(1).match = 2
    assert not parts.tracker.within_batch(1)
    parts.tracker.progress(1).match = 6
    parts.replica.voters.rebase(((0, "i0"), (2, "i2")))
    assert not parts.tracker.within_batch(1)


def test_leadership_counts_as_confirmed_from_when_the_acknowledged_heartbeat_was_sent() -> None:
    """Confirming a round also confirms all earlier rounds."""
    rounds = Rounds()
    rounds.begin(10.0)
    assert (rounds.confirmed, rounds.confirmed_sent, rounds.next) == (0, 10.0, 10.0)
    for now in (20.0, 30.0, 40.0):
        assert rounds.want() == rounds.sent + 1
        assert rounds.send(now, 100.0)
        assert not rounds.send(now, 100.0)
    rounds.confirm(2)
    assert (rounds.confirmed, rounds.confirmed_sent, rounds.next) == (2, 30.0, 140.0)
