"""Each design's description for the report. The manual has the only copy of the text."""

from pathlib import Path
from typing import Final

from emporium.lab.report.document import Paragraph, Section, Span

PAGE: Final = Path(__file__).parents[4] / "docs" / "teaching" / "presets.md"


def trade_offs(design: str) -> Section:
    """The manual's section on a design, which consists of paragraphs with code spans. Raises
    OSError."""
    _, _, rest = PAGE.read_text("utf-8").partition(f"\n### {design}\n")
    paragraphs = rest.partition("\n#")[0].strip().split("\n\n")
    return Section("Design and trade-offs", [_paragraph(each) for each in paragraphs])


def _paragraph(markdown: str) -> Paragraph:
    parts = enumerate(markdown.split("`"))
    return Paragraph(tuple(Span(text, "code" if number % 2 else "") for number, text in parts))
