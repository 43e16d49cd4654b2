"""A helper of the storage tests: transactions that a replica could ask for, and what they leave."""

import random
import shutil
from pathlib import Path

from emporium.core.ops.files import JOURNAL
from emporium.core.replication.effects import Persist, VotedFor
from emporium.core.replication.log.log import chain_hash
from emporium.core.replication.messages import BOOTSTRAP, COMMAND, NOOP, Entry, Snapshot
from emporium.core.replication.snapshots.rows import Row, Rows
from emporium.core.storage.data_folder import DataFolder, Opened
from emporium.core.storage.journal import HIGH_WATER_MARK

FILES = (JOURNAL, f"{JOURNAL}-wal", HIGH_WATER_MARK)
VOTERS = ((0, "aa"), (1, "bb"), (2, "cc"))


class History:
    """The log of one replica, kept the dumb way, and the next transactions for it."""

    def __init__(self, seed: int = 0) -> None:
        """Begin with an empty log."""
        self.random = random.Random(seed)
        self.epoch = 1
        self.entries: list[Entry] = []  # all from the first on, compacted or not
        self.snapshot: Snapshot | None = None
        self.sections: dict[str, str] = {}  # of the snapshot
        self.base = 0
        self.rows: list[Row] = []  # of the state

    @property
    def last(self) -> int:
        """Index of the last entry."""
        return len(self.entries)

    def kept(self) -> tuple[Entry, ...]:
        """The entries that the journal must hold."""
        return tuple(self.entries[self.base :])

    def make(self, kind: str = COMMAND, command: str = "", epoch: int | None = None) -> Entry:
        """The next entry of the log."""
        epoch = self.epoch if epoch is None else epoch
        previous = self.entries[-1].chain if self.entries else ""
        command = command or (f'["Buy","{"é" * self.random.randrange(40)}",{self.last}]')
        command = "" if kind == NOOP else command
        index = self.last + 1
        chain = chain_hash(previous, epoch, index, kind, command)
        entry = Entry(epoch, index, kind, command, chain)
        self.entries.append(entry)
        return entry

    def form(self) -> Persist:
        """The first transaction: bootstrap entry and a promise."""
        bootstrap = self.make(BOOTSTRAP, '{"role":"catalog"}', epoch=0)
        return Persist(voted_for=VotedFor(1, 0), bootstrap=bootstrap, entries=[bootstrap])

    def append(self, count: int = 1) -> Persist:
        """`count` new entries, and some rows."""
        rows = self.make_rows(self.random.randrange(4))
        return Persist(entries=[self.make() for _ in range(count)], rows=rows)

    def make_rows(self, count: int) -> list[Row]:
        """The next rows of the state."""
        first = len(self.rows) + 1
        rows = [
            Row(number, f"key {number}", text_of(number)) for number in range(first, first + count)
        ]
        self.rows += rows
        return rows

    def change_leader(self) -> Persist:
        """A newer promise; the end of the log gives way to a no-op of the new epoch."""
        self.epoch += 1
        covered = self.snapshot.index if self.snapshot else 1
        index = self.random.randint(max(covered, self.base), self.last) + 1
        del self.entries[index - 1 :]
        truncate = index if index <= self.last + 1 else None
        noop = self.make(NOOP)
        voted_for = VotedFor(self.epoch, self.epoch % 3)
        return Persist(voted_for=voted_for, truncate_from=truncate, entries=[noop])

    def take_snapshot(self) -> Persist:
        """A snapshot of what is there, and half of the entries before it compacted."""
        at = self.entries[-1]
        snapshot, sections = self._snapshot(at)
        compact = (self.base + at.index) // 2
        self.base = max(self.base, compact)
        after = self.append(2)
        return Persist(
            rows=after.rows,
            snapshot=snapshot,
            sections=sections,
            compact_to=compact,
            entries=after.entries,
        )

    def install(self) -> Persist:
        """A snapshot from the leader, far ahead of the log, with the entries after it."""
        truncate = self.base + 1
        for _ in range(self.random.randint(1, 20)):
            self.make()
        at = self.entries[-1]
        rows = self.make_rows(self.random.randrange(9))
        snapshot, sections = self._snapshot(at)
        self.base = at.index
        after = [self.make() for _ in range(self.random.randrange(3))]
        return Persist(
            truncate_from=truncate,
            rows=rows,
            snapshot=snapshot,
            sections=sections,
            compact_to=at.index,
            entries=after,
        )

    def _snapshot(self, at: Entry) -> tuple[Snapshot, dict[str, str]]:
        """The next snapshot as the disk gets it, with its new section. Two old ones stay."""
        new = {f"section {at.index}": f" and {at.index}"}
        self.sections = dict(list(self.sections.items())[-2:]) | new
        place, names = (at.index, at.epoch, at.chain), tuple(self.sections)
        stored = Snapshot(*place, VOTERS, f"state {at.index}", len(self.rows), names)
        head = stored.head + "".join(self.sections.values())
        self.snapshot = Snapshot(*place, VOTERS, head, len(self.rows), names)
        return stored, new

    def any(self) -> Persist:
        """Any of the transactions."""
        if not self.entries:
            return self.form()
        makers = (self.append, self.append, self.change_leader, self.take_snapshot, self.install)
        if self.random.random() < 0.2:
            return self.append(self.random.randint(2, 40))
        return self.random.choice(makers)()


def text_of(number: int) -> str:
    """The text of a row."""
    return f"{number} {'é' * (number % 40)}"


def check_rows(opened: Opened) -> None:
    """Read the rows of the state as its replica does: each is there, also by its key. Raises
    JournalError where the replica would stop."""
    snapshot = opened.durable.snapshot
    rows = Rows(opened.journal.table, lambda _, texts: texts)
    rows.resume(snapshot.rows if snapshot else 0)
    texts = [text_of(number) for number in range(1, rows.length + 1)]
    assert rows.after(0, rows.length, rows.length) == texts
    for number, text in enumerate(texts, 1):
        assert rows.find(f"key {number}") == [text]


def copy_files(source: Path, target: Path) -> Path:
    """What a crash at this moment leaves of a journal, in a folder of its own."""
    target.mkdir(parents=True)
    for name in FILES:
        if (source / name).exists():
            shutil.copyfile(source / name, target / name)
    return target


def open_folder(folder: Path) -> Opened:
    """Open a data folder and close it again; for what was found."""
    data_folder = DataFolder(folder)
    try:
        return data_folder.open()
    finally:
        data_folder.close()
