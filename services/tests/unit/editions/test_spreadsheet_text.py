"""Text in the files that we write stays text in a spreadsheet."""

import csv
import io
from itertools import combinations

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from emporium.contracts.activity import InitialItem
from emporium.contracts.csv_table import Table, csv_lines
from emporium.core.contracts.messages.cache_requests import SearchCache
from emporium.core.contracts.messages.catalog_requests import QueryTopic
from emporium.core.ledger.tables import for_spreadsheet, from_spreadsheet
from emporium.editions.activity import line_of
from emporium.editions.files import items_as_lines, parse_items
from emporium.lab.report.writer import write_csv
from tests.support.item_tables import item_lines

TABLE = Table("catalog.csv", ("name", "price", "stock", "title", "topic"))
TEXTS = st.text("a01 ,;|\"'=+-@.", min_size=1, max_size=8).filter(lambda t: t == t.strip())


def formulas(text):
    """The cells that start a formula under any set of separators. After a space, only `=` counts,
    because "Kite - red" must stay as it is."""
    found = []
    for separators in (each for n in range(1, 6) for each in combinations(",;\t| ", n)):
        unified = text.translate(dict.fromkeys(map(ord, separators), "\x1f"))
        cells = (
            cell.strip(" ")
            for row in csv.reader(io.StringIO(unified), delimiter="\x1f")
            for cell in row
        )
        starts = "=" if " " in separators else tuple("=+-@")
        found += [cell for cell in cells if cell.startswith(starts) and cell != "="]
    return found


def exported(item, title, topic):
    """A catalog with one item."""
    return TABLE.header + item_lines(TABLE, [InitialItem(item, 1, 100, topic, title)])


@given(TEXTS, TEXTS)
@example("=1+1", "a")
@example("a;=1+1;b", "a")
@example('a;"=1+1', "a|@b")
@example("Rome,=1+1", "a =1+1")
@example("a;b,=1", "'007")
def test_no_separator_makes_a_formula_and_the_text_reads_back(title, topic):
    """In an export and in the output of `check-items`."""
    items = (InitialItem("k", 1, 100, topic, title),)
    for text in (exported("k", title, topic), items_as_lines(items)):
        assert formulas(text) == []
        assert parse_items(text) == items
    assert from_spreadsheet(for_spreadsheet(title)) == title


@given(TEXTS)
@example("=1+1")
@example('a,"=1+1')
def test_an_activity_log_has_no_formula(text):
    """Its lines are comma-separated, and anyone can search for any topic."""
    for fact in (QueryTopic(text, "local"), SearchCache(text), InitialItem("k", 1, 1, text, text)):
        assert formulas(line_of(fact)) == []


@pytest.mark.parametrize(
    "text",
    ["Kite - red", "Toys, -20%", "E = mc2", "a=b", "C++", "1984", "'68", "2 kites", "Mars 1"],
)
def test_ordinary_text_is_written_unchanged(text):
    """Programs read these files too."""
    assert next(csv.DictReader(io.StringIO(exported("k", text, "t"))))["title"] == text


@pytest.mark.parametrize(
    "text", ["007", "1.50", "3-5", "1/2", "50%", "1E5", "MAR1", "May 1968", "true"]
)
def test_a_title_that_resembles_a_value_is_protected(text):
    """A customer id is only protected from evaluation, because it is never imported."""
    table = exported("k", text, "t")
    assert next(csv.DictReader(io.StringIO(table)))["title"] == f"'{text}"
    assert parse_items(table)[0].title == for_spreadsheet(text) == text


def test_a_cell_with_another_separator_is_quoted():
    """LibreOffice splits at commas, semicolons and tabs by default."""
    assert csv_lines([("a;b", "c\td", "e", 1), ("f;\t\r\n",)]) == '"a;b","c\td",e,1\n"f;\t\r\n"\n'


def test_a_report_keeps_its_numbers(tmp_path):
    """Its other cells can quote a store's responses."""
    write_csv(tmp_path / "report.csv", "abcd", [("-1.5", "-", "=1+1", "a;=1+1")])
    assert (tmp_path / "report.csv").read_bytes() == b"a,b,c,d\r\n-1.5,-,'=1+1,\"a;'=1+1\"\r\n"
