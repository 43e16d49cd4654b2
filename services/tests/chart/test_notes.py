"""The notes after `helm install` fit on one screen."""

import json
import shutil

import pytest

from tests.support.chart import CHART, of_kind, render

FILES = [CHART / "values.yaml", *CHART.glob("values-*.yaml"), *CHART.glob("ci/*.yaml")]
ADOPTION_LINES = 3
"""What a reinstallation adds at most, which `helm template` cannot show."""


@pytest.fixture(scope="module")
def chart_with_notes(tmp_path_factory):
    """A copy of the chart that renders its notes into an object, since `helm template` omits
    them."""
    copy = shutil.copytree(CHART, tmp_path_factory.mktemp("notes") / "chart")
    (copy / "templates" / "NOTES.txt").rename(copy / "notes")
    notes = '{{ tpl (.Files.Get "notes") . | toJson }}'
    head = json.dumps({"apiVersion": "v1", "kind": "Notes", "metadata": {"name": "notes"}})
    (copy / "templates" / "notes.yaml").write_text(f'{head[:-1]}, "text": {notes} }}\n')
    return copy


@pytest.mark.parametrize("values", sorted(FILES), ids=lambda path: path.name)
def test_the_notes_fit_on_one_screen(chart_with_notes, values):
    """That is 24 lines of 100 columns."""
    archive = ["--set=archive.url=s3://books"] * (values.name == "values-sale.yaml")
    (notes,) = of_kind(render(f"--values={values}", *archive, source=chart_with_notes), "Notes")
    lines = notes["text"].strip().splitlines()
    assert "Open the store:" in lines
    assert len(lines) + ADOPTION_LINES <= 24, notes["text"]
    assert max(map(len, lines)) <= 100, notes["text"]
