"""docs/internals/testing.md lists the scenarios that the code has."""

import re
import tomllib

from emporium.lab.cluster.port import CUT, KILL, SLOW_DISK
from emporium.lab.scenarios import job, runner
from tests.support.repository import ROOT

ROW = re.compile(r"(?m)^\| `?([\w-]+)`? \|(.*)\|$")
SCENARIO = re.compile(r"(\d+) `([\w-]+)`")


def test_every_scenario_is_listed_with_where_it_runs() -> None:
    """A row has a Kubernetes target and its scenarios. Only the table of those that do not run
    locally has the column "Action"."""
    skipped = tomllib.loads((ROOT / "k8s-tests" / "not_run.toml").read_text("utf-8"))["full"]
    release_only = [name for name, why in skipped.items() if why.startswith("release only")]
    targets = {each: "test-release" if each.name in release_only else "e2e" for each in job.KNOWN}
    faults = {KILL, CUT, SLOW_DISK}  # those that need no fault agent and keep the replica counts
    for each in job.KNOWN:
        if faults.issuperset(each.needs.faults) and each.name not in release_only:
            targets[each] = "test-job"
    expected = [
        (
            str(each.number),
            each.name,
            each in runner.ONE_MACHINE,
            targets.get(each, "no"),
        )
        for each in {*runner.ONE_MACHINE, *job.KNOWN}
    ]
    listed = [
        (number, name, "| Action |" not in table, target)
        for table in (ROOT / "docs/internals/testing.md").read_text("utf-8").split("\n\n")
        for target, cells in ROW.findall(table)
        for number, name in SCENARIO.findall(cells)
    ]
    assert sorted(listed) == sorted(expected)
