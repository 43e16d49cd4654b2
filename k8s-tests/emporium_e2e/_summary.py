"""The last screen of a run."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from emporium_e2e.checker import FAILED, PASSED

IMPOSSIBLE: Final = "could not run"
UNFINISHED: Final = "without a verdict"
LARGER_SUITE: Final = "left to a larger suite"
NOT_SELECTED: Final = "not selected"
WORDS: Final = (PASSED, FAILED, IMPOSSIBLE, UNFINISHED, LARGER_SUITE, NOT_SELECTED)
WIDTH: Final = 100
MAX_ROWS: Final = 15
"""Of each list. The other lines of a passing run fill the rest of 24."""
MIN_NAMES_WIDTH: Final = 24


@dataclass(frozen=True, slots=True)
class Result:
    """What became of a scenario, or of a test, whose name is `FILE::FUNCTION`."""

    name: str
    word: str
    why: str = ""


def counts(results: Sequence[Result]) -> str:
    """How many results have each word."""
    found = Counter(each.word for each in results)
    return ", ".join(f"{found[word]} {word}" for word in WORDS if found[word]) or "none"


def lines(
    scenarios: Sequence[Result],
    tests: Sequence[Result],
    problems: Sequence[str],
    facts: Mapping[str, str],
) -> list[str]:
    """The counts, the failures, what this cluster could not run, and the `facts`."""
    results = [*scenarios, *tests]
    failed = [f"{each.name}: {each.why}" for each in results if each.word == FAILED]
    found = [
        f"Scenarios: {counts(scenarios)}",
        f"Tests: {counts(tests)}",
        *_section("Failures:", [*problems, *failed], 3 * WIDTH),
        *_section("Could not run on this cluster:", _by_reason(results), WIDTH),
    ]
    return [*found, *(f"{name}: {value}" for name, value in facts.items())]


def _section(title: str, rows: Sequence[str], width: int) -> list[str]:
    if len(rows) > MAX_ROWS:
        rows = [*rows[: MAX_ROWS - 1], f"and {len(rows) - MAX_ROWS + 1} more in the report"]
    return [title, *(f"  {_shorten(row, width - 2)}" for row in rows)] if rows else []


def _by_reason(results: Sequence[Result]) -> list[str]:
    """One row for each reason, with the scenarios and the files of the tests. The reason is the
    last to be shortened."""
    names: dict[str, Counter[str]] = {}
    for each in results:
        if each.word == IMPOSSIBLE:
            names.setdefault(each.why, Counter())[each.name.partition("::")[0]] += 1
    rows = []
    for why, counted in names.items():
        listed = ", ".join(name if n == 1 else f"{name} ({n})" for name, n in counted.items())
        rows.append(f"{_shorten(listed, max(MIN_NAMES_WIDTH, WIDTH - 4 - len(why)))}: {why}")
    return rows


def _shorten(text: str, width: int) -> str:
    line = " ".join(text.split())
    return line if len(line) <= width else f"{line[: width - 3]}..."
