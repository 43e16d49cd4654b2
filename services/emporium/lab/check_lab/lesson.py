"""Copies a section of the lesson `fix-a-store.md` into a `check-lab` report, because the student
who reads the report may not have Emporium's manual."""

import re
from pathlib import Path

from emporium.lab.report.document import Block, DataTable, Paragraph, Preformatted, Section


def section(link: str) -> Section | None:
    """The lesson section that an `Advice.lesson` links to, or None if it is not in the package."""
    page, _, anchor = link.partition("#")
    path = Path(__file__).parent / Path(page).name  # in a checkout, a symbolic link to the manual
    for part in path.read_text("utf-8").split("\n## ") if path.is_file() else ():
        heading, _, text = part.partition("\n")
        if re.sub(r"\W+", "-", heading.lower()) == anchor:
            text = re.sub(r"\[([^]]+)\]\(\S+?\)|```\w*\n|`|\*\*|</details>", r"\1", text)
            question, _, answer = text.partition("<details markdown><summary>Answer</summary>")
            prose, header, diff = answer.strip().partition("\n\n--- ")
            blocks = [
                Paragraph(f"From {page} in Emporium's repository. It describes an example store."),
                *map(_block, re.split("\n\n|\n(?=- )", question.strip())),
                Preformatted(" ".join(prose.split()) + header + diff, "Answer"),
            ]
            return Section(f"Lesson: {heading}", blocks, anchor)
    return None


def _block(text: str) -> Block:
    if not text.startswith("|"):
        return Paragraph(text)
    header, _, *rows = (line.strip("|").split("|") for line in text.splitlines())
    return DataTable(header, rows)
