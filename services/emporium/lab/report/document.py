"""The content of a report, independent of its format. `writer.py` renders it.

Strings are plain text, which the writer escapes. Only `Drawing` and `Included` contain markup.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

from emporium.admin.inspect.findings import Finding


@dataclass(frozen=True, slots=True)
class Span:
    """Styled text. `link` is the anchor of a section to link to, and `path` a file to link to.
    Colors and links appear only in HTML."""

    text: str
    style: Literal["", "strong", "code"] = ""
    color: Literal["", "passed", "failed", "soft"] = ""
    link: str = ""
    path: str = ""  # relative to the report


Text = str | Span | tuple[str | Span, ...]
"""Inline content. Line breaks and repeated spaces collapse into one space."""


@dataclass(frozen=True, slots=True)
class Paragraph:
    """Running text."""

    text: Text


@dataclass(frozen=True, slots=True)
class Bullets:
    """A list, omitted when empty. With a `summary`, HTML shows it collapsed."""

    items: Sequence[Text]
    summary: str = ""


@dataclass(frozen=True, slots=True)
class Checklist:
    """Passed and failed checks with their details."""

    findings: Sequence[Finding]


@dataclass(frozen=True, slots=True)
class DataTable:
    """A table, omitted when it has no rows. Numeric columns are aligned right."""

    header: Sequence[str]
    rows: Sequence[Sequence[Text]]


@dataclass(frozen=True, slots=True)
class Preformatted:
    """Text that keeps its line breaks, omitted when empty. With a `summary`, HTML collapses it."""

    text: str
    summary: str = ""


@dataclass(frozen=True, slots=True)
class Plot:
    """An image file, at a path relative to the report."""

    description: str
    path: str


@dataclass(frozen=True, slots=True)
class Drawing:
    """Inline SVG built with `writer.element`. It appears only in HTML."""

    svg: str


@dataclass(frozen=True, slots=True)
class Included:
    """Markdown from another report. Other formats show its source."""

    markdown: str


@dataclass(frozen=True, slots=True)
class Section:
    """A heading and its content."""

    title: Text
    blocks: Sequence[Block]
    anchor: str = ""


Block = (
    Paragraph | Bullets | Checklist | DataTable | Preformatted | Plot | Drawing | Included | Section
)


@dataclass(frozen=True, slots=True)
class Document:
    """A report. A report without a title can be included in another."""

    title: str
    blocks: Sequence[Block]


def verdict_line(detail: str = "", *, passed: bool) -> Paragraph:
    """Build the "Verdict: passed" or "Verdict: NOT passed" line, which scripts search for."""
    text = f"Verdict: {'passed' if passed else 'NOT passed'}"
    verdict = Span(text, "strong", "passed" if passed else "failed")
    return Paragraph((verdict, f" ({detail})" if detail else ""))
