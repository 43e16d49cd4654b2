"""The report writer preserves text in every format."""

import csv
import io
import json
from html import escape

import pytest

from emporium.admin.inspect.findings import Finding
from emporium.cli.shared.console import Console
from emporium.lab.report import writer
from emporium.lab.report.document import (
    Bullets,
    Checklist,
    DataTable,
    Document,
    Paragraph,
    Plot,
    Preformatted,
    Section,
    Span,
)


def markdown(*blocks):
    """The Markdown of blocks, without a title."""
    return writer.markdown(Document("", blocks)).rstrip("\n")


def everywhere(text):
    """A section with `text` in eight places."""
    blocks = [
        Paragraph(Span(text, "strong")),
        Bullets([text]),
        Checklist([Finding(text, passed=False, detail=text)]),
        DataTable([text], [[text]]),
        Preformatted(text),
    ]
    return Section(text, blocks)


@pytest.mark.parametrize(
    ("text", "escaped"),
    [
        ("<b> *a* __b__", r"\<b> \*a\* \_\_b_\_"),
        ("[a](b) &amp;", r"[a\](b) \&amp;"),
        ("# a\n  b", r"\# a b"),
        ("1. a", r"1\. a"),
        ("1.5 <= gap_s [2]", "1.5 <= gap_s [2]"),
    ],
)
def test_markdown_escapes_only_markup(text, escaped):
    """Ordinary punctuation stays readable in a log."""
    assert markdown(Paragraph(text)) == escaped


def test_a_cell_stays_in_its_column():
    """Pipes and line breaks do not end a cell, and numbers are aligned right."""
    lines = markdown(DataTable(["a", "b"], [["x|y\nz", "1.5 s"]])).splitlines()
    assert lines == ["| a | b |", "| --- | ---: |", r"| x\|y z | 1.5 s |"]


def test_code_may_contain_backticks():
    """The delimiter is longer than any run in the text."""
    assert markdown(Preformatted("```")) == "````\n```\n````"
    assert markdown(Paragraph(Span("`a", "code"))) == "`` `a ``"


def test_empty_blocks_are_omitted():
    """Reports need no conditions around optional content."""
    assert markdown(Bullets([]), DataTable(["a"], []), Preformatted(""), Paragraph("b")) == "b"


def test_html_escapes_text_and_attributes_once(tmp_path):
    """Nested elements are not escaped again."""
    text = '<i>"&'
    (tmp_path / "a.svg").write_text(text)
    page = writer.html(Document(text, [everywhere(text), Plot(text, "a.svg")]), tmp_path)
    assert "<i>" not in page
    assert page.count(escape(text)) == 11


def test_terminal_text_is_not_escaped():
    """Every block reaches the console."""
    console = Console(io.StringIO(), colour=False)
    writer.show(console, everywhere("<i>*|"))
    assert console.stream.getvalue().count("<i>*|") == 8


def test_data_files_round_trip(tmp_path):
    """Missing directories are created."""
    row = ['a,"b"\n', "µs"]
    writer.write_json(tmp_path / "a/data", row)
    writer.write_csv(tmp_path / "b/data", ["x", "y"], [row])
    assert json.loads((tmp_path / "a/data").read_bytes()) == row
    with (tmp_path / "b/data").open(encoding="utf-8", newline="") as file:
        assert list(csv.reader(file)) == [["x", "y"], row]
