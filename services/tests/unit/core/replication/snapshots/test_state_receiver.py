"""The receiving side of a state transfer: which parts a replica requests and accepts."""

import json

import pytest
from msgspec.structs import replace

from emporium.core.replication import effects as fx
from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.heartbeats.status import status
from emporium.core.replication.log.applier import Applier
from emporium.core.replication.membership.bootstrap import digest_of
from emporium.core.replication.snapshots.rows import Row
from emporium.core.replication.snapshots.state_transfer import StateTransfer
from emporium.core.replication.states import State
from tests.support.in_memory.core_script_words import Words
from tests.support.in_memory.memory_journal import MemoryJournal, open_memory
from tests.support.in_memory.parts import Parts


def receiver(*words: str) -> tuple[Parts, Words, StateTransfer]:
    """Replica 1 has these words, none of them on its disk, and fetches the state of 0."""
    parts, machine = Parts(1), Words()
    machine.start(json.dumps(words))
    applier = Applier(parts.replica, parts.outbox, machine)
    part = StateTransfer(parts.replica, parts.outbox, applier)
    part.fetch(ev.StateMissing(0, None))
    return parts, machine, part


def head(parts: Parts, index: int, offset: int, data: str, total: int = 10) -> m.StatePart:
    """A part of the head that counts two rows."""
    group = parts.replica.group
    return m.StatePart(group, 2, (), index, 1, f"chain {index}", (), 2, offset, total, data)


def test_a_receiver_persists_its_existing_table_rows_and_requests_only_later_rows() -> None:
    parts, _, _ = receiver("a", "b")
    assert [row.text for row in parts.outbox.persist().rows] == ["1 a", "2 b"]
    fetch = m.FetchState(parts.replica.group, 2, digest_of("2 b"), 0, 0)
    assert parts.take_sent() == [(0, fetch)]


def test_a_newer_snapshot_replaces_a_partly_received_snapshot() -> None:
    """This happens when the source has restarted and applied more entries."""
    parts, _, part = receiver("a", "b")
    for message in (head(parts, 5, 0, "older"), head(parts, 9, 0, "newer")):
        assert part.on_part(parts.peer(0), message) is None
    assert part.on_part(parts.peer(0), head(parts, 9, 0, "newer")) is None  # it came twice
    assert part.on_part(parts.peer(0), head(parts, 5, 5, "state")) is None  # it came late
    fetched = part.on_part(parts.peer(0), head(parts, 9, 5, "state"))
    snapshot = m.Snapshot(9, 1, "chain 9", (), "newerstate", 2)
    assert fetched == ev.StateFetched(None, snapshot)


def test_a_receiver_keeps_its_source_until_the_source_has_been_silent_for_a_timeout() -> None:
    """The receiver retries the current source after two heartbeats."""
    parts, _, part = receiver("a", "b")
    parts.take_sent()
    for now, source, asked in (
        (200.0, 0, []),
        (201.0, 0, [0]),
        (400.0, 2, []),
        (401.0, 2, [2]),
        (401.0, 0, []),
    ):
        parts.replica.now = now
        part.fetch(ev.StateMissing(source, None))
        assert [to for to, _ in parts.take_sent()] == asked
    parts.replica.now = 800.0
    part.on_part(parts.peer(2), head(parts, 5, 0, "older"))
    parts.take_sent()
    parts.replica.now = 1_200.0
    part.fetch(ev.StateMissing(0, None))
    assert not parts.take_sent(), "parts of 2 come"


def test_a_receiver_requests_the_next_rows_before_it_checks_the_current_page() -> None:
    """Both replicas then work concurrently instead of waiting for each other."""
    parts, _, part = receiver("a", "b")
    parts.take_sent()
    page = replace(head(parts, 0, 0, "", total=0), rows=("3 c", "4 d"))
    part.on_part(parts.peer(0), page)
    fetch = m.FetchState(parts.replica.group, 4, digest_of("4 d"), 0, 0)
    assert parts.take_sent() == [(0, fetch)]
    assert part.waiting is page
    part.on_part(parts.peer(0), page)  # it came twice
    assert not parts.take_sent()
    part.on_part(parts.peer(0), replace(head(parts, 9, 0, '["", 4]', total=7), after=4, length=4))
    part.go_on()  # the keys came first
    assert [row.text for row in parts.outbox.persist().rows] == ["3 c", "4 d"]


def test_a_receivers_status_counts_the_rows_left_to_fetch_until_the_source_falls_silent() -> None:
    parts, _, part = receiver("a", "b")
    assert status(parts.replica)["missing_rows"] == 0
    page = replace(head(parts, 0, 0, "", total=0), rows=("3 c", "4 d"), length=9)
    part.on_part(parts.peer(0), page)
    assert status(parts.replica)["missing_rows"] == 5
    parts.replica.now += parts.replica.timeout + 1
    assert status(parts.replica)["missing_rows"] == 0


def test_a_receiver_switches_sources_at_once_after_out_of_sequence_rows() -> None:
    parts, _, part = receiver("a", "b")
    spoilt = replace(head(parts, 0, 0, "", total=0), rows=("7 x",) * 99, length=5_000)
    parts.take_sent()
    assert part.on_part(parts.peer(0), spoilt) is None
    parts.take_sent()  # for the rows after them
    part.take_waiting()
    [event] = parts.outbox.effects.events
    assert len(event.detail) == 200, "a line, however much is odd"
    assert not parts.take_sent()
    part.fetch(ev.StateMissing(2, None))
    assert [to for to, _ in parts.take_sent()] == [2]
    assert status(parts.replica)["missing_rows"] == 0, "the other one has told nothing yet"


def test_a_receiver_accepts_only_requested_parts_from_its_source_and_group() -> None:
    """Another replica's rows might end at a different position."""
    parts, _, part = receiver("a", "b")
    whole = head(parts, 9, 0, "newerstate")
    assert part.on_part(parts.peer(2), whole) is None
    assert part.on_part(parts.peer(0), replace(whole, group="other")) is None
    assert part.on_part(parts.peer(0), replace(whole, after=1)) is None
    assert part.on_part(parts.peer(0), whole) is not None
    assert part.on_part(parts.peer(0), whole) is None, "nothing is fetched any more"
    parts.take_sent()
    part.fetch(ev.StateMissing(0, None))
    fetch = m.FetchState(parts.replica.group, 2, digest_of("2 b"), 0, 0)
    assert parts.take_sent() == [(0, fetch)], "the next time it begins anew"


def test_a_replica_ignores_a_state_that_it_requested_for_joining_if_it_has_already_joined() -> None:
    """Installing the state would reset the replica's log."""
    parts, machine = Parts(1), Words()
    part = StateTransfer(parts.replica, parts.outbox, Applier(parts.replica, parts.outbox, machine))
    part.fetch(ev.StateMissing(0, parts.replica.bootstrap))
    assert part.on_part(parts.peer(0), replace(head(parts, 9, 0, "newerstate"), after=0)) is None
    parts.replica.state = State.EMPTY
    assert part.on_part(parts.peer(0), replace(head(parts, 9, 0, "newerstate"), after=0))


def test_a_receiver_rejects_a_source_whose_rows_conflict_with_its_own_state() -> None:
    parts, _, part = receiver("a", "b")
    parts.outbox.begin()
    differs = replace(head(parts, 0, 0, "", total=0), length=0)
    assert part.on_part(parts.peer(0), differs) is None
    assert parts.events() == ["state_refused"]
    assert not parts.take_sent()
    part.fetch(ev.StateMissing(2, None))
    assert [to for to, _ in parts.take_sent()] == [2], "another one may have the same rows"


def fetching_with_rows(count: int) -> tuple[Parts, StateTransfer]:
    """Replica 1 has no state but so many rows on its disk, and asks 0 for those after them."""
    parts, journal = Parts(1), MemoryJournal(lambda: "i")
    rows = [Row(number, f"{number}", f"{number} word") for number in range(1, count + 1)]
    open_memory(journal).journal.write(fx.Persist(rows=rows))
    machine = Words(journal.table)
    part = StateTransfer(parts.replica, parts.outbox, Applier(parts.replica, parts.outbox, machine))
    part.fetch(ev.StateMissing(0, None))
    return parts, part


def asked(parts: Parts) -> list[int]:
    """The rows after which more were asked for."""
    return [message.after for _, message in parts.take_sent() if isinstance(message, m.FetchState)]


@pytest.mark.parametrize(("length", "expected"), [(9, [4, 0]), (3, [4, 3, 0]), (0, [4, 0])])
def test_a_receiver_requests_rows_again_if_leftover_rows_on_its_disk_differ_from_the_sources(
    length: int, expected: list[int]
) -> None:
    """The rows are left over from another group. The receiver at once requests the rows after its
    own state, or first those after the source's last row."""
    parts, part = fetching_with_rows(4)
    differs = replace(head(parts, 0, 0, "", total=0), length=length)
    for after in expected[:-1]:
        part.on_part(parts.peer(0), replace(differs, after=after))
    assert asked(parts) == expected


def test_a_receiver_requests_only_its_unpersisted_rows_again_when_the_source_lags() -> None:
    """Rows that are only in memory are fetched again."""
    parts, part = fetching_with_rows(4)
    page = replace(head(parts, 0, 0, "", total=0), after=4, rows=("5 e", "6 f", "7 g"))
    part.on_part(parts.peer(0), page)
    part.on_part(parts.peer(0), replace(page, after=7, rows=(), length=6))
    assert asked(parts) == [4, 7, 4]
