"""Replicas that return with an older copy of their disk (PROTOCOL 1.17)."""

import pytest

from emporium.core.replication import messages as m
from emporium.core.replication.log.halting import CONFLICTING_HISTORY, UNTRUSTED_JOURNAL
from emporium.core.replication.snapshots.proofs import ABANDONED, MISSING, KnownProofs, RowProof
from tests.support.in_memory.core_script import Group
from tests.support.sampling import sampled

COMPACTING = "snapshot_entries=4 keep_entries=2"


def formed(settings=""):
    """Three voters with a leader."""
    group = Group()
    group.play([f"group 3 {settings}", "start 0 1 2", "run 3000"])
    return group


def sell(group, prefix, count):
    """Commit words one by one."""
    for number in range(count):
        lines = group.play([f"propose {group.leader} {prefix}{number}", "run 50"])
        assert any(f"answers {prefix}{number} done" in line for line in lines)
    group.play(["run 300"])


@pytest.mark.parametrize("settings", ["", COMPACTING])
def test_a_follower_with_a_rolled_back_disk_halts(settings):
    """The leader detects the rollback, even if it has compacted its log."""
    group = formed(settings)
    group.play(["copy 1"])
    sell(group, "a", 20)
    group.play(["crash 1", "rollback 1", "start 1", "run 500"])
    assert group.halted == {1: UNTRUSTED_JOURNAL}


def test_a_leader_steps_down_if_its_only_live_follower_restarts_from_an_older_disk_copy():
    group = formed()
    group.play(["copy 1"])
    sell(group, "a", 3)
    group.play(["crash 1 2", "rollback 1", "start 1", "run 2000"])
    assert group.leader is None


@pytest.mark.parametrize("settings", ["", COMPACTING])
def test_a_follower_that_only_lags_is_not_halted(settings):
    """Missing entries that the follower never acknowledged do not indicate a rollback."""
    group = formed(settings)
    sell(group, "a", 3)
    group.play(["crash 1"])
    sell(group, "b", 20)
    group.play(["start 1", "run 1000", "crash 2"])
    sell(group, "c", 1)
    assert not group.halted


@pytest.mark.parametrize("settings", sampled([COMPACTING, "", "mode=raft"]))
@pytest.mark.parametrize("elections", [0, 1, 2], ids=["later epoch", "same epoch", "earlier epoch"])
@pytest.mark.parametrize(("lost", "resold"), [(1, 0), (1, 20), (20, 0), (20, 1), (20, 40)])
def test_no_replica_deletes_committed_entries_when_a_disk_rollback_leaves_a_majority_without_them(
    settings, elections, lost, resold
):
    """One side halts and every replica keeps its last entry, whichever side leads. The exception is
    an intact log that wins and extends the other: then no replica halts."""
    group = formed(settings)
    group.play(["copy 1", "crash 2", "run 3000"])
    for _ in range(elections):
        group.play(["crash 0 1", "start 0 1", "run 3000"])
    sell(group, "a", lost)
    group.play(["crash 0 1", "rollback 1", "start 1 2", "run 3000"])
    sell(group, "b", resold)
    before = [group.durable(replica).entries for replica in range(3)]
    group.play(["start 0", "run 6000"])
    continued = elections == 2 and not resold  # the intact log wins, and extends the other
    assert set(group.halted.values()) == (set() if continued else {CONFLICTING_HISTORY})
    for replica, entries in enumerate(before[:1] if continued else before):
        assert entries[-1] in group.durable(replica).entries


@pytest.mark.parametrize("lost", [1, 2, 20])
def test_a_candidate_halts_if_a_disk_rollback_made_the_other_replicas_lose_its_committed_entries(
    lost,
):
    """After all replicas restart, the candidate syncs from a log that has a later epoch but is not
    longer."""
    group = formed()
    group.play(["copy 1", "crash 2", "run 3000"])
    sell(group, "a", lost)
    group.play(["crash 0 1", "rollback 1", "start 1 2", "run 3000"])
    group.play(["crash 1 2", "start 0 1 2", "run 10000"])
    assert group.halted == {0: CONFLICTING_HISTORY} and group.leader is not None


def test_a_leader_that_commits_rarely_keeps_leading_when_a_progress_check_finds_a_new_entry():
    """One progress check sees an acknowledgement, and the next sees a new entry."""
    group = formed()
    leadership = group._processes[0].core.leadership
    group.play(["propose 0 a", "run 1"])
    leadership._reviewed = 0
    group.play(["run 500", "cut 0>1 0>2", "propose 0 b"])
    leadership._reviewed = 0
    group.play(["run 100"])
    assert group.leader == 0


def test_a_leader_steps_down_if_its_heartbeats_reach_its_followers_but_its_entries_do_not(
    monkeypatch,
):
    """Confirmed rounds alone do not keep the leader in office."""
    group, send = formed(), Group._send

    def without_entries(self, process, target, message):
        if not (isinstance(message, m.Append) and message.entries):
            send(self, process, target, message)

    monkeypatch.setattr(Group, "_send", without_entries)
    assert "0 answers a unknown" in group.play(["propose 0 a", "run 3000"])
    assert group.leader is None


@pytest.mark.parametrize("settings", ["", "mode=raft"])
def test_a_new_leader_learns_from_its_voters_that_committed_data_is_known_to_be_missing(
    settings, monkeypatch
):
    """This holds even if the replica was down and all proofs sent with heartbeats are lost."""
    group, proof = formed(settings), RowProof("g", "w", "catalog-1", 7, "hash", MISSING)
    first = group.leader
    group.play([f"crash {first}", "run 3000"])
    group._processes[group.leader].core.proofs.merge([proof])
    group.play(["run 100"])
    send = Group._send

    def only_with_votes(self, process, target, message):
        votes = [each for _, each in process.core.outbox.effects.send if type(each) is m.Vote]
        if votes or not isinstance(message, KnownProofs):
            send(self, process, target, message)

    monkeypatch.setattr(Group, "_send", only_with_votes)
    group.play([f"start {first}", "run 500", f"choose {group.leader} {first}", "run 1000"])
    assert group.leader == first
    assert group._processes[first].core.proofs.known == (proof,)


def test_a_stale_replica_does_not_undo_an_operators_decision_to_abandon_missing_data():
    group = formed()
    cores = [each.core for each in group._processes]
    for core, state in zip(cores, (ABANDONED, MISSING), strict=False):
        core.proofs.merge([RowProof("g", "w", "catalog-1", 9 - state, "hash", state)])
    group.play(["run 1000"])
    assert [each.state for core in cores for each in core.proofs.known] == [ABANDONED] * 3
