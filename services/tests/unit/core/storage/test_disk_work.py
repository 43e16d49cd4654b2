"""The disk work of each step, counted at SQLite's file interface, and power cuts between steps."""

import shutil
from collections import Counter, defaultdict
from contextlib import closing
from hashlib import sha256
from itertools import pairwise
from random import Random
from types import SimpleNamespace

import pytest

from emporium.core.node.final_snapshot import complete_snapshot
from emporium.core.ops.clock import ManualClock
from emporium.core.ops.files import JOURNAL
from emporium.core.replication import messages as m
from emporium.core.replication.effects import Persist
from emporium.core.replication.log.applier import Applier
from emporium.core.replication.snapshots.incoming_rows import IncomingRows
from emporium.core.replication.snapshots.rows import key_hash
from emporium.core.replication.state_machine import Outcome
from emporium.core.storage.journal import RESTORED_ROWS, Journal, connect
from emporium.core.storage.row_table import check_rows, make_tables
from emporium.core.storage.sqlite_access import connect_read_only
from tests.support.in_memory.core_script_words import Words
from tests.support.in_memory.parts import Parts
from tests.support.sync_counter import counted_syncs

WAL, PAGE_BYTES = f"{JOURNAL}-wal", 4_096
MAX_PAGES = 700
"""In each file. The worst case is a full index, where each of a step's keys splits a page."""


def key(number, position=0):
    """A scattered key of a row."""
    return sha256(f"{number} {position}".encode()).hexdigest()[:32]


class Sales(Words):
    """A command "ROWS KEYS SECTIONS" appends rows with random keys, and replaces the sections."""

    names = ()

    def apply(self, index, command):
        count, keys, sections = map(int, command.split())
        for number in range(self.rows.length + 1, self.rows.length + 1 + count):
            text = f"{number} sale".ljust(200 + 20 * keys)
            self.rows.append("\n".join(key(number, each) for each in range(keys)), text)
        self.names = [f"{index} {each}" for each in range(sections)]
        return Outcome(None)

    def sections(self, stored):
        return self.head(), [(name, "" if name in stored else " " * 27_000) for name in self.names]


class Replica:
    """An applier and its journal. `after_step` is called when a step's transaction is written."""

    def __init__(self, directory, after_step=lambda: None, replica=0, **settings):
        self.journal, self.after_step = Journal(directory), after_step
        durable = self.journal.open()
        self.parts, self.machine = Parts(replica, **settings), Sales(self.journal.table)
        self.state = self.parts.replica
        self.applier = Applier(self.state, self.parts.outbox, self.machine)
        if durable.bootstrap is None:
            first = self.state.bootstrap
            self.journal.write(Persist(bootstrap=first, entries=[first]))
        else:
            self.applier.restore(durable)

    def step(self, command="", ms=10):
        self.state.now += ms
        self.state.commit = self.state.durable = self.state.log.last_index
        self.parts.outbox.begin()
        self.applier.begin_step()
        self.applier.persisted()
        if command:
            self.parts.outbox.persist().entries.append(self.state.log.make(1, m.COMMAND, command))
        if self.applier.behind or self.state.now >= self.applier.write_due:
            list(self.applier.apply_committed())
            self.applier.write_state(at_once=False)
        persist = self.parts.outbox.effects.persist
        if persist is not None:
            self.journal.write(persist)
        self.after_step()
        return persist or Persist()

    def run(self, commands):
        """Apply the commands, and stay idle for 30 seconds. Returns each step's transaction."""
        return [self.step(command) for command in [*commands, *[""] * 3_000]]

    def check(self, count, keys):
        rows = self.machine.rows
        assert rows.length == count
        for number in range(1, count + 1):
            assert rows.find(key(number)) == [rows.text(number)]
            assert keys == 1 or list(rows.matching_numbers(key(number, keys - 1))) == [number]


@pytest.fixture(scope="module")
def full_index(tmp_path_factory):
    """Some 3,000 index pages that were written in order, as after a rebuild."""
    path = tmp_path_factory.mktemp("index") / RESTORED_ROWS
    path.touch()
    with closing(connect(path)) as connection:
        make_tables(connection)
        connection.execute(
            "WITH n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 524287)"
            " INSERT INTO row_keys SELECT i << 44, 9999999, ((i << 44) + 9999999) % 8388593 FROM n"
        )
    return path


@pytest.fixture
def pages(tmp_path, full_index):
    """The pages written to each file. Tests append a counter for each step."""
    shutil.copy(full_index, tmp_path)
    steps = [Counter()]
    with counted_syncs(
        lambda name, _, data: steps[-1].update({name: len(data or "") // PAGE_BYTES})
    ):
        yield steps


def assert_bounded(pages):
    """The work was too much for one step, and no step did too much of it."""
    assert sum(step[JOURNAL] for step in pages) > 2 * MAX_PAGES
    assert max(max(step[JOURNAL], step[WAL]) for step in pages) <= MAX_PAGES


@pytest.mark.full
@pytest.mark.parametrize(
    ("commands", "rows", "keys"),
    [
        pytest.param(["128 1 0"] * 40, 5_120, 1, id="purchases"),
        pytest.param(["128 4 0"] * 16, 2_048, 4, id="holds"),
        pytest.param(["1 2000 0"] * 4, 4, 2_000, id="large carts"),
        pytest.param(["0 0 300"] * 40 + ["0 0 0"] * 40, 0, 0, id="rejections"),
        pytest.param(["0 0 0".ljust(3_500)] * 2_000, 0, 0, id="log compaction"),
    ],
)
def test_no_step_writes_many_pages(tmp_path, pages, commands, rows, keys):
    """Everything still reaches the disk, and old entries and sections leave it."""
    entries = 30 if len(commands) < 100 else 1_000
    replica = Replica(tmp_path, lambda: pages.append(Counter()), snapshot_entries=entries)
    with closing(replica.journal):
        replica.run(commands)
        replica.state.settings = Parts(0, snapshot_entries=1, keep_entries=1).settings
        replica.run(["0 0 0"] * 50)
        assert_bounded(pages)
        assert not replica.applier.staging
        assert replica.state.snapshot.rows == replica.machine.rows.on_disk == rows
        assert replica.state.log.base_index > len(commands)
        replica.check(rows, keys)
        with closing(connect_read_only(replica.journal.path)) as reader:
            assert reader.execute("SELECT count(*) FROM sections").fetchone() == (0,)


def test_no_step_of_a_state_transfer_writes_many_pages(tmp_path, pages):
    """A lagging replica already has a large index."""
    replica = Replica(tmp_path)
    with closing(replica.journal):
        replica.machine.rows.keys_of = lambda _, texts: list(map(key, texts))
        incoming = IncomingRows(replica.machine.rows, 0)
        incoming.take([str(number) for number in range(1, 3_001)])
        while incoming.waiting:
            incoming.write(persist := Persist())
            pages.append(Counter())
            replica.journal.write(persist)
        assert_bounded(pages)


def test_checkpoints_are_rare_while_few_pages_change(tmp_path):
    """Each costs three syncs."""
    with counted_syncs() as syncs, closing((replica := Replica(tmp_path)).journal):
        syncs.clear()
        replica.run(["1 1 0"] * 900)
        assert 1 <= syncs[JOURNAL] <= 4


def test_a_reader_does_not_cause_a_checkpoint_in_every_step(tmp_path):
    """It keeps the write-ahead log from starting over."""
    replica, statements = Replica(tmp_path), []
    with closing(replica.journal), closing(connect_read_only(replica.journal.path)) as reader:
        reader.execute("BEGIN")
        reader.execute("SELECT * FROM state").fetchall()
        replica.journal._connection.set_trace_callback(statements.append)
        replica.run(["0 0 0".ljust(16_000)] * 100)
    assert 2 <= sum("wal_checkpoint" in each for each in statements) <= 10


def test_a_burst_is_written_evenly_and_not_in_lockstep(tmp_path):
    """Two replicas apply the same entry at the same moment."""
    writing = []
    for number in (0, 1):
        (tmp_path / str(number)).mkdir()
        replica = Replica(tmp_path / str(number), replica=number)
        with closing(replica.journal):
            steps = replica.run(["500 4 0"])
        writing.append({at for at, persist in enumerate(steps) if persist.keys})
        per_100_ms = Counter(at // 10 for at in writing[-1])
        assert len(per_100_ms) >= 12
        assert max(per_100_ms.values()) <= 2
    assert len(writing[0] & writing[1]) < len(writing[0]) / 2


@pytest.mark.full
def test_no_step_handles_a_whole_batch(tmp_path):
    """Hashing its keys, or dropping its rows from memory, would take as long as a large write."""
    replica = Replica(tmp_path)
    rows, counts = replica.machine.rows, []
    replica.after_step = lambda: counts.append((sum(key_hash.cache_info()[:2]), rows.on_disk))
    with closing(replica.journal):
        steps = replica.run(["10 2 0"] * 1_500)
        assert max(rows.length - on_disk for _, on_disk in counts[1_500:]) > 4_000
    assert sum(len(persist.rows) for persist in steps) > 5_000
    for (hashed, on_disk), (hashed_after, on_disk_after) in pairwise(counts):
        assert hashed_after - hashed <= 200
        assert on_disk_after - on_disk <= 1_000


def test_entries_wait_for_a_disk_that_cannot_keep_up(tmp_path):
    """That bounds the rows in memory."""
    replica = Replica(tmp_path, write_units=4)
    rows, in_memory = replica.machine.rows, []
    with closing(replica.journal):
        for command in ["50 2 0"] * 120 + [""] * 4_500:
            replica.step(command, ms=0)
            in_memory.append(rows.length - rows.on_disk)
        assert max(in_memory) < 3_000
        replica.check(6_000, 2)


def test_rows_do_not_pile_up_before_a_postponed_snapshot(tmp_path):
    """Every step applies a large cart, which leaves it no time for the snapshot."""
    replica = Replica(tmp_path, snapshot_entries=1)
    replica.applier._changed = lambda _: iter(())
    with closing(replica.journal):
        for _ in range(40):
            replica.step("2 2000 0")
            assert replica.machine.rows.length - replica.machine.rows.on_disk < 40


def test_a_replay_without_writes_applies_every_entry(tmp_path):
    """A halted replica finds its last committed row that way."""
    replica = Replica(tmp_path, write_units=1)
    with closing(replica.journal):
        for _ in range(5):
            entry = replica.state.log.make(1, m.COMMAND, "100 2 0")
            replica.state.commit = replica.state.durable = entry.index
            replica.applier.begin_step()
            list(replica.applier.apply_committed())
        replica.check(500, 2)


def test_entries_do_not_wait_for_a_large_snapshot(tmp_path):
    """Only rows can pile up."""
    replica = Replica(tmp_path, write_units=4, snapshot_entries=2)
    with closing(replica.journal):
        for command in "0 0 100", "1 1 0", "":
            replica.step(command)
        assert (replica.state.snapshot, replica.machine.rows.length) == (None, 1)


def stop_after_a_burst(directory, transactions):
    """Stop with one snapshot under way and another due, and time for this many transactions.
    Returns the number of entries that the next start replays."""
    directory.mkdir()
    replica, clock = Replica(directory, snapshot_entries=3, write_units=16), ManualClock()

    def write(persist):
        clock.advance(1)
        replica.journal.write(persist)

    with closing(replica.journal):
        for command in ["40 2 2"] * 8 + [""]:
            replica.step(command, ms=0)
        complete_snapshot(replica.applier, SimpleNamespace(write=write), clock, transactions)
    assert clock.now_ms() <= transactions
    replica = Replica(directory)
    with closing(replica.journal):
        replayed = replica.state.log.last_index - replica.state.applied
        while replica.state.applied < replica.state.log.last_index:
            replica.step()
        replica.check(320, 2)
    return replayed


def test_a_stop_completes_the_snapshots_and_may_end_after_any_transaction(tmp_path):
    """Its time may run out, or a kill may end it."""
    replayed = [stop_after_a_burst(tmp_path / str(count), count) for count in range(12)]
    assert replayed == sorted(replayed, reverse=True)
    assert (replayed[0], len(set(replayed)), replayed[-1]) == (8, 3, 0)


def test_a_stop_survives_a_journal_that_fails(tmp_path, caplog):
    """The replica must still close its data directory."""
    replica = Replica(tmp_path, snapshot_entries=1)
    with closing(replica.journal):
        replica.step("500 1 0")
        replica.step()
    complete_snapshot(replica.applier, replica.journal, ManualClock(), 1)
    assert [each.levelname for each in caplog.records] == ["WARNING"]


class Disk:
    """The synced contents of each file, and the later writes, which a power cut may lose."""

    def __init__(self):
        self.synced, self.later = defaultdict(bytearray), defaultdict(list)
        self.images, self.random = [], Random(0)
        self.acknowledged = 0

    def on_call(self, name, offset, data):
        if data is not None:
            self.later[name].append((offset, data))
            return
        if self.acknowledged:
            self.cut()
        self.synced[name] = self.contents(name, 1)
        self.later[name].clear()

    def contents(self, name, share):
        contents = self.synced[name].copy()
        for offset, data in self.later[name]:
            if self.random.random() < share:
                contents.extend(bytes(max(offset - len(contents), 0)))
                contents[offset : offset + len(data)] = data
        return contents

    def cut(self):
        share = self.random.choice((0, 0.5, 0.95, 1))
        files = {name: self.contents(name, share) for name in (JOURNAL, WAL)}
        self.images.append((self.acknowledged, files))


def test_a_power_cut_before_any_sync_loses_no_row_and_no_key(tmp_path, monkeypatch):
    """The disk keeps a random part of the unsynced writes."""
    monkeypatch.setattr("emporium.core.storage.journal._CHECKPOINT_PAGES", 20)
    disk = Disk()
    with counted_syncs(disk.on_call):
        replica = Replica(tmp_path, write_units=16, snapshot_entries=8, keep_entries=1)
        with closing(replica.journal):
            disk.synced[JOURNAL] = bytearray(replica.journal.path.read_bytes())
            for command in ["5 3 1", "", ""] * 30:
                replica.step(command, ms=100)
                disk.acknowledged = replica.state.log.last_index
            assert replica.state.log.base_index > 16
    assert len(disk.images) > 30
    for number, (acknowledged, files) in enumerate(disk.images):
        (directory := tmp_path / str(number)).mkdir()
        for name, contents in files.items():
            (directory / name).write_bytes(contents)
        replica = Replica(directory, snapshot_entries=1)
        with closing(replica.journal), closing(connect_read_only(replica.journal.path)) as reader:
            assert replica.state.log.last_index >= acknowledged
            replica.run([])
            count = 5 * (replica.state.log.last_index - 1)
            replica.check(count, 3)
            check_rows(reader, count, lambda _: None, replica.machine.rows.keys_of)
