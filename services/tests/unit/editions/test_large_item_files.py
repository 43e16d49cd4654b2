"""The work to read an item file follows its size, and a file is limited while it is read."""

import os
import sys
import tempfile
import threading
from contextlib import suppress
from itertools import chain, repeat
from pathlib import Path
from unittest import mock

import pytest
from hypothesis import given
from hypothesis import strategies as st

from emporium.core.ops import text_files
from emporium.core.ops.text_files import FileError
from emporium.editions.item_files import detection, reader
from emporium.editions.item_files.formats import sheet
from emporium.editions.item_files.options import ReadOptions

HEADER = "sku,title,price,stock"


def calls(text, **options):
    """The number of function calls that reading takes, whether or not the file is valid."""
    count, previous = 0, sys.getprofile()

    def called(_frame, event, _argument):
        nonlocal count
        count += event in {"call", "c_call"}

    sys.setprofile(called)
    try:
        with suppress(FileError):
            reader.parse(text, "f", ReadOptions(**options))
    finally:
        sys.setprofile(previous)
    return count


def is_linear(work, size):
    """Whether three times the size takes little more than three times the work."""
    work(size)  # fills the caches
    return work(3 * size) < 3.3 * work(size)


@pytest.mark.parametrize(
    "columns",
    [
        {"Attribute {}": "x"},
        {"Room": "hall"},
        {"Uses": "Cleans floors"},
        {"Registration end date": "2030-01-01"},
        {"Discount %": "2", "Discount type": "", "Discount from": ""},
    ],
    ids=lambda columns: next(iter(columns)),
)
def test_the_work_is_linear_in_the_columns(columns):
    """Also if many columns have the name of a rule."""

    def work(size):
        names = "".join(f",{name.format(n)}" for n in range(size) for name in columns)
        return calls(f"{HEADER}{names}\nk,Kite,5,4{f',{",".join(columns.values())}' * size}")

    assert is_linear(work, 12)


def test_the_work_is_linear_in_the_locations_of_a_count():
    """A location is harmless only in a table without prices."""

    def work(size):
        text = f"sku,stock{',Location' * size}\nk,4{',attic' * size}"
        return calls(text, is_import=True, stock_use="set")

    assert is_linear(work, 12)


def test_the_work_is_linear_in_the_ignored_columns():
    """The error for a wide table recommends an option for each column."""

    def work(size):
        names = tuple(f"Attribute {n}" for n in range(size))
        return calls(f"{HEADER},{','.join(names)}\nk,Kite,5,4{',x' * size}", ignored_columns=names)

    assert is_linear(work, 150)


@pytest.mark.parametrize("name", ["Place in hall", "Room", "Uses", "Registration end date"])
def test_the_work_is_linear_in_the_seats(name):
    """Each seat could be the room that another seat's cell names."""

    def work(size):
        rows = "".join(f"seat-{n},Seat {n},,1,A-{n}\n" for n in range(size))
        return calls(f"sku,title,price,capacity,{name}\n{rows}")

    assert is_linear(work, 40)


@pytest.mark.parametrize(
    ("first", "repeated", "limit"),
    [
        (f"{HEADER}\n", "k,Kite,5,4\n", "100 rows"),
        (f"{HEADER}\r", "k,Kite,5,4\r", "100 rows"),
        ("init,1,3,10,travel,Rome\n", "# a comment\n", "100 rows"),
        ("init,1,3,10,travel,Rome\n", "invalid\n", "100 rows"),
        (f"{HEADER}\n", ",,,\n", "3,000 lines"),
        ("", "\n", "3,000 lines"),
        (f'{HEADER}\nk,"', "unclosed\n", "3,000 lines"),
        (f"{HEADER}\n", f"k,Kite,5,4{',' * 30}\n", "2,000 cells"),
        (f"{HEADER}\n", f"k,Kite,5,4{',' * 50}\n", "50 columns"),
        ("", "one line", "5,000 characters"),
        (f"{HEADER}\n", f"k,{'x' * 2000},5,4\n", "larger than"),
    ],
)
def test_an_endless_file_ends_at_a_limit(first, repeated, limit, tmp_path, monkeypatch):
    """The reader closes the pipe long before its writer has finished."""
    monkeypatch.setattr(detection, "MAX_LINES", 3_000)
    for name, value in (("MAX_ROWS", 100), ("MAX_COLUMNS", 50), ("MAX_TABLE_CELLS", 2_000)):
        monkeypatch.setattr(sheet, name, value)
    for name, value in (
        ("MAX_BYTES", 10**5),
        ("MAX_LINE_CHARACTERS", 5_000),
        ("_CHUNK_BYTES", 999),
    ):
        monkeypatch.setattr(text_files, name, value)
    os.mkfifo(pipe := tmp_path / "items.csv")
    chunks = chain([first], repeat(repeated * (1 + 10_000 // len(repeated)), 300))

    def write():
        with suppress(BrokenPipeError), pipe.open("w", newline="") as file:
            file.writelines(chunks)

    (writer := threading.Thread(target=write, daemon=True)).start()
    with pytest.raises(FileError, match=f"items.csv.* {limit}"):
        reader.read(pipe, ReadOptions())
    writer.join()
    assert next(chunks, None)


@given(
    st.text("a€\r\n\ufeff\x1a"),
    st.sampled_from(["utf-8", "utf-8-sig", "utf-16"]),
    st.integers(1, 5),
)
def test_lines_do_not_depend_on_the_chunks(text, encoding, size):
    """A chunk may end inside a character or a line end."""
    with tempfile.NamedTemporaryFile() as file, mock.patch.object(text_files, "_CHUNK_BYTES", size):
        Path(file.name).write_bytes(data := text.encode(encoding))
        assert [*text_files.read_lines(file.name)] == text_files.decoded(data).split("\n")


def test_utf_16_needs_no_mark_if_it_is_named(tmp_path):
    """It is then little-endian."""
    (tmp_path / "f").write_bytes("café".encode("utf-16-le"))
    assert [*text_files.read_lines(tmp_path / "f", "utf-16")] == ["café"]


@pytest.mark.parametrize("byte", [b"\xe9", b"\0"])
def test_a_bad_byte_in_a_later_chunk_has_its_line(byte, tmp_path, monkeypatch):
    """The lines of earlier chunks count."""
    monkeypatch.setattr(text_files, "_CHUNK_BYTES", 7)
    (tmp_path / "f").write_bytes(b"one\r\n" * 9 + b"caf" + byte + b"\r\n")
    with pytest.raises(FileError, match="f:10: "):
        text_files.read_text(tmp_path / "f")
