"""The transcript of a scenario: the requests, responses and log lines that prove its result."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from emporium.lab.report.document import Block, Paragraph, Preformatted


@dataclass(slots=True)
class Excerpt:
    """A step of a scenario or the name of a log, and the lines that belong to it."""

    title: str
    lines: list[str] = field(default_factory=list)


def blocks(transcript: Iterable[Mapping[str, Any]]) -> list[Block]:
    """The part of a report that shows these excerpts, which are given as JSON objects."""
    found: list[Block] = []
    for excerpt in transcript:
        found += [Paragraph(excerpt["title"]), Preformatted("\n".join(excerpt["lines"]))]
    return found
