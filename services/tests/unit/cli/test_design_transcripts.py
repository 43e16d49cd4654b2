"""The step "Tests" and the designs' descriptions in the report of `make designs`."""

from html import escape
from pathlib import Path

import pytest

from emporium.admin.inspect.findings import Finding
from emporium.cli.designs import tests_step
from emporium.cli.designs.trade_offs import trade_offs
from emporium.editions.design_names import NUMBERS
from emporium.lab.report import writer
from emporium.lab.report.document import Document
from emporium.lab.report.results import Report, ScenarioResult
from emporium.lab.report.transcripts import Excerpt


def test_the_saved_results_alone_give_a_transcript_as_text(tmp_path: Path) -> None:
    """Markup in a response or a log line is not interpreted."""
    lines = ["→ GET /products/<script>alert(1)</script>", "```", "# heading"]
    result = ScenarioResult(51, "trade", "Trade.", [Finding("<b>sold</b>", passed=True, detail="")])
    result.transcript.append(Excerpt("Log of <i>order-0</i>:", lines))
    writer.write_json(tmp_path / "scenarios.json", Report("", [result]).to_plain())
    document = Document("", tests_step.outcome(tmp_path / "scenarios.json").blocks)
    page, text = writer.html(document), "\n".join(lines)
    assert escape(text) in page and escape("<b>sold</b>") in page
    assert not any(tag in page for tag in ("<script", "<b>", "<i>"))
    assert f"````\n{text}\n````" in writer.markdown(document)


@pytest.mark.parametrize("design", NUMBERS)
def test_the_manual_describes_each_design_in_plain_paragraphs(design: str) -> None:
    """The report would show any other markup as its source."""
    text = "".join(span.text for each in trade_offs(design).blocks for span in each.text)
    assert text and not set(text) & set("[*|#`")
