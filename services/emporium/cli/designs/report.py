"""The report of `make designs`: the verdicts first, then each design's results."""

import time
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from emporium.admin.local_store.design_layout import DesignLayout
from emporium.cli.designs.placement import Placement
from emporium.cli.designs.plan import Design
from emporium.cli.designs.sites import Site
from emporium.cli.designs.steps import Outcome, Step
from emporium.cli.designs.trade_offs import trade_offs
from emporium.core.ops.terminal import plural
from emporium.lab.report import writer
from emporium.lab.report.document import (
    Block,
    Bullets,
    Checklist,
    DataTable,
    Document,
    Paragraph,
    Section,
    Span,
    Text,
    verdict_line,
)
from emporium.lab.report.evaluation_answers import MODE_NAMES

MARKDOWN, HTML = "report.md", "report.html"
TITLE: Final = "The designs' tests and experiments"
LEGEND: Final = """In the checks, a number of items includes the items that the tests create for
    themselves. "Events" are the entries that the store's event feed gained during a test. They
    record its orders and item changes, including the price writes with which a test empties the
    cache."""


class DesignsReport:
    """The outcomes of one run. A step without an outcome has not finished, so it has not passed."""

    def __init__(self, designs: Sequence[Design], site: Site) -> None:
        self.steps = [(design, step) for design in designs for step in design.steps]
        self._designs = designs
        self._site = site
        self._outcomes: dict[tuple[str, str], Outcome] = {}
        self._started = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime())

    def add(self, design: Design, step: Step, outcome: Outcome) -> None:
        """Record the outcome of a step."""
        self._outcomes[design.name, step.title] = outcome

    @property
    def passed(self) -> bool:
        """Whether every step has finished and passed."""
        return self._passed_steps() == len(self.steps)

    def _passed_steps(self) -> int:
        return sum(outcome.passed for outcome in self._outcomes.values())

    def overview(self) -> list[Block]:
        """The verdict of each step, and of the run."""
        rows: list[list[Text]] = [
            [Span(design.name, link=design.name), step.title, self._verdict(design, step)]
            for design, step in self.steps
        ]
        return [
            DataTable(["Design", "Step", "Verdict"], rows),
            verdict_line(f"{self._passed_steps()} of {len(self.steps)} steps", passed=self.passed),
        ]

    def write(self, output: Path) -> None:
        """Write the report as Markdown and HTML. Raises OSError."""
        setup = f"""Started {self._started}. {self._site.describe()} For the measurements, each item
            has enough stock to never sell out."""
        blocks = [*self.overview(), Paragraph(setup), Paragraph(LEGEND)]
        document = Document(TITLE, [*blocks, *map(self._design_section, self._designs)])
        writer.write_text(output / MARKDOWN, writer.markdown(document))
        writer.write_text(output / HTML, writer.html(document, output))

    def _verdict(self, design: Design, step: Step) -> Span:
        outcome = self._outcomes.get((design.name, step.title))
        if outcome is None:
            return Span("not finished", color="soft")
        return Span("passed", color="passed") if outcome.passed else Span("failed", color="failed")

    def _design_section(self, design: Design) -> Section:
        blocks: list[Block] = [Paragraph(_describe(DesignLayout.of(design.name)))]
        blocks.append(trade_offs(design.name))
        for step in design.steps:
            outcome = self._outcomes.get((design.name, step.title), Outcome([]))
            title = (f"{step.title}: ", self._verdict(design, step))
            blocks.append(Section(title, [Checklist(outcome.checks), *outcome.blocks]))
        blocks += _coverage(design, self._site.placement(design.name))
        return Section(design.name, blocks, design.name)


def _coverage(design: Design, placement: Placement) -> list[Section]:
    """The nodes and what they cover, and the parts of the design's document that were not run."""
    covered, not_run = [], []
    for each in design.on_machines:
        if each.is_covered(placement):
            covered.append(f"This covers {each.part}.")
        else:
            text = f"{each.part[0].upper()}{each.part[1:]}. This needs {each.needs}."
            not_run.append(f"{text} {each.instead(placement)}" if each.instead else text)
    table = placement.table()
    return [
        *([Section("Nodes", [table, Bullets(covered)])] if table.rows else []),
        *([Section("Not run", [Bullets(not_run)])] if not_run else []),
    ]


def _describe(layout: DesignLayout) -> str:
    edition, counts = layout.edition, layout.counts
    return f"""Edition {edition.name}, dialect {edition.defaults.dialect},
        {plural(len(edition.items), "item")}, {MODE_NAMES[layout.cache_mode]},
        {plural(counts["catalog"], "catalog replica")}, and
        {plural(counts["order"], "order replica")} in mode {layout.modes["order"]}."""
