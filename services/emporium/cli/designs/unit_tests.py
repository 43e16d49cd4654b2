"""The step "Unit tests" of `make designs`: the checkout's tests of a design's components."""

import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Final
from xml.etree import ElementTree as ET

from emporium.admin.inspect.findings import Finding
from emporium.cli.designs.sites import Site
from emporium.cli.designs.steps import Outcome
from emporium.cli.shared.console import Console
from emporium.lab.report.document import Block, Bullets, Paragraph, Section

TESTS: Final = Path(__file__).parents[3] / "tests" / "unit"
COMPONENTS: Final = {
    "cache operations": ("core/leases/test_lease_holder.py",),
    "database updates": (
        "roles/catalog/test_catalog_service.py",
        "roles/order/test_order_state.py",
    ),
    "API responses": ("editions/test_market.py", "editions/test_design_003_routes.py"),
}
OTHER_DESIGNS: Final = ("stocks", "002", "004")
"""Words in the names of the test cases that do not apply to the Raft toy store."""
TIMEOUT_S: Final = 300.0


def run(_design: str, _output: Path, _console: Console, _site: Site) -> Outcome:
    """Run the tests on this machine, because they need no store. Raises OSError and
    subprocess.TimeoutExpired."""
    files = [file for each in COMPONENTS.values() for file in each]
    with tempfile.TemporaryDirectory() as scratch:
        results = Path(scratch, "results.xml")
        options = ["-q", "-p", "no:cacheprovider", f"--junitxml={results}"]
        options += ["-k", f"not ({' or '.join(OTHER_DESIGNS)})"]
        command = [sys.executable, "-m", "pytest", *options, *files]
        done = subprocess.run(
            command, cwd=TESTS, capture_output=True, text=True, timeout=TIMEOUT_S, check=False
        )
        if not results.exists():
            return Outcome([Finding("pytest ran", passed=False, detail=done.stdout + done.stderr)])
        cases = list(ET.parse(results).iter("testcase"))  # noqa: S314 (written by pytest)
    checks, blocks = [], list[Block]()
    for component, own in COMPONENTS.items():
        modules = tuple(Path(file).stem for file in own)
        chosen = [each for each in cases if each.attrib["classname"].endswith(modules)]
        checks.append(_check(component, chosen, own))
        names = dict.fromkeys(each.attrib["name"].partition("[")[0] for each in chosen)
        blocks.append(Section(f"Tests of {component}", [Bullets([*names], f"{len(names)} tests")]))
    where = "These tests call each component directly, on the machine that wrote this report."
    return Outcome(checks, [Paragraph(where), *blocks])


def _check(component: str, cases: Sequence[ET.Element], files: Sequence[str]) -> Finding:
    """A case has a child element if it has failed or was skipped."""
    wrong = [each.attrib["name"] for each in cases if len(each)]
    detail = f"{len(cases) - len(wrong)} of {len(cases)} cases passed in {' and '.join(files)}"
    return Finding(component, bool(cases) and not wrong, "\n".join([detail, *wrong]))
