"""State transfer to an empty replica, and to a replica that was down for a long time."""

import json

import pytest
from msgspec.structs import replace

from emporium.core.net import frames
from emporium.core.replication import effects as fx
from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.log.applier import Applier
from emporium.core.replication.log.log import part_of, wire_bytes
from emporium.core.replication.membership.bootstrap import bootstrap_entry, digest_of, named_digest
from emporium.core.replication.settings import CoreSettings
from emporium.core.replication.snapshots.rows import NoTable, Row
from emporium.core.replication.snapshots.state_transfer import StateTransfer
from tests.support.in_memory.core_script import Group, Process
from tests.support.in_memory.core_script_words import Words
from tests.support.in_memory.memory_journal import open_memory
from tests.support.in_memory.parts import Parts

WORDS = json.dumps(["a", 'a "quoted" word', "ein Wörtchen", "\U0001f4da" * 40, "back\\slash"])
"""A data set for the state machine of the scripts, with characters of all lengths."""


class WordGroup(Group):
    """A group whose data set is beside its first entry."""

    def __init__(self, size: int, part_bytes: int = 64, **settings: object) -> None:
        super().__init__()
        self.do_group(str(size))
        self._settings |= {
            "data": WORDS,
            "bootstrap_bytes": 0,
            "part_bytes": part_bytes,
            **settings,
        }
        self.dropped: list[tuple[type, int]] = []  # a kind of message that gets lost, how often
        self.parts: list[tuple[int, int, int]] = []  # (first row, rows, offset in the head) as sent
        self.twice: tuple[type, ...] = ()  # messages that the network doubles
        self.spoilt = ""  # put in place of each row that is sent

    def process(self, number: int) -> Process:
        """One replica."""
        return self._processes[number]

    def words(self, number: int) -> list[str]:
        """The state of a replica."""
        core = self.process(number).core
        assert core is not None
        machine = core.applier.machine
        assert isinstance(machine, Words)
        return machine.words

    def status(self) -> list[str]:
        """A line for each replica."""
        return self.play(["status"])

    def _send(self, process: Process, target: int, message: object) -> None:
        for place, (kind, left) in enumerate(self.dropped):
            if isinstance(message, kind) and left:
                self.dropped[place] = (kind, left - 1)
                return
        if isinstance(message, m.StatePart):
            self.parts.append((message.after + 1, len(message.rows), message.offset))
            if self.spoilt:
                message = replace(message, rows=tuple(self.spoilt for _ in message.rows))
        frames.pack(message)  # everything that is sent can be sent
        super()._send(process, target, message)
        if isinstance(message, self.twice):
            super()._send(process, target, message)


def formed(**settings: object) -> WordGroup:
    """Three replicas of which the first leads."""
    group = WordGroup(3, **settings)  # type: ignore[arg-type]
    group.play(["quiet", "start 0 1 2", "run 200", "propose 0 b c", "run 50"])
    return group


def first_entry(data: str) -> m.Entry:
    """Of a catalog that begins with this data set."""
    settings = CoreSettings("catalog", 0, (0, 1, 2), data=data)
    return bootstrap_entry(settings, {0: "a", 1: "b", 2: "c"})


def test_the_bootstrap_entry_holds_a_small_data_set_but_only_the_digest_of_a_large_one() -> None:
    """A different data set gives a different group id."""
    small, large = "{}", json.dumps({"items": ["x" * 70_000]})
    for size, beside in ((65_536, False), (65_537, True)):
        assert bool(named_digest(first_entry('"' + "x" * (size - 2) + '"'))) is beside
    one = first_entry(large)
    assert len(one.command) < 1_000
    assert named_digest(one) == digest_of(large)
    assert first_entry(large + " ").chain != one.chain
    assert json.loads(first_entry(small).command)["data"] == {}


def test_every_replica_starts_with_the_data_set_and_restarts_without_fetching_it() -> None:
    group = formed()
    expected = [*json.loads(WORDS), "b", "c"]
    assert all(group.words(number) == expected for number in range(3))
    lines = group.play(["crash 0 1 2", "start 0 1 2", "run 300"])
    assert all(group.words(number) == expected for number in range(3))
    assert not any("state_fetched" in line for line in lines)


def test_persisted_rows_are_not_kept_in_memory() -> None:
    """The test removes the table to see whether the rows are still held elsewhere."""
    group = formed(snapshot_entries=4)
    group.play(["propose 0 d e f g", "run 100"])
    core = group.process(0).core
    assert core is not None
    rows = core.applier.machine.rows
    rows.table = NoTable()
    with pytest.raises(LookupError, match="row 1 isn't on the disk"):
        rows.text(1)


def test_a_replica_that_lost_its_disk_becomes_a_voter_again() -> None:
    """The replica lacks the group's original data set, as after a restore, so it fetches the
    state."""
    group = formed()
    group._settings["data"] = ""
    lines = group.play(["crash 2", "erase 2", "start 2", "run 1500", "propose 0 d", "run 100"])
    assert any(line.startswith("2 event state_fetched") for line in lines)
    assert "2 event group_joined as a learner" in lines
    assert any("voter_replaced" in line for line in lines)
    assert group.words(2) == [*json.loads(WORDS), "b", "c", "d"]
    assert all(" voter " in line for line in group.status())


def test_an_empty_replica_listed_in_the_bootstrap_entry_joins_as_a_voter() -> None:
    """The replica crashed before it could write the entry, and no longer has the data set."""
    group = WordGroup(3)
    group.play(["quiet", "start 0 1 2", "cut 0>1 2>1", "run 50"])
    group._settings["data"] = ""
    lines = group.play(["crash 1", "mend 0>1 2>1", "start 1", "run 800"])
    assert "1 event group_joined as a voter" in lines
    assert group.words(1) == json.loads(WORDS)


def test_an_erased_replica_catches_up_and_becomes_a_voter_after_the_group_took_snapshots() -> None:
    """No voter keeps the group's original data set."""
    group = formed(snapshot_entries=4, keep_entries=1)
    group._settings["data"] = ""
    group.play(["propose 0 d e f g h i", "run 200"])
    for number in range(3):
        core = group.process(number).core
        assert core is not None
        assert core.replica.snapshot is not None
        assert core.replica.snapshot.index > 1
    group.play(["crash 2", "erase 2", "start 2", "run 1500"])
    assert group.words(2) == group.words(0)
    assert all(" voter " in line for line in group.status())


def test_a_state_transfer_retries_lost_requests_and_parts() -> None:
    group = formed()
    group._settings["data"] = ""
    group.dropped = [(m.StatePart, 3), (m.FetchState, 3)]
    group.play(["crash 2", "erase 2", "start 2", "run 5000"])
    assert group.words(2) == group.words(0)


def test_a_restarted_receiver_resumes_a_state_transfer_after_its_last_stored_row() -> None:
    """The test crashes the receiver at every page. The receiver joins no group until its state is
    complete."""
    found = set()
    for ms in range(3, 40):
        group = formed(batch_rows=4)
        group._settings["data"] = ""
        group.play(["crash 2", "erase 2", "start 2", f"run {ms}"])
        if group.process(2).journal.durable().bootstrap is not None:
            break
        assert group.status()[2].startswith("2 empty learner")
        rows = group.process(2).journal.table.last
        group.play(["crash 2", "run 5"])  # what was on its way arrives
        found.add(rows)
        group.parts.clear()
        group.play(["start 2", "run 1500"])
        assert group.words(2) == group.words(0)
        assert group.parts[0][0] == rows + 1
    assert found == {0, 4}  # rows are written in batches


@pytest.mark.parametrize("count", [3, 19])
def test_a_state_transfer_replaces_leftover_rows_of_another_group(count: int) -> None:
    """The replica never received that group's whole state, and the group then lost all its disks.
    There may be fewer or more leftover rows than the new group has."""
    group = formed()
    other = [Row(number, f"{number}", f"{number} other") for number in range(1, count + 1)]
    group.play(["crash 2", "erase 2"])
    open_memory(group.process(2).journal).journal.write(fx.Persist(rows=other))
    group._settings["data"] = ""
    group.play(["start 2", "run 1500", "propose 0 d", "run 100", "crash 2", "start 2", "run 200"])
    assert group.words(2) == group.words(0)


def test_a_state_transfer_completes_even_if_its_source_crashes_and_restarts() -> None:
    group = formed()
    group._settings["data"] = ""
    lines = group.play(["crash 2", "erase 2", "start 2", "run 7"])
    source = next(line for line in lines if "state_fetched" in line)[-1]
    group.play([f"crash {source}", "run 1000", f"start {source}", "run 2000"])
    assert group.words(2) == group.words(0)
    assert all(" voter " in line for line in group.status())


def test_rows_are_not_sent_twice_if_the_source_restarts_during_a_state_transfer() -> None:
    """The source has restarted, and does not know yet that its newest rows are committed."""
    group = formed(batch_rows=4)
    group._settings["data"] = ""
    group.play(["propose 0 d e f g h i", "run 100", "crash 2", "erase 2", "start 2", "run 8"])
    rows = group.process(2).journal.table.last
    assert rows == len(group.words(0))
    group.parts.clear()
    group.process(0).journal.mark_committed((0, ""))  # a power cut
    group.play(["crash 0", "start 0", "run 2000"])
    assert group.parts[:2] == [(rows + 1, 0, 0), (len(json.loads(WORDS)) + 1, 0, 0)]
    assert not any(count for _, count, _ in group.parts)
    assert group.words(2) == group.words(0)
    assert all(" voter " in line for line in group.status())


def test_a_state_transfer_completes_while_the_source_applies_new_entries() -> None:
    """A snapshot counts the rows that were sent with it or before it."""
    group = formed(snapshot_entries=4, keep_entries=1)
    group._settings["data"] = ""
    group.play(["crash 2", "erase 2", "start 2", "run 6"])
    group.play(["propose 0 d e f g h i j k", "run 20", "propose 0 l m n o p q", "run 1500"])
    assert group.words(2) == group.words(0)
    assert all(" voter " in line for line in group.status())


def test_a_returning_replica_skips_rows_that_it_has_and_does_not_restart_the_transfer() -> None:
    """This also holds after lost messages. If each pause restarted the transfer, a large state
    would never arrive."""
    group = formed(snapshot_entries=4, keep_entries=1)
    had = len(group.words(2))
    group.play(["crash 2", "propose 0 d e f g h i j k", "run 50", "start 2", "run 12"])
    assert 1 < group.parts[0][0] <= had + 1
    group.dropped = [(m.StatePart, 2), (m.FetchState, 2)]
    group.play(["run 3000"])
    assert group.words(2) == group.words(0)
    assert group.parts.count(group.parts[0]) == 1


def test_a_receiver_applies_no_entries_during_a_transfer_unless_the_source_falls_silent() -> None:
    """A replica that was paused has old entries, which would take longer to apply than the whole
    state takes to fetch."""
    parts = Parts(0)
    parts.log(1, 1)
    applier = Applier(parts.replica, parts.outbox, Words())
    transfer = StateTransfer(parts.replica, parts.outbox, applier)
    transfer.fetch(ev.StateMissing(1, None))
    parts.replica.commit = parts.replica.durable = 3
    assert not list(applier.apply_committed())
    parts.replica.now += parts.replica.timeout + 1
    assert len(list(applier.apply_committed())) == 2


def test_a_receiver_that_applies_entries_while_its_source_is_down_still_catches_up() -> None:
    """The source restarts without knowing the commit index, so it has fewer rows than the receiver
    has applied in the meantime. The state that it sends later counts those rows."""
    group = WordGroup(3, snapshot_entries=8, keep_entries=1, batch_rows=1_000)
    group.play(["quiet", "start 0 1 2", "run 200", "propose 0 a", "run 103"])
    group.play(["pause 2", "propose 0 b", "run 3", "cut 0>2"])
    for word in "cdefghijk":
        group.play([f"propose 0 {word}", "run 3"])
    group.play(["run 250", "mend 0>2", "run 300"])
    lines = group.play(["crash 1", "resume 2", "run 3"])
    assert any(line.startswith("2 event state_fetched") for line in lines)
    group.play(["crash 0", "run 700", "start 0", "run 6000"])
    assert group.words(2) == group.words(0)


class SlowSource(WordGroup):
    """The state parts of replica 0 arrive late, though within the failure timeout."""

    def __init__(self, **settings):
        super().__init__(3, part_bytes=32, snapshot_entries=4, **settings)
        self.held = []

    def _send(self, process, target, message):
        if process.replica == 0 and isinstance(message, m.StatePart):
            self.held.append((process, target, message))
        else:
            super()._send(process, target, message)

    def run_slowly(self, parts):
        """Deliver one part every 150 ms."""
        for _ in range(parts):
            self.play(["run 150"])
            if self.held:
                super()._send(*self.held.pop(0))


@pytest.mark.parametrize("kept_by_new_leader", [2, 1_000])
def test_a_follower_fetching_state_from_a_slow_former_leader_catches_up_from_the_new_leader(
    kept_by_new_leader,
) -> None:
    """The new leader sends its state, or the entries if it still has them."""
    group = SlowSource(keep_entries=kept_by_new_leader)
    group.play(["quiet", "start 1"])
    group._settings["keep_entries"] = 2
    group.play(["start 0 2", "run 2000", "choose 1 0", "run 300", "crash 2"])
    for batch in range(10):
        group.play(["propose 0 " + " ".join(f"w{batch}x{n}" for n in range(10)), "run 20"])
    group.play(["start 2"])
    group.run_slowly(4)
    assert 0 < len(group.words(2)) < len(group.words(0))
    group.play(["choose 0 1"])
    group.run_slowly(8)
    assert group.words(2) == group.words(0)


def test_a_source_sends_each_state_part_once_even_if_the_network_duplicates_every_part() -> None:
    """Each request brings one part, so two requests would duplicate all further parts."""
    group = formed(snapshot_entries=4, keep_entries=1)
    group.twice = (m.StatePart,)
    group.play(["crash 2", "propose 0 d e f g h i j k", "run 50", "start 2", "run 1000"])
    assert group.words(2) == group.words(0)
    assert len(group.parts) == len(set(group.parts))


def test_a_source_sends_its_newest_snapshot_once_the_previous_one_is_fully_sent() -> None:
    """A source keeps a snapshot in memory only while parts of it remain to be sent."""
    parts = Parts(0, part_bytes=1_000)
    parts.log(1)
    words = Words()
    source = StateTransfer(parts.replica, parts.outbox, Applier(parts.replica, parts.outbox, words))
    fetch = m.FetchState(parts.replica.group, 0, digest_of(""), 0, 0)
    for index in (1, 2):
        parts.replica.applied = index
        source.on_fetch(parts.peer(1), fetch)
        [(_, part)] = parts.take_sent()
        assert isinstance(part, m.StatePart)
        assert (part.index, len(part.data)) == (index, part.total)
        fetch = replace(fetch, index=index, offset=part.total)


def test_a_source_never_mixes_parts_of_two_snapshots() -> None:
    """The receiver requests the rest of a snapshot that the source has replaced with a newer
    one."""
    parts = Parts(0, part_bytes=100)
    parts.log(1)
    source = StateTransfer(
        parts.replica, parts.outbox, Applier(parts.replica, parts.outbox, Words())
    )
    fetch = m.FetchState(parts.replica.group, 0, digest_of(""), 0, 0)
    offsets = []
    for applied, index, offset in ((1, 0, 0), (1, 1, 100), (1, 0, 0), (2, 0, 0), (2, 1, 100)):
        parts.replica.applied = applied
        source.on_fetch(parts.peer(1), replace(fetch, index=index, offset=offset))
        [(_, part)] = parts.take_sent()
        assert isinstance(part, m.StatePart)
        offsets.append((part.index, part.offset))
    assert offsets == [(1, 0), (1, 100), (1, 0), (2, 0), (2, 0)]


@pytest.mark.parametrize(("part_bytes", "most"), [(1_000_000, 4), (3_000, 12)])
def test_a_state_part_carries_as_many_rows_as_its_count_and_byte_limits_allow(
    part_bytes: int, most: int
) -> None:
    """Otherwise a large state would take one round trip per page."""
    parts, words = Parts(0, part_bytes=part_bytes), Words()
    words.start(json.dumps(["12345"] * 2_100))
    source = StateTransfer(parts.replica, parts.outbox, Applier(parts.replica, parts.outbox, words))
    sent, after = list[m.StatePart](), 0
    while not sent or sent[-1].rows:
        digest = digest_of(words.rows.known_text(after))
        source.on_fetch(parts.peer(1), m.FetchState(parts.replica.group, after, digest, 0, 0))
        [(_, part)] = parts.take_sent()
        assert isinstance(part, m.StatePart)
        assert wire_bytes("".join(part.rows)) <= part_bytes
        after += len(part.rows)
        assert bool(part.index) is (after == 2_100)
        sent.append(part)
    assert len(sent) <= most


def test_a_source_sends_nothing_without_a_state_or_to_another_group() -> None:
    parts = Parts(0)
    source = StateTransfer(
        parts.replica, parts.outbox, Applier(parts.replica, parts.outbox, Words())
    )
    fetch = m.FetchState(parts.replica.group, 0, digest_of(""), 0, 0)
    for applied, group, sends in ((0, fetch.group, 0), (1, "other", 0), (1, fetch.group, 1)):
        parts.replica.applied = applied
        source.on_fetch(parts.peer(1), replace(fetch, group=group))
        assert len(parts.take_sent()) == sends


def test_out_of_sequence_rows_are_rejected_and_fetched_again() -> None:
    group = formed()
    group._settings["data"] = ""
    group.spoilt = "7 x"
    lines = group.play(["crash 2", "erase 2", "start 2", "run 500"])
    assert any(line.startswith("2 event state_refused") for line in lines)
    assert group.process(2).journal.table.last == 0
    group.spoilt = ""
    group.play(["run 2000"])
    assert group.words(2) == group.words(0)


def test_replicas_with_different_bootstrap_entries_form_no_group() -> None:
    """During a rollout, one version may put the data set into the entry and another beside it."""
    group = WordGroup(3)
    group.play(["quiet", "start 0 1"])
    group._settings["bootstrap_bytes"] = 1_000_000
    lines = group.play(["start 2", "run 500"])
    assert any("bootstrap_differs" in line for line in lines)
    assert all(" empty " in line for line in group.status())


@pytest.mark.parametrize("text", ["a" * 100, '"' * 100, "\U0001f4da" * 100, "\\é" * 50, ""])
@pytest.mark.parametrize("most", [1, 2, 7, 64, 1_000])
def test_text_is_split_losslessly_into_parts_within_the_byte_limit(text: str, most: int) -> None:
    parts, offset = [], 0
    while offset < len(text):
        part = part_of(text, offset, most)
        assert part
        assert len(part) == 1 or wire_bytes(part) <= most
        parts.append(part)
        offset += len(part)
    assert "".join(parts) == text
    assert wire_bytes(text) == len(json.dumps(text, ensure_ascii=False).encode()) - 2
