"""The shops' data, and the readers of their files."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from emporium.core.ops.text_files import FileError
from emporium.editions import OURS, EditionError, find_edition
from emporium.editions.files import (
    items_as_lines,
    items_as_table,
    parse_config,
    parse_items,
    read_config,
    read_items,
)
from emporium.editions.money import cents_as_text, text_as_cents
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.state_machine import CatalogState

LINE = "init,1,3,10,distributed systems,A title, with a comma"


def test_the_first_designs_books_are_seven_in_three_topics() -> None:
    """As its file has them."""
    seed = find_edition("bookstore", "000")
    items = seed.items
    assert [item.item for item in items] == [str(number) for number in range(1, 8)]
    assert [item.stock for item in items] == [3, 3, 3, 6, 3, 3, 3]
    assert len({item.topic for item in items}) == 3
    assert [process.role for process in seed.processes] == [
        *("frontend", "catalog", "catalog", "order", "order", "cache"),
    ]


def test_the_second_designs_books_are_four_with_a_thousand_copies() -> None:
    """As its lookup log shows them."""
    seed = find_edition("bookstore", "001")
    items = seed.items
    assert [(item.item, item.stock, item.price) for item in items] == [
        *(("1", 1000, 1000), ("2", 1000, 2000), ("3", 1000, 500), ("4", 1000, 1500)),
    ]
    assert len(seed.processes) == 3
    with pytest.raises(EditionError, match=r"'002'.*000, 001"):
        find_edition("bookstore", "002")


@pytest.mark.parametrize(
    ("edition", "design", "known", "count"),
    [
        ("stocks", "", ("GameStart", 1599), 12),
        ("stocks", "002", ("Stock10", 9999), 10),
        ("toys", "", ("Tux", 2599), 12),
        ("toys", "003", ("Dolphin", 4299), 10),
        ("toys", "004", ("Bird", 3099), 10),
    ],
)
def test_stocks_and_toys_have_a_hundred_of_each(
    edition: str, design: str, known: tuple[str, int], count: int
) -> None:
    """An item's id, title and name are one; its topic is the edition."""
    items = find_edition(edition, design).items
    assert known in [(item.item, item.price) for item in items]
    assert len(items) == count
    assert {item.stock for item in items} == {100}
    assert {(item.topic, item.title == item.item) for item in items} == {(edition, True)}


def test_a_dialect_of_another_edition_is_refused() -> None:
    """With those that there are."""
    with pytest.raises(EditionError, match=r"'002'.*course, 003, 004"):
        find_edition("toys", dialect="002")


@pytest.mark.parametrize(
    "head", ["name,price,stock", "name,price,quantity", '"name", "price" ,stock']
)
def test_a_table_of_items_is_read(head: str) -> None:
    """Its items get the topic that is asked for."""
    [item] = parse_items(f"\n{head}\r\nTux,25.99,100\r\n", "toys.csv", "toys")
    assert (item.item, item.price, item.stock, item.topic) == ("Tux", 2599, 100, "toys")
    assert parse_items(items_as_table([item]), topic="toys") == (item,)


@pytest.mark.parametrize(
    ("row", "said"),
    [
        ("Tux,1.99", "t.csv:2: quantity"),
        ("Tux,cheap,1", "t.csv:2: price: 'cheap'"),
        ("Tux,1.99,-1", "t.csv:2: quantity: '-1'"),
        ("Tux,1,1\nTux,1,1", "t.csv:3: name"),
        ("", "t.csv: "),
    ],
)
def test_a_bad_row_is_named_with_its_line_and_field(row: str, said: str) -> None:
    """File, line and field."""
    with pytest.raises(FileError, match=re.escape(said)):
        parse_items(f"name,price,quantity\n{row}\n", "t.csv")


def test_the_scenarios_items_are_printed_as_a_file_that_a_store_takes() -> None:
    """`python3 -m emporium.lab.scenarios.items`: the seeds' books, and what the load buys."""
    command = [sys.executable, "-m", "emporium.lab.scenarios.items"]
    printed = subprocess.run(command, check=True, capture_output=True, text=True, timeout=60)
    found = {item.item: item.stock for item in parse_items(printed.stdout)}
    assert list(found) == [str(number) for number in (*range(1, 8), *range(101, 110))]
    assert found["101"] == 1_000_000


def test_an_edition_is_found_by_its_name() -> None:
    """In the form that no design has, it has no processes of its own."""
    assert find_edition("bookstore").name == "bookstore" in OURS
    assert find_edition("bookstore").items == find_edition("bookstore", "000").items
    assert find_edition("bookstore").processes == ()


@pytest.mark.parametrize("name", ["market", "shoes", "json", "os.path", "", "../bookstore"])
def test_what_is_no_edition_is_refused_by_name(name: str) -> None:
    """Editions that aren't built, and other modules."""
    with pytest.raises(EditionError, match=f"'{name}'.*bookstore, shop, stocks, toys"):
        find_edition(name)


def test_a_data_set_can_be_loaded_by_the_catalog() -> None:
    """What the bootstrap entry carries is what the state machine takes."""
    data = data_set(find_edition("bookstore").items)
    state = CatalogState()
    state.start(data)
    assert len(state.inventory) == 7
    assert [book.stock for book in state.inventory.all()] == [3, 3, 3, 6, 3, 3, 3]
    assert json.loads(data)["items"][0]["price"] == 1000


def test_lines_and_items_say_the_same() -> None:
    """Writing and reading again changes nothing."""
    items = find_edition("bookstore").items
    assert parse_items(items_as_lines(items)) == items


def test_blank_lines_spaces_and_carriage_returns_are_allowed() -> None:
    """The designs' files have them."""
    text = "\ufeff\r\n init , 1 , 3 , 10.50 , a topic , a title \r\n\r\n"
    [item] = parse_items(text.lstrip("\ufeff"))
    assert (item.item, item.stock, item.price, item.topic) == ("1", 3, 1050, "a topic")


def test_a_title_may_have_commas() -> None:
    """It is the last field."""
    assert parse_items(LINE)[0].title == "A title, with a comma"


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("", "^some/file: "),
        ("sell,1,3,10,t,x", ":1: expected"),
        ("sell,1,3,10,t,x\ninit,1,3,10,t,x", ":1: operation"),
        ("init,1,3,10,t", ":1: expected init,number"),
        ("\n\ninit,,3,10,t,x", ":3: number"),
        ("init,1 2,3,10,t,x", ":1: number"),
        ("init,1,-3,10,t,x", ":1: stock"),
        ("init,1,3.5,10,t,x", ":1: stock"),
        ("init,1,9999999999,10,t,x", ":1: stock"),
        ("init,1,3,ten,t,x", ":1: cost"),
        ("init,1,3,1.234,t,x", ":1: cost"),
        ("init,1,3,-1,t,x", ":1: cost"),
        ("init,1,3,10,,x", ":1: topic"),
        ("init,1,3,10,t,", ":1: title"),
        ("init,1,3,10,t,\x07", ":1: title"),
        (f"init,1,3,10,{'t' * 201},x", ":1: topic"),
        ("init,1,3,10,t,x\ninit,1,3,10,t,x", ":2: number"),
    ],
)
def test_a_bad_line_is_named_with_its_number(text: str, said: str) -> None:
    """File, line and field."""
    with pytest.raises(FileError, match=said):
        parse_items(text, "some/file")


def test_too_many_items_are_refused(monkeypatch) -> None:
    """The data set has to fit into one entry."""
    monkeypatch.setattr("emporium.editions.item_files.reader.MAX_ITEMS", 3)
    lines = [f"init,{number},1,1,t,x\n" for number in range(4)]
    assert len(parse_items("".join(lines[:3]))) == 3
    with pytest.raises(FileError, match=":4: "):
        parse_items("".join(lines))


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("", "type,ip:port"),
        ("shop,127.0.0.1:8000", ":1: type"),
        ("catalog", ":1: address"),
        ("catalog,127.0.0.1", ":1: address"),
        ("catalog,127.0.0.300:1", ":1: address"),
        ("catalog,[::g]:1", ":1: address"),
        ("catalog,:8000", ":1: address"),
        ("catalog,127.0.0.1:0", ":1: port"),
        ("catalog,127.0.0.1:65536", ":1: port"),
        ("catalog,127.0.0.1:x", ":1: port"),
        ("catalog,127.0.0.1:1\n\norder,127.0.0.1:1", ":3: address: 127.0.0.1:1"),
    ],
)
def test_a_bad_config_line_is_named_with_its_number(text: str, said: str) -> None:
    """File, line and field."""
    with pytest.raises(FileError, match=said):
        parse_config(text, "config")


def test_a_config_may_have_comments() -> None:
    """They count in line numbers."""
    (process,) = parse_config("# the lab\n  #order,localhost:1\ncatalog,localhost:2 # primary")
    assert (process.port, process.where) == (2, "config:3")


def test_a_config_may_name_hosts_and_ipv6() -> None:
    """Besides plain addresses."""
    processes = parse_config("catalog, [::1]:8001\norder,localhost:8011")
    assert [(each.host, each.port) for each in processes] == [("::1", 8001), ("localhost", 8011)]
    assert processes[1].where == "config:2"


def test_files_are_read_from_disk(tmp_path: Path) -> None:
    """A missing or unreadable file is named."""
    path = tmp_path / "items"
    path.write_text(LINE, encoding="utf-8")
    assert read_items(path) == parse_items(LINE)
    path.write_bytes(b"\xff\xfe\xff")
    with pytest.raises(FileError, match=r"items:1: .*UTF-8"):
        read_items(path)
    with pytest.raises(FileError, match="missing: "):
        read_config(tmp_path / "missing")


@pytest.mark.parametrize(
    ("cents", "text"), [(0, "0"), (1000, "10"), (1050, "10.50"), (1, "0.01"), (99, "0.99")]
)
def test_money_is_printed_and_read_without_loss(cents: int, text: str) -> None:
    """Whole amounts without cents, as the designs print them."""
    assert cents_as_text(cents) == text
    assert text_as_cents(text) == cents


@pytest.mark.parametrize("text", ["", "x", "1.234", "-1", "1e3", ".5", "1.", "٣", "1000000.01"])
def test_what_is_no_amount_is_refused(text: str) -> None:
    """Nothing is guessed."""
    with pytest.raises(ValueError, match=re.escape(text) or "''"):
        text_as_cents(text)
