"""docs/internals/testing.md lists the scenarios that the code has."""

import re
import tomllib

from emporium.lab.cluster.port import CUT, KILL, SLOW_DISK
from emporium.lab.scenarios import job, runner
from tests.support.repository import ROOT

ROW = re.compile(r"(?m)^\| (\d+) \| `([\w-]+)` \|.*\| (\w+) \| `?([\w-]+)`? \|$")


def test_every_scenario_is_listed_with_where_it_runs() -> None:
    """A row has the number, the name, whether it runs locally, and its Kubernetes target."""
    skipped = tomllib.loads((ROOT / "k8s-tests" / "not_run.toml").read_text("utf-8"))["ci"]
    full_only = [name for name, why in skipped.items() if why.startswith("e2e-full")]
    targets = {each: "e2e-full" if each.name in full_only else "e2e" for each in job.KNOWN}
    faults = {KILL, CUT, SLOW_DISK}  # those that need no fault agent and keep the replica counts
    for each in job.KNOWN:
        if faults.issuperset(each.needs.faults) and each.name not in full_only:
            targets[each] = "test-job"
    expected = [
        (
            str(each.number),
            each.name,
            "yes" if each in runner.ONE_MACHINE else "no",
            targets.get(each, "no"),
        )
        for each in {*runner.ONE_MACHINE, *job.KNOWN}
    ]
    listed = ROW.findall((ROOT / "docs/internals/testing.md").read_text("utf-8"))
    assert sorted(listed) == sorted(expected)
