"""A state machine's rows, which stay in memory until they are on disk and are read the same way
from both (PROTOCOL 1.14)."""

from collections.abc import Sequence

import pytest

from emporium.core.replication.snapshots.rows import Row, Rows


class Table:
    """A table on a disk. Its texts begin with `disk`, so that a test sees where a text is from."""

    def __init__(self, count: int = 0) -> None:
        self.rows: dict[int, Row] = {}
        self.write(row(number) for number in range(1, count + 1))

    def write(self, rows: object) -> None:
        """What a transaction brings."""
        for number, key, text in rows:  # type: ignore[attr-defined]
            self.rows[number] = Row(number, key, f"disk {text}")

    @property
    def last(self) -> int:
        """The greatest number."""
        return max(self.rows, default=0)

    def text(self, number: int) -> str | None:
        """One text."""
        return self.rows[number].text if number in self.rows else None

    def find(self, key: str) -> list[tuple[int, str]]:
        """By key."""
        return [(number, text) for number, found, text in self.rows.values() if found == key]

    def after(self, number: int, count: int, _max_characters=None) -> list[str]:
        """A page."""
        numbers = range(number + 1, number + count + 1)
        return [self.rows[each].text for each in numbers if each in self.rows]


def row(number: int) -> Row:
    """Any row with this number."""
    return Row(number, f"key {number}", f"{number}")


def keys_of(_previous: str, texts: Sequence[str]) -> list[str]:
    """The keys of such rows."""
    return [f"key {text}" for text in texts]


def filled() -> tuple[Rows, list[str]]:
    """Rows 1 and 2 are on the disk, 3 and 4 are being written, 5 and 6 wait; all texts."""
    table = Table(2)
    rows = Rows(table, keys_of)
    rows.resume(2)
    for number in range(3, 7):
        rows.append(*row(number)[1:])
        if number == 4:
            assert rows.take() == [row(3), row(4)]
    return rows, ["disk 1", "disk 2", "3", "4", "5", "6"]


def test_rows_are_read_by_number_key_or_range_whether_in_memory_or_on_disk() -> None:
    rows, texts = filled()
    assert (rows.length, rows.waiting) == (6, 2)
    for number, text in enumerate(texts, 1):
        assert rows.text(number) == rows.known_text(number) == text
        assert rows.find(f"key {number}") == [text]
    for after in range(8):
        for last in range(8):
            for count in range(8):
                page = texts[after : min(after + count, last)]
                assert rows.after(after, last, count) == page
    for number in (0, -1, 7):
        with pytest.raises(LookupError, match="isn't in 1…6"):
            rows.text(number)


def test_a_row_leaves_memory_only_when_it_is_on_disk() -> None:
    """A transaction may still be in progress, and a test may have no table."""
    rows, texts = filled()
    rows.persisted()
    assert rows.after(0, 6, 6) == texts
    rows.table.write([row(3), row(4)])  # type: ignore[attr-defined]
    rows.persisted()
    assert rows.after(0, 6, 6) == ["disk 1", "disk 2", "disk 3", "disk 4", "5", "6"]
    assert (rows.find("key 4"), rows.find("key 5")) == (["disk 4"], ["5"])
    assert rows.take() == [row(5), row(6)]
    assert not rows.waiting


def test_lookups_ignore_rows_on_disk_that_the_state_machine_has_not_reached_yet() -> None:
    """Such rows are left over from a crash. A replica that fetches the state continues after
    them."""
    rows = Rows(Table(5), keys_of)
    assert rows.find("key 1") == []
    rows.resume(3)
    assert (rows.find("key 3"), rows.find("key 4")) == (["disk 3"], [])
    assert rows.after(0, 9, 9) == ["disk 1", "disk 2", "disk 3"]
    with pytest.raises(LookupError):
        rows.text(4)
    assert (rows.fetched_up_to(), rows.known_text(5), rows.known_text(6)) == (5, "disk 5", "")
    assert rows.known_text(0) == ""
    rows.clear()
    assert (rows.length, rows.find("key 1")) == (0, [])


def test_reading_a_row_that_is_missing_from_disk_raises_an_error() -> None:
    table = Table(3)
    rows = Rows(table, keys_of)
    rows.resume(3)
    del table.rows[2]
    with pytest.raises(LookupError, match="row 2 isn't on the disk"):
        rows.text(2)
    for after, count in ((0, 3), (1, 1)):
        with pytest.raises(LookupError, match=f"rows are missing after row {after}"):
            rows.after(after, 3, count)


def test_replayed_rows_are_written_only_if_they_differ_from_the_disk() -> None:
    """After a restart the table already has these rows, but it may also have another group's
    rows."""
    rows = Rows(Table(4), keys_of)
    rows.resume(1)
    for number, text in ((2, "disk 2"), (3, "ours"), (4, "disk 4"), (5, "disk 5")):
        rows.append(f"key {number}", text)
    assert rows.take() == [Row(3, "key 3", "ours"), Row(5, "key 5", "disk 5")]
    assert rows.waiting == 0


def test_a_key_cached_as_missing_is_found_once_its_row_is_added() -> None:
    """A new key is looked up twice before its row exists, and the table is queried only once."""
    table = Table(3)  # one more than the state has, after a crash
    rows = Rows(table, keys_of)
    rows.resume(2)
    assert rows.find("key 3") == rows.find("key 4") == []
    on_disk, table.rows = table.rows, {}
    assert rows.find("key 1") == rows.find("key 4") == []
    table.rows = on_disk
    assert (rows.find("key 1"), rows.find("key 2")) == ([], ["disk 2"])
    for number in (3, 4):
        rows.append(*row(number)[1:])
        assert rows.find(f"key {number}") == [str(number)]
    table.write(rows.take())
    rows.persisted()
    assert [rows.find(f"key {number}") for number in (3, 4)] == [["disk 3"], ["disk 4"]]
    assert rows.find("key 5") == []
    table.write([row(5)])
    rows.resume(5)  # as after a fetched state
    assert rows.find("key 5") == ["disk 5"]
