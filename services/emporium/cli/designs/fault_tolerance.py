"""The replicated bookstore's tests, which also answer its question about fault tolerance."""

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from emporium.admin.inspect.findings import Finding
from emporium.cli.designs import tests_step
from emporium.cli.designs.sites import Site
from emporium.cli.designs.steps import Outcome
from emporium.cli.shared.console import Console
from emporium.lab.report.comparisons import sections

QUESTION: Final = "Does fault tolerance work as expected?"
CLAIMS: Final = {
    ("5", "7"): "a crash of the primary or of a backup is detected, and hidden from the clients",
    ("6", "8"): "the crashed replica recovers and resynchronizes",
    ("48",): "purchases go on when the primaries of both services crash, as in the design's test 5",
}
"""What each group of tests shows."""


def run(design: str, output: Path, console: Console, site: Site) -> Outcome:
    """Run tests 1 to 8 and the crash of an order replica, and add the answer."""
    tests = tests_step.run(design, output, console, site, ["1-8", "order-crash"])
    return Outcome(tests.checks, [*tests.blocks, *sections({QUESTION: answer(tests.checks)})])


def answer(checks: Sequence[Finding]) -> list[str]:
    """A sentence for each claim. The name of a test's check begins with its number."""
    passed = {check.name.split()[0] for check in checks if check.passed}
    return [
        f"{'Yes:' if passed.issuperset(tests) else 'NO: it is not shown that'} {claim}"
        f" ({'tests' if len(tests) > 1 else 'test'} {' and '.join(tests)})."
        for tests, claim in CLAIMS.items()
    ]
