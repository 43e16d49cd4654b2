"""Behavior that needs several replicas and a network: reads, failback, failure detection and log
repair."""

import pytest

from tests.support.in_memory.core_script import Group


def group(*settings: str, size: int = 3) -> Group:
    """A group that has formed, led by 0."""
    made = Group()
    starts = " ".join(map(str, range(size)))
    made.play(["quiet", " ".join([f"group {size}", *settings]), f"start {starts}", "run 300"])
    assert "0 leader" in "\n".join(made.play(["status"]))
    return made


def leaders(made: Group) -> int:
    """The leader's id, -1 for none."""
    lines = made.play(["status"])
    return next((int(line.split()[0]) for line in lines if " leader " in line), -1)


def until_it_leads(made: Group, replica: int, most_ms: int = 20_000) -> int:
    """How long it takes until a replica leads, in ms, in steps of 50."""
    for passed in range(0, most_ms, 50):
        if leaders(made) == replica:
            return passed
        made.play(["run 50"])
    raise AssertionError(f"{replica} does not lead within {most_ms} ms")


def answers(lines: list[str]) -> list[str]:
    """The answers to the services."""
    return [line for line in lines if " answers " in line]


def test_a_leader_rejects_proposals_above_the_pending_limit() -> None:
    """A rejected proposal is never appended."""
    made = group("pending_proposals=2")
    made.play(["cut 1>0", "cut 2>0"])
    assert answers(made.play(["propose 0 a b c", "run 5"])) == ["0 answers c overloaded"]
    assert [line[:15] for line in answers(made.play(["mend 1>0", "run 150"]))] == [
        "0 answers a don",
        "0 answers b don",
    ]
    assert answers(made.play(["propose 0 d", "run 5"])) == ["0 answers d done 5: 3 words"]


def test_a_follower_rejects_reads_above_the_pending_limit() -> None:
    made = group("pending_reads=2")
    made.play(["cut 1>0", "cut 0>1"])
    assert answers(made.play(["read 1"] * 4)) == ["1 answers read overloaded"] * 2
    assert answers(made.play(["mend 1>0", "mend 0>1", "run 300"])) == ["1 answers read ready"] * 2
    assert answers(made.play(["read 1", "run 20"])) == ["1 answers read ready"]


def test_a_leader_rejects_reads_above_the_pending_limit() -> None:
    made = group("pending_reads=2")
    made.play(["cut 1>0", "cut 2>0"])
    assert answers(made.play(["read 0"] * 4)) == ["0 answers read overloaded"] * 2
    assert answers(made.play(["mend 1>0", "run 150"])) == ["0 answers read ready"] * 2


def test_a_follower_read_fails_after_two_timeouts_without_a_read_index() -> None:
    made = group()
    made.play(["cut 1>0"])
    assert answers(made.play(["read 1", "run 700"])) == []
    assert answers(made.play(["run 300"])) == ["1 answers read unavailable"]


def test_a_follower_retries_pending_reads_with_the_next_leader() -> None:
    made = group()
    made.play(["cut 0>2"])
    assert answers(made.play(["read 2", "run 20"])) == []
    assert answers(made.play(["crash 0", "run 700"])) == ["2 answers read ready"]


@pytest.mark.parametrize("losses", [1, 2, 3])
def test_the_failback_delay_doubles_with_each_repeated_loss_of_leadership(
    losses: int,
) -> None:
    made = group("steady_ms=1000")
    waits = []
    for _ in range(losses):
        made.play(["crash 0", "run 300"])
        assert leaders(made) == 1
        made.play(["start 0"])
        waits.append(until_it_leads(made, 0))
    for number, wait in enumerate(waits):
        assert 1_000 * 2**number <= wait <= 1_000 * 2**number + 900, waits


def test_a_pause_of_the_preferred_replica_restarts_the_failback_delay() -> None:
    made = group("steady_ms=1000")
    made.play(["crash 0", "run 300", "start 0", "run 500", "pause 0", "run 1500", "resume 0"])
    assert leaders(made) == 1
    assert 950 <= until_it_leads(made, 0) <= 1_300


def test_a_leader_does_not_fail_back_to_a_replica_that_has_just_crashed() -> None:
    """The failback would be due before the failure timeout ends, and would stop the writes."""
    made = group("steady_ms=1000")
    made.play(["crash 0", "run 300", "start 0", "run 800"])
    lines = made.play(["crash 0", "run 1500"])
    assert not [line for line in lines if "transfer_started" in line]
    assert leaders(made) == 1


def test_a_leadership_transfer_does_not_lengthen_the_failback_delay() -> None:
    made = group("steady_ms=1000")
    for _ in range(3):
        made.play(["shutdown 0", "run 100", "crash 0", "run 100", "start 0"])
        assert leaders(made) == 1
        assert 900 <= until_it_leads(made, 0) <= 1_900


def test_a_leader_crash_is_detected_by_a_probe_also_after_an_earlier_failover() -> None:
    made = group("steady_ms=60000")
    for dead, next_one in ((0, 1), (1, 0)):
        lines = made.play([f"crash {dead}", "run 60"])
        assert any(f"death_proved replica {dead}" in line for line in lines)
        assert until_it_leads(made, next_one) <= 400
        made.play([f"start {dead}", "run 300"])


def test_each_partition_of_a_follower_reports_one_pre_vote_event_even_for_the_same_epoch() -> None:
    """Operators need these events to diagnose a flapping network."""
    made = group()
    for _ in range(2):
        lines = made.play(["cut 0>2 1>2", "run 900", "mend 0>2 1>2", "run 300"])
        assert lines.count("2 event pre_vote_started epoch 2") == 1


def test_a_partitioned_leader_rejoins_the_group_after_missing_several_epochs() -> None:
    made = group("steady_ms=60000")
    made.play(["cut 0>1", "cut 0>2", "cut 1>0", "cut 2>0", "run 1500"])
    assert leaders(made) == 1
    made.play(["crash 1", "run 1500", "start 1", "run 500"])
    made.play(["mend 0>1", "mend 0>2", "mend 1>0", "mend 2>0", "run 1000"])
    assert [" follower voter " in line for line in made.play(["status"])].count(True) == 2


def test_entries_that_the_network_lost_are_sent_again() -> None:
    made = group("batch_entries=2")
    made.play(["cut 0>1", *(f"propose 0 w{number}" for number in range(12)), "run 20", "mend 0>1"])
    made.play(["run 1200"])
    assert made.play(["log 1"]) == made.play(["log 0"])
    states = {line.split("commit")[1] for line in made.play(["status"])}
    assert len(states) == 1


def test_a_leader_of_five_voters_serves_reads_with_three_but_not_with_two() -> None:
    made = group(size=5)
    made.play(["crash 3 4", "run 100"])
    assert answers(made.play(["read 0", "run 20"])) == ["0 answers read ready"]
    made.play(["cut 2>0"])
    assert answers(made.play(["read 0", "run 100"])) == []
    assert any("no majority answered" in line for line in made.play(["run 600"]))


def test_a_follower_that_becomes_leader_fails_its_pending_reads() -> None:
    """The previous leader is gone, and clients can retry the reads at once."""
    made = group()
    assert answers(made.play(["cut 0>1", "read 1", "run 20"])) == []
    assert answers(made.play(["crash 0", "run 700"])) == ["1 answers read unavailable"]
