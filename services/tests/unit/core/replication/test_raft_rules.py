"""One test for each rule of the Raft paper, in mode `raft` (docs/internals/protocols.md)."""

import json
import re
from pathlib import Path

from emporium.core.replication import messages as m
from emporium.core.replication.election.election import Election
from emporium.core.replication.election.policies.raft import Raft
from emporium.core.replication.log.applier import Applier
from emporium.core.replication.state import ReplicaState
from emporium.core.replication.states import State
from tests.simulation.plan import plan_of
from tests.simulation.run import run_seed
from tests.support.in_memory.core_script import Group, blocks
from tests.support.in_memory.core_script_words import Words
from tests.support.in_memory.parts import Parts

FIGURE_8 = Path(__file__).with_name("scripts") / "raft_figure_8.txt"
EVERYBODY = (0, 1, 2)


class RaftGroup(Group):
    """Three replicas in mode `raft`, of which 0 leads epoch 1."""

    def __init__(self) -> None:
        super().__init__()
        self.play(["quiet", "group 3 mode=raft", "start 0 1 2", "run 1000"])
        assert self.state(0).leading

    def state(self, replica: int) -> ReplicaState:
        """What a replica knows."""
        core = self._processes[replica].core
        assert core is not None
        return core.replica

    def words(self, replica: int) -> list[str]:
        """What a replica has applied."""
        core = self._processes[replica].core
        assert core is not None
        machine = core.applier.machine
        assert isinstance(machine, Words)
        return machine.words

    def leader(self) -> int:
        """The one leader of the newest epoch."""
        leaders = [replica for replica in EVERYBODY if self.state(replica).leading]
        return max(leaders, key=lambda replica: self.state(replica).epoch)

    def replace_leader(self) -> list[str]:
        """Cut leader 0 off with entries that nobody else has, until another one leads; connect it
        again. Returns what happened since then."""
        self.play(["cut 0>1 0>2 1>0 2>0", "propose 0 a b c", "run 2000"])
        assert self.leader() != 0
        return self.play(["loud", "mend 0>1 0>2 1>0 2>0", "run 1000"])


def test_a_deposed_leader_becomes_a_follower_in_the_newer_epoch() -> None:
    """An epoch is the Raft paper's term."""
    group = RaftGroup()
    group.replace_leader()
    assert {group.state(replica).epoch for replica in EVERYBODY} == {group.state(1).epoch}
    assert group.state(0).state is State.FOLLOWER


def test_a_replica_grants_only_one_vote_per_epoch() -> None:
    parts = Parts(0)
    part = Election(parts.replica, parts.outbox, parts.writer, Raft())
    for candidate in (1, 2):
        part.on_request_vote(parts.peer(candidate), m.RequestVote(5, 0, 1, 0))
    granted = [vote.granted for _, vote in parts.take_sent() if isinstance(vote, m.Vote)]
    assert granted == [True, False]


def test_a_replica_votes_only_for_a_candidate_with_an_up_to_date_log() -> None:
    """Logs are compared by the epoch of the last entry, then by the last index."""
    parts = Parts(0)
    parts.log(2, 2)
    part = Election(parts.replica, parts.outbox, parts.writer, Raft())
    for epoch, last in enumerate(((1, 9), (2, 2), (2, 3), (3, 2)), 5):
        part.on_request_vote(parts.peer(1), m.RequestVote(epoch, *last, 0))
    granted = [vote.granted for _, vote in parts.take_sent() if isinstance(vote, m.Vote)]
    assert granted == [False, False, True, True]


def test_randomized_timeouts_resolve_a_split_vote() -> None:
    group = RaftGroup()
    group.play(["pause 1", "pause 2", "crash 0", "run 1000", "resume 1", "resume 2"])
    split = group.play(["run 10"])
    assert sum("campaign_started epoch 2" in line for line in split) == 2
    assert not any("leadership_began" in line for line in split)
    assert sum("leadership_began" in line for line in group.play(["run 3000"])) == 1


def test_pre_vote_keeps_a_partitioned_replica_from_disrupting_the_leader() -> None:
    group = RaftGroup()
    group.play(["cut 0>2 1>2", "run 5000"])
    assert group.state(2).state is State.PRE_CANDIDATE
    assert [group.state(replica).epoch for replica in EVERYBODY] == [1, 1, 1]
    assert group.leader() == 0


def test_check_quorum_makes_a_leader_step_down_without_a_majority() -> None:
    group = RaftGroup()
    lines = group.play(["cut 1>0 2>0", "run 600"])
    assert any("0 event stepped_down epoch 1: no majority answered" in line for line in lines)


def test_a_deposed_leader_with_a_diverged_log_rejects_exactly_one_append_when_it_rejoins() -> None:
    """This is Raft's consistency check. The hint skips whole epochs."""
    lines = RaftGroup().replace_leader()
    refused = [line for line in lines if re.match(r"0 > . Appended .* refused", line)]
    assert len(refused) == 1


def test_all_logs_match_at_every_index_after_a_leader_change() -> None:
    """This is Raft's Log Matching property."""
    group = RaftGroup()
    group.play(["cut 0>2", "propose 0 a b", "run 50"])
    group.replace_leader()
    logs = [group.state(replica).log for replica in EVERYBODY]
    for index in range(1, logs[0].last_index + 1):
        assert len({log.chain_at(index) for log in logs}) == 1


def test_a_deposed_leader_truncates_its_log_only_after_seeing_the_new_leader() -> None:
    """This is Raft's Leader Append-Only property."""
    lines = RaftGroup().replace_leader()
    truncated = next(i for i, line in enumerate(lines) if "0 event log_truncated" in line)
    assert any("0 event leader_observed" in line for line in lines[:truncated])


def test_committed_entries_survive_leader_crashes_and_are_applied_in_the_same_order() -> None:
    """These are Raft's Leader Completeness and State Machine Safety properties."""
    group, committed = RaftGroup(), list[str]()
    for word in ("a", "b", "c", "d"):
        leader = group.leader()
        group.play([f"propose {leader} {word}", "run 5"])
        committed.append(word)
        group.play([f"crash {leader}", "run 2000", f"start {leader}", "run 500"])
        assert group.words(group.leader())[: len(committed)] == committed
    assert [group.words(replica) for replica in EVERYBODY] == [committed] * 3


def test_an_entry_of_an_older_epoch_is_not_committed_by_counting_replicas() -> None:
    """In figure 8 (c) of the Raft paper, the entry is on three of five disks."""
    group = Group()
    steps = [block.commands for block in blocks(FIGURE_8.read_text("utf-8"))]
    for commands in steps[:3]:
        group.play(commands)
    cores = [process.core for process in group._processes if process.core is not None]
    having = [core for core in cores if core.replica.log.last_index >= 3]
    assert len(having) == 3
    assert all(core.replica.commit < 3 for core in cores)


def test_each_leader_begins_its_epoch_with_a_no_op_entry() -> None:
    group = RaftGroup()
    group.replace_leader()
    log = group.state(1).log
    firsts = {log.epoch_at(i): log.entry(i).kind for i in range(log.last_index, 1, -1)}
    assert set(firsts.values()) == {m.NOOP}


def test_a_follower_applies_an_entry_only_after_it_learns_the_commit_index() -> None:
    group = RaftGroup()
    group.play(["propose 0 a", "run 3"])
    assert (group.words(0), group.words(1)) == (["a"], [])
    group.play(["run 150"])
    assert group.words(1) == ["a"]


def test_installing_a_snapshot_keeps_the_matching_log_entries_after_it() -> None:
    parts = Parts(0, mode="raft")
    log = parts.log(1, 1, 1)
    snapshot = m.Snapshot(3, 1, log.chain_at(3), ((0, "i0"),), json.dumps(["", 0]), 0)
    Applier(parts.replica, parts.outbox, Words()).install(snapshot)
    assert (parts.replica.applied, log.last_index) == (3, 4)


def test_a_partitioned_leader_serves_no_linearizable_read() -> None:
    """This is Raft's ReadIndex rule."""
    group = RaftGroup()
    lines = group.play(["cut 1>0 2>0 0>1 0>2", "read 0", "run 2000"])
    assert not any(line.startswith("0 answers read ready") for line in lines)
    assert any(line.startswith("0 answers read") for line in lines)


def test_retried_and_duplicated_purchases_create_one_order_per_idempotency_key() -> None:
    plan = plan_of(7).changed(catalog_mode="raft", order_mode="raft", duplicate=0.1, loss=0.05)
    result = run_seed(7, plan)
    assert not result.failure, result.failure
    assert result.counts["retries"] > 0


def test_the_target_of_a_leadership_transfer_campaigns_without_a_pre_vote() -> None:
    lines = RaftGroup().play(["shutdown 0", "run 50"])
    assert any("transfer_received by 0 after epoch 1" in line for line in lines)
    assert any("leadership_began epoch 2" in line for line in lines)
    assert not any("pre_vote_started" in line for line in lines)
