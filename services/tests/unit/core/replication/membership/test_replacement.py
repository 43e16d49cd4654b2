"""When a replica can tell from its own disk that a voter replacement is committed."""

import pytest

from emporium.core.leases.manager import LeaseManager
from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication.core import Core
from emporium.core.replication.log.log import Log
from emporium.core.replication.membership.bootstrap import bootstrap_entry
from emporium.core.replication.membership.voters import replacement
from emporium.core.replication.settings import CoreSettings
from tests.support.in_memory.core_script import WALL_MS
from tests.support.in_memory.core_script_words import Words


def restarted(size: int, voted_for: fx.VotedFor) -> Core:
    """Replica 1 of `size`, started on a disk with a vote and a replacement of voter 2, which the
    leader of epoch 1 has sent."""
    settings = CoreSettings("catalog", 1, tuple(range(size)), lease_ms=0.0)
    bootstrap = bootstrap_entry(settings, {one: f"i{one}" for one in range(size)})
    log = Log([bootstrap])
    noop = log.make(1, m.NOOP)
    change = log.make(1, m.REPLACE, replacement(2, "i2", "new"))
    entries = (bootstrap, noop, change)
    core = Core(
        settings, Words(), fx.Durable("i1", voted_for, bootstrap, None, entries), 0.0, LeaseManager
    )
    core.step([], 1.0, WALL_MS)
    return core


def test_a_restarted_follower_in_a_group_of_three_commits_a_voter_replacement_by_itself() -> None:
    """A follower that has the entry knows that the leader has it too, even after a restart."""
    core = restarted(3, fx.VotedFor(1, 0))
    assert core.replica.commit == core.replica.applied == 3
    assert core.replica.voters.counts(2, "new", core.replica.commit)
    assert core.replica.snapshot is not None
    assert core.replica.snapshot.voters == ((0, "i0"), (1, "i1"), (2, "new"))


@pytest.mark.parametrize(
    ("size", "voted_for", "why"),
    [
        (3, fx.VotedFor(1, 1), "it was the leader itself: one disk is known"),
        (3, fx.VotedFor(2, 0), "it may have come within a later epoch: figure 8"),
        (5, fx.VotedFor(1, 0), "two of five are no majority"),
    ],
)
def test_a_restarted_replica_leaves_a_voter_replacement_uncommitted_if_a_majority_may_lack_it(
    size: int, voted_for: fx.VotedFor, why: str
) -> None:
    """Until it is committed, neither the old nor the new incarnation counts as a voter."""
    core = restarted(size, voted_for)
    assert core.replica.commit == 0, why
    assert not core.replica.voters.counts(2, "new", core.replica.commit)
    assert not core.replica.voters.counts(2, "i2", core.replica.commit)
