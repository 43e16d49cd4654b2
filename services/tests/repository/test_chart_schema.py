"""The chart's schema is made from its values; values that say too little are refused by name."""

import importlib.util
import json
import re
import sys
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from emporium.core.replication.feature_levels.levels import NEWEST
from emporium.editions import OURS, find_edition
from tests.support.chart import CHART


def generator() -> ModuleType:
    """The module beside the chart."""
    spec = importlib.util.spec_from_file_location("chart_schema", CHART.parent / "schema.py")
    assert spec is not None
    assert spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    sys.modules[spec.name] = module
    spec.loader.exec_module(module)
    return module


SCHEMA = generator()


def made(folder: Path, values: str) -> dict[str, Any]:
    """The schema of these values."""
    path = folder / "values.yaml"
    path.write_text(values, "utf-8")
    whole = dict(json.loads(SCHEMA.generate(path, {"few": {"type": ["array", "null"]}})))
    del whole["properties"]["global"]  # Helm's own
    return whole


@pytest.mark.parametrize(
    ("values", "schema"),
    [
        ("on: false", {"type": "boolean"}),
        ("name: a", {"type": "string"}),
        ('name: ""', {"type": ["string", "null"]}),
        ("labels: {}", {"type": ["object", "null"], "additionalProperties": {"type": "string"}}),
        ("names: []", {"type": ["array", "null"], "items": {"type": "string"}}),
        (
            "# @schema {minimum: 1, maximum: 3}\n# -- How many\n# there are\nmany: 2",
            {"type": "integer", "minimum": 1, "maximum": 3, "description": "How many there are"},
        ),
        ("# @schema {enum: [a, b]}\nkind: a", {"enum": ["a", "b"]}),
        ('# @schema {$ref: "#/definitions/few"}\nmany: [1]', {"$ref": "#/definitions/few"}),
        (
            "# @schema {items: {type: object}}\nmore: [{}]",
            {"type": "array", "items": {"type": "object"}},
        ),
    ],
)
def test_a_default_and_its_comment_say_what_is_allowed(
    tmp_path: Path, values: str, schema: dict[str, Any]
) -> None:
    """A value is required unless it may be null."""
    whole = made(tmp_path, values)
    assert list(whole["properties"].values()) == [schema]
    assert whole["additionalProperties"] is False
    nullable = "null" in schema.get("type", ()) or "$ref" in schema
    assert whole.get("required", []) == ([] if nullable else list(whole["properties"]))


@pytest.mark.parametrize(
    ("values", "text"),
    [
        ("a:\n  many: 2", "a.many"),
        ("# @schema {minimum: 1}\nmany: 2", "many"),
        ("size: null", "size"),
        ("# @schema {minimum: 1\nmany: 2", "many: `{minimum: 1`"),
        ("# @schema minimum\nmany: 2", "many: `minimum`"),
    ],
)
def test_values_that_say_too_little_are_refused(tmp_path: Path, values: str, text: str) -> None:
    """The error names the value."""
    with pytest.raises(SCHEMA.ValuesError, match=f"^{re.escape(text)}"):
        made(tmp_path, values)


def test_the_chart_knows_the_dialects_of_each_edition() -> None:
    """It refuses what the processes would refuse at their start."""
    text = (CHART / "templates" / "validate.yaml").read_text("utf-8")
    for name in OURS:
        dialects = " ".join(f'"{each}"' for each in find_edition(name).dialects)
        assert f'"{name}" (list {dialects})' in text


def test_the_notes_recommend_the_newest_feature_level() -> None:
    """The finalize Job cannot enable an earlier level."""
    assert f"upgrade.finalize={NEWEST}" in (CHART / "templates" / "_notes.tpl").read_text("utf-8")
