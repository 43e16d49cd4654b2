"""`not_run.toml` lists exactly the scenarios that a kind of cluster can't run."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from emporium.lab.cluster import fault_injection
from emporium.lab.cluster.kubernetes import KubernetesCluster
from emporium_e2e import cluster, session
from emporium_e2e.cluster import CONTEXT


def faults(verbs: frozenset[str], folder: Path) -> frozenset[str]:
    """The faults that the job can inject with such a fault agent."""
    (folder / "token").write_text("t", "utf-8")
    nothing: Any = SimpleNamespace(
        operator_token_file=str(folder / "token"), https_ca_file="", https_offset=443
    )
    return KubernetesCluster(
        nothing, nothing, "shop", fault_injection.CommandQueue(folder), verbs
    ).injectable()


@pytest.mark.parametrize("kind", cluster.KINDS)
def test_the_list_of_each_kind_is_complete(kind: str, tmp_path: Path) -> None:
    """It has every scenario without its fault, and no other one."""
    can = faults(cluster.KINDS[kind].verbs, tmp_path)
    missing = {name for name, each in session.SCENARIOS.items() if not can >= {*each.needs.faults}}
    if kind == CONTEXT:
        missing.add("next-version")  # the tests can't load its images
    assert set(session.not_run().of(kind)) == missing
