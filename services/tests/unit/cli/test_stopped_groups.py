"""What `status` advises for ledgers that differ on Kubernetes."""

from dataclasses import dataclass
from unittest.mock import Mock

import pytest

from emporium.cli.status.stopped_groups import with_causes
from emporium.core.contracts.health.store_health import HealthProblem


@dataclass
class Health:
    """The part of a store's health that the advice depends on."""

    problems: tuple


@pytest.mark.parametrize(
    ("annotations", "advised"),
    [({}, "ledger_mismatch"), ({"emporium/replacing-data-since": "noon"}, "unfinished_restore")],
)
def test_a_half_restored_store_is_to_be_restored_again(annotations, advised):
    """`helm rollback` has started it. A new catalog group would keep the discarded orders."""
    statefulset = {"metadata": {"annotations": annotations}, "spec": {"replicas": 3}}
    mismatch = HealthProblem("ledger_mismatch", ("order-0",), None, "differs", remedy="force-new")
    found = with_causes(Health((mismatch,)), Mock(statefulset=lambda _: statefulset))
    assert [each.kind for each in found.problems if each.remedy] == [advised]
