"""Renders a `Document` as terminal text, Markdown or HTML, and writes all report files."""

import json
import re
import textwrap
from base64 import b64encode
from collections.abc import Iterable, Sequence
from html import escape
from pathlib import Path
from typing import Any, Final, Protocol
from urllib.parse import quote

from emporium.admin.inspect.findings import Finding
from emporium.contracts.csv_table import csv_lines
from emporium.core.contracts.rules.spreadsheet import without_formulas
from emporium.lab.report.document import (
    Block,
    Bullets,
    Checklist,
    DataTable,
    Document,
    Drawing,
    Included,
    Paragraph,
    Plot,
    Preformatted,
    Section,
    Span,
    Text,
)
from emporium.lab.report.stylesheet import STYLE

_NUMERIC: Final = re.compile(r"-?|[-+]?[\d.,]+(%| m?s)?( \(.*\))?")
# The characters to escape in Markdown. Reports are also read unrendered, in pod logs, so harmless
# text such as `a_b`, `[1]` and `<= 3` is not escaped.
_INLINE_MARKUP: Final = re.compile(r"[\\*`~]|(?<![^\W_])_|<(?=[\w/!?])|\](?=[(:])|&(?=#?\w+;)")
_BLOCK_MARKUP: Final = re.compile(r"^(\d+(?=[.)] )|(?=[#>]|[-+] |---))")


def _spans(text: Text) -> list[Span]:
    parts = text if isinstance(text, tuple) else (text,)
    return [Span(part) if isinstance(part, str) else part for part in parts]


def _one_line(parts: Iterable[str]) -> str:
    return " ".join("".join(parts).split())


def _plain(text: Text) -> str:
    return _one_line(span.text for span in _spans(text))


def _visible(blocks: Iterable[Block]) -> Iterable[Block]:
    for block in blocks:
        match block:
            case Paragraph("") | Bullets([]) | Checklist([]) | DataTable(_, []) | Preformatted(""):
                continue
        yield block


def _numeric_columns(table: DataTable) -> list[bool]:
    columns = zip(*table.rows, strict=True)
    return [all(_NUMERIC.fullmatch(_plain(cell)) for cell in column) for column in columns]


def _outcome(finding: Finding) -> str:
    return f"{'ok' if finding.passed else 'FAILED'}: {finding.name}"


# --- files ---


def write_text(path: Path, text: str) -> None:
    """Write a UTF-8 file, creating its directory. Raises OSError."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, "utf-8", errors="backslashreplace", newline="")


def write_json(path: Path, content: Any, indent: int = 1) -> None:
    """Write a JSON file. Raises OSError."""
    write_text(path, json.dumps(content, indent=indent) + "\n")


def write_csv(path: Path, header: Sequence[str], rows: Iterable[Sequence[str]]) -> None:
    """Write a CSV file as in RFC 4180. Cells that a spreadsheet would evaluate as formulas are
    escaped. Raises OSError."""
    lines = (csv_lines([map(_csv_cell, row)]).removesuffix("\n") for row in (header, *rows))
    write_text(path, "".join(f"{line}\r\n" for line in lines))


def _csv_cell(cell: object) -> object:
    is_text = isinstance(cell, str) and not re.fullmatch(r"[-+]?[\d.]*%?", cell)
    return without_formulas(str(cell)) if is_text else cell


# --- terminal text ---


class TextOutput(Protocol):
    """The console of a command, which decides on colors and column widths."""

    def line(self, text: str = "") -> None:
        """Print a line."""

    def title(self, text: str) -> None:
        """Print a heading."""

    def table(self, head: Sequence[str], rows: Sequence[Sequence[str]]) -> None:
        """Print aligned columns."""


def show(output: TextOutput, *blocks: Block) -> None:
    """Print blocks as plain text, without their images."""
    for block in _visible(blocks):
        match block:
            case Section(title, content):
                output.title(_plain(title))
                show(output, *content)
            case Paragraph(text):
                output.line(_plain(text))
            case Bullets(items):
                output.line("\n".join(f"- {_plain(item)}" for item in items))
            case Checklist(findings):
                show(output, Bullets([f"{_outcome(each)} {each.detail}" for each in findings]))
            case DataTable(header, rows):
                output.table(header, [[_plain(cell) for cell in row] for row in rows])
            case Preformatted(source) | Included(source):
                output.line(source)


# --- Markdown ---


def markdown(document: Document) -> str:
    """The document as GitHub Flavored Markdown."""
    title = [f"# {_markdown_text(document.title)}"] if document.title else []
    return "\n\n".join([*title, *_markdown_blocks(document.blocks, 2)]) + "\n"


def markdown_row(cells: Iterable[str]) -> str:
    """A table row of cells that are already Markdown."""
    return "| " + " | ".join(cell.replace("|", "\\|").replace("\n", " ") for cell in cells) + " |"


def _markdown_blocks(blocks: Iterable[Block], level: int) -> Iterable[str]:
    for block in _visible(blocks):
        match block:
            case Section(title, content):
                yield f"{'#' * level} {_markdown_text(title)}"
                yield from _markdown_blocks(content, level + 1)
            case Paragraph(text):
                yield _markdown_line(text)
            case Bullets(items):
                yield "\n".join(f"- {_markdown_line(item)}" for item in items)
            case Checklist(findings):
                yield "\n".join(map(_markdown_check, findings))
            case DataTable(header, rows):
                rule = ["---:" if right else "---" for right in _numeric_columns(block)]
                lines = (header, rule, *rows)
                yield "\n".join(markdown_row(map(_markdown_text, cells)) for cells in lines)
            case Preformatted(source):
                yield _fenced(source)
            case Plot(description, path):
                yield f"![{_markdown_text(description)}]({quote(path)})"
            case Included(source):
                yield source.strip()


def _markdown_text(text: Text) -> str:
    return _one_line(map(_markdown_span, _spans(text)))


def _markdown_line(text: Text) -> str:
    return _BLOCK_MARKUP.sub(r"\1\\", _markdown_text(text))


def _markdown_span(span: Span) -> str:
    if span.style == "code":
        ticks, space = _backticks(span.text, 1), " " if "`" in span.text else ""
        return f"{ticks}{space}{span.text}{space}{ticks}"
    text = _INLINE_MARKUP.sub(r"\\\g<0>", span.text)
    return f"**{text}**" if span.style == "strong" else text


def _markdown_check(finding: Finding) -> str:
    line = f"- {_markdown_text(_outcome(finding))}"
    if "\n" in finding.detail:
        return f"{line}\n{textwrap.indent(_fenced(finding.detail), '  ')}"
    return f"{line} ({_markdown_text(finding.detail)})" if finding.detail else line


def _fenced(text: str) -> str:
    fence = _backticks(text, 3)
    return f"{fence}\n{text}\n{fence}"


def _backticks(text: str, minimum: int) -> str:
    """A delimiter that is longer than any run of backticks in `text`."""
    return "`" * max([minimum, *(len(run) + 1 for run in re.findall("`+", text))])


# --- HTML ---


class _Markup(str):
    """HTML that is already escaped."""

    __slots__ = ()


def element(tag: str, *children: str, **attributes: object) -> str:
    """An HTML or SVG element. Attributes and text children are escaped.

    `class_` and `aria_label` stand for `class` and `aria-label`. Empty attributes are omitted.
    """
    pairs = "".join(
        f' {name.rstrip("_").replace("_", "-")}="{escape(str(value))}"'
        for name, value in attributes.items()
        if value != ""
    )
    content = "".join(each if isinstance(each, _Markup) else escape(each) for each in children)
    return _Markup(f"<{tag}{pairs}>" if tag == "img" else f"<{tag}{pairs}>{content}</{tag}>")


def html(document: Document, directory: Path = Path()) -> str:
    """The document as a self-contained HTML page. It embeds the SVG file of each `Plot`, whose path
    is relative to `directory`. Raises OSError."""
    return "\n".join(
        [
            '<!doctype html><html lang="en"><head><meta charset="utf-8">',
            '<meta name="viewport" content="width=device-width">',
            f"{element('title', document.title)}<style>{STYLE}</style></head><body>",
            element("h1", document.title),
            *_html_blocks(document.blocks, 2, directory),
            "</body></html>\n",
        ]
    )


def _html_blocks(blocks: Iterable[Block], level: int, directory: Path) -> Iterable[str]:
    for block in _visible(blocks):
        match block:
            case Section(title, content, anchor):
                heading = _html_text(f"h{level}", title)
                children = _html_blocks(content, level + 1, directory)
                yield element("section", heading, *children, id=anchor)
            case Paragraph(text):
                yield _html_text("p", text)
            case Bullets(items, summary):
                shown = element("ul", *(_html_text("li", item) for item in items))
                yield element("details", element("summary", summary), shown) if summary else shown
            case Checklist(findings):
                yield element("ul", *map(_html_check, findings))
            case DataTable():
                yield element("table", *_html_rows(block))
            case Preformatted(source, summary) if summary:
                yield element("details", element("summary", summary), element("pre", source))
            case Preformatted(source) | Included(source):
                yield element("pre", source)
            case Plot(description, path):
                data = b64encode((directory / path).read_bytes()).decode()
                yield element("img", src=f"data:image/svg+xml;base64,{data}", alt=description)
            case Drawing(svg):
                yield svg


def _html_text(tag: str, text: Text, css_class: str = "") -> str:
    return element(tag, *map(_html_span, _spans(text)), class_=css_class)


def _html_span(span: Span) -> str:
    text = span.text
    if span.style or span.color:
        text = element(span.style or "span", text, class_=span.color)
    href = quote(span.path) + (span.link and f"#{span.link}")
    return element("a", text, href=href) if href else text


def _html_check(finding: Finding) -> str:
    mark = Span("✓", color="passed") if finding.passed else Span("✗", "strong", "failed")
    detail = element("pre" if "\n" in finding.detail else "span", finding.detail, class_="soft")
    return element("li", _html_span(mark), f" {finding.name} ", detail)


def _html_rows(table: DataTable) -> Iterable[str]:
    classes = ["n" if right else "" for right in _numeric_columns(table)]
    for number, row in enumerate((table.header, *table.rows)):
        cells = zip(row, classes, strict=True)
        yield element("tr", *(_html_text("td" if number else "th", *cell) for cell in cells))
