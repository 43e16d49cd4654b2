"""Which series the expressions of dashboard and alerts ask for."""

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from tests.support import chart

_SELECTOR: Final = re.compile(r"(?<![:\w])((?:emporium|process)_\w+)(?:\{([^}]*)\})?")
_MATCHER: Final = re.compile(r'(\w+)(=~|!~|!=|=)"([^"]*)"')

Matcher = tuple[str, str, str]
"""The name of a label, the operator, the text."""


def dashboard() -> dict[str, Any]:
    """The chart's dashboard."""
    return dict(json.loads((chart.CHART / "dashboards" / "emporium.json").read_text("utf-8")))


def of_the_dashboard() -> Iterator[str]:
    """All expressions of the dashboard, with its variables in them."""
    shown = dashboard()
    yield from (note["expr"] for note in shown["annotations"]["list"])
    for panel in shown["panels"]:
        yield from (target["expr"] for target in panel.get("targets", ()))


def selectors(expression: str) -> list[tuple[str, list[Matcher]]]:
    """Each metric of ours in an expression, with what it asks of the labels."""
    return [
        (name, [(label, how, text) for label, how, text in _MATCHER.findall(labels or "")])
        for name, labels in _SELECTOR.findall(expression)
    ]


def matches(labels: Mapping[str, str], matcher: Matcher) -> bool:
    """Whether a series has such a label; `labels` has to name it."""
    name, how, text = matcher
    if name not in labels:
        return False
    same = re.fullmatch(text, labels[name]) is not None if "~" in how else labels[name] == text
    return same is not how.startswith("!")
