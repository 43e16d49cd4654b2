"""Rules that need several replicas and a network: reads, failback, proof of death, repair."""

from __future__ import annotations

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
    raise AssertionError(f"{replica} doesn't leader within {most_ms} ms")


def answers(lines: list[str]) -> list[str]:
    """The answers to the services."""
    return [line for line in lines if " answers " in line]


def test_waiting_proposals_are_bounded() -> None:
    """Further ones are refused at once, and surely not appended."""
    made = group("pending_proposals=2")
    made.play(["cut 1>0", "cut 2>0"])
    assert answers(made.play(["propose 0 a b c", "run 5"])) == ["0 answers c overloaded"]
    assert [line[:15] for line in answers(made.play(["mend 1>0", "run 150"]))] == [
        "0 answers a don",
        "0 answers b don",
    ]
    assert answers(made.play(["propose 0 d", "run 5"])) == ["0 answers d done 5: 3 words"]


def test_waiting_reads_are_bounded_at_a_backup() -> None:
    """Further ones are refused at once; the others are answered when the network is back."""
    made = group("pending_reads=2")
    made.play(["cut 1>0", "cut 0>1"])
    assert answers(made.play(["read 1"] * 4)) == ["1 answers read overloaded"] * 2
    assert answers(made.play(["mend 1>0", "mend 0>1", "run 300"])) == ["1 answers read ready"] * 2
    assert answers(made.play(["read 1", "run 20"])) == ["1 answers read ready"]


def test_waiting_reads_are_bounded_at_the_leader() -> None:
    """While no majority confirms it."""
    made = group("pending_reads=2")
    made.play(["cut 1>0", "cut 2>0"])
    assert answers(made.play(["read 0"] * 4)) == ["0 answers read overloaded"] * 2
    assert answers(made.play(["mend 1>0", "run 150"])) == ["0 answers read ready"] * 2


def test_a_read_at_a_backup_is_given_up_in_time() -> None:
    """Two timeouts after it arrived; then nothing waits any more."""
    made = group()
    made.play(["cut 1>0"])
    assert answers(made.play(["read 1", "run 700"])) == []
    assert answers(made.play(["run 300"])) == ["1 answers read unavailable"]


def test_a_backup_asks_the_next_leader_for_reads_that_wait() -> None:
    """The old leader's answer is lost with it."""
    made = group()
    made.play(["cut 0>2"])
    assert answers(made.play(["read 2", "run 20"])) == []
    assert answers(made.play(["crash 0", "run 700"])) == ["2 answers read ready"]


@pytest.mark.parametrize("losses", [1, 2, 3])
def test_a_replica_that_loses_its_leadership_often_waits_longer_for_its_failback(
    losses: int,
) -> None:
    """Twice as long for each loss but the first."""
    made = group("steady_ms=1000")
    waits = []
    for _ in range(losses):
        made.play(["crash 0", "run 300"])
        assert leaders(made) == 1
        made.play(["start 0"])
        waits.append(until_it_leads(made, 0))
    for number, wait in enumerate(waits):
        assert 1_000 * 2**number <= wait <= 1_000 * 2**number + 900, waits


def test_a_silence_begins_the_wait_for_a_failback_anew() -> None:
    """Also without a restart."""
    made = group("steady_ms=1000")
    made.play(["crash 0", "run 300", "start 0", "run 500", "pause 0", "run 1500", "resume 0"])
    assert leaders(made) == 1
    assert 950 <= until_it_leads(made, 0) <= 1_300


def test_no_failback_goes_to_a_replica_that_has_just_died() -> None:
    """The failback would be due before the failure timeout ends, and would stop the writes."""
    made = group("steady_ms=1000")
    made.play(["crash 0", "run 300", "start 0", "run 800"])
    lines = made.play(["crash 0", "run 1500"])
    assert not [line for line in lines if "transfer_started" in line]
    assert leaders(made) == 1


def test_a_transferred_leadership_does_not_count_as_lost() -> None:
    """However often that happens."""
    made = group("steady_ms=1000")
    for _ in range(3):
        made.play(["shutdown 0", "run 100", "crash 0", "run 100", "start 0"])
        assert leaders(made) == 1
        assert 900 <= until_it_leads(made, 0) <= 1_900


def test_each_death_of_a_process_is_proved_anew() -> None:
    """A process that has started again is alive."""
    made = group("steady_ms=60000")
    for dead, next_one in ((0, 1), (1, 0)):
        lines = made.play([f"crash {dead}", "run 60"])
        assert any(f"death_proved replica {dead}" in line for line in lines)
        assert until_it_leads(made, next_one) <= 400
        made.play([f"start {dead}", "run 300"])


def test_each_campaign_is_reported() -> None:
    """Also one for the epoch that the one before was for: somebody looks for a flapping network."""
    made = group()
    for _ in range(2):
        lines = made.play(["cut 0>2 1>2", "run 900", "mend 0>2 1>2", "run 300"])
        assert lines.count("2 event pre_vote_started epoch 2") == 1


def test_a_deposed_leader_campaigns_above_the_epoch_that_it_observes() -> None:
    """It skips the epochs in between."""
    made = group("steady_ms=60000")
    made.play(["cut 0>1", "cut 0>2", "cut 1>0", "cut 2>0", "run 1500"])
    assert leaders(made) == 1
    made.play(["crash 1", "run 1500", "start 1", "run 500"])
    made.play(["mend 0>1", "mend 0>2", "mend 1>0", "mend 2>0", "run 1000"])
    assert [" follower voter " in line for line in made.play(["status"])].count(True) == 2


def test_entries_that_the_network_lost_are_sent_again() -> None:
    """From the first one without an answer, and the peer has each once."""
    made = group("batch_entries=2")
    made.play(["cut 0>1", *(f"propose 0 w{number}" for number in range(12)), "run 20", "mend 0>1"])
    made.play(["run 1200"])
    assert made.play(["log 1"]) == made.play(["log 0"])
    states = {line.split("commit")[1] for line in made.play(["status"])}
    assert len(states) == 1


def test_five_voters_go_on_with_three_and_stop_with_two() -> None:
    """A majority's echo confirms a leader, not the fastest one."""
    made = group(size=5)
    made.play(["crash 3 4", "run 100"])
    assert answers(made.play(["read 0", "run 20"])) == ["0 answers read ready"]
    made.play(["cut 2>0"])
    assert answers(made.play(["read 0", "run 100"])) == []
    assert any("no majority answered" in line for line in made.play(["run 600"]))


def test_a_backup_that_becomes_the_leader_refuses_the_reads_that_waited() -> None:
    """The leader that they asked is gone; they can be repeated at once."""
    made = group()
    assert answers(made.play(["cut 0>1", "read 1", "run 20"])) == []
    assert answers(made.play(["crash 0", "run 700"])) == ["1 answers read unavailable"]
