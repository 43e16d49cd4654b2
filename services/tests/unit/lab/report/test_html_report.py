"""The report as one HTML file: it has everything, needs nothing, and texts stay texts."""

import re
from html.parser import HTMLParser
from types import SimpleNamespace
from typing import Any

import pytest

from emporium.admin.inspect.findings import Finding
from emporium.client.orders import BUY
from emporium.lab.checkers.history import OK, Operation, now_ns
from emporium.lab.report.results import Report, ScenarioResult
from emporium.lab.report.scenarios import page
from emporium.lab.scenarios.run_timeline import RunTimeline


class Elements(HTMLParser):
    """The elements of a page; each is closed where it should be."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.found: list[tuple[str, dict[str, str | None]]] = []
        self.feed(text)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        """Remember it."""
        self.found.append((tag, dict(attrs)))

    def of(self, kind: str) -> list[dict[str, str | None]]:
        """The attributes of all elements of a class."""
        return [attributes for _, attributes in self.found if attributes.get("class") == kind]


def timeline() -> dict[str, Any]:
    """Four seconds in which catalog-0 is killed, and nobody buys for 700 ms."""
    return {
        "began": 0,
        "ms": 4_000,
        "processes": ["catalog-0", "catalog-1", "frontend-0"],
        "events": [
            {"at": -5_000, "process": "catalog-0", "what": "leader", "epoch": 3},
            {"at": 1_000, "process": "catalog-0", "what": "killed", "fault": True, "detail": ""},
            {"at": 1_100, "process": "catalog-0", "what": "silent", "epoch": 0},
            {"at": 1_600, "process": "catalog-1", "what": "leader", "epoch": 4},
        ],
        "bar_ms": 1_000,
        "purchases": [40, 20, 40, 40, 0],
        "gaps": [[1_000, 1_700]],
    }


def report(*, passed: bool = True) -> Report:
    """A report of one scenario."""
    found = ScenarioResult(9, "order-primary", "Kill it & see.", seconds=4.0, timeline=timeline())
    found.checks = [Finding("nothing oversold", passed, "7 <items>\nand more")]
    found.figures = {"longest_gap_s": 0.7}
    return Report("Emporium scenarios", [found, ScenarioResult(10, "other", "")])


def test_the_page_needs_no_other_file() -> None:
    """No script, picture or style from elsewhere: it can be sent to somebody."""
    elements = Elements(page(report().to_plain()))
    assert {tag for tag, _ in elements.found} & {"script", "link", "img", "iframe"} == set()
    links = [each["href"] for _, each in elements.found if "href" in each]
    assert links == ["#s9", "#s10"]


def test_texts_are_escaped() -> None:
    """What a store answers is shown, never run."""
    text = page(report().to_plain())
    assert "7 &lt;items&gt;\nand more" in text
    assert "Kill it &amp; see." in text


def test_the_timeline_shows_gap_fault_silence_and_leaderships() -> None:
    """Each at its time: a leadership ends when the next one begins."""
    text = page(report().to_plain())
    elements = Elements(text)
    (gap,), (silence,) = elements.of("gap"), elements.of("silence")
    (old,), (new,) = elements.of("e3"), elements.of("e4")
    assert "700 ms" in text
    assert len(elements.of("mark")) == 1
    assert float(gap["x"] or 0) < float(silence["x"] or 0) < float(new["x"] or 0)
    end = float(old["x"] or 0) + float(old["width"] or 0)
    assert end == pytest.approx(float(new["x"] or 0), abs=0.2)


@pytest.mark.parametrize(("passed", "mark"), [(True, "✓"), (False, "✗")])
def test_every_check_has_its_mark(mark: str, *, passed: bool) -> None:
    """A failed one can't be overlooked."""
    text = page(report(passed=passed).to_plain())
    assert re.search(rf"{mark}</\w+> nothing oversold", text)


def test_a_timeline_has_faults_purchases_and_gaps() -> None:
    """Of the load, between its purchases: with several at once there is none."""
    killed = list[str]()
    cluster: Any = SimpleNamespace(
        frontends=list, replicas=lambda: [SimpleNamespace(name="catalog-0")], kill=killed.append
    )
    run = RunTimeline(cluster)
    run.cluster.kill("catalog-0")
    assert killed == ["catalog-0"]
    now = now_ns()
    operations = [
        Operation("buyer0", BUY, "1", now, now + ms * 1_000_000, OK) for ms in (0, 100, 450, 500)
    ]
    found = run.to_plain(operations)
    assert [(event["process"], event["what"]) for event in found["events"]] == [
        ("catalog-0", "killed")
    ]
    assert sum(found["purchases"]) == 4
    ((since, until),) = found["gaps"]
    assert until - since == pytest.approx(350, abs=1)
