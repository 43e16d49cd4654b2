"""Every scenario by its name: passed, failed, or not run for a listed reason."""

import pytest

from emporium_e2e import checker
from emporium_e2e.rights import MATRIX, rights_of
from emporium_e2e.session import SCENARIOS, RunResult
from emporium_e2e.workload import Shop

MARKS = dict.fromkeys(("graceful-deletion", "forced-deletion"), pytest.mark.ci)


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=MARKS.get(name, ())) for name in SCENARIOS]
)
def test_scenario(found: RunResult, name: str) -> None:
    """The scenario passes: no purchase is lost, duplicated, oversold or stale, its fault is shown,
    and no gap is long."""
    verdict = found.verdicts[name]
    if verdict.word == checker.NOT_RUN:
        pytest.skip(verdict.why)
    assert verdict.word == checker.PASSED, verdict.why


@pytest.mark.ci
def test_the_exit_code_matches_the_verdicts(found: RunResult) -> None:
    """The job ended by itself, and its exit code is 0 only when no scenario failed."""
    assert found.outcome.trouble == ""
    failed = [name for name, verdict in found.verdicts.items() if verdict.word == checker.FAILED]
    assert (found.outcome.exit_code == 0) is not bool(failed)


@pytest.mark.parametrize("role", [role for role in MATRIX if role != "backup"])
@pytest.mark.ci
def test_each_account_has_only_the_needed_rights(found: RunResult, shop: Shop, role: str) -> None:
    """The scenario job's may get, list and delete pods, read their logs and scale this release; the
    others have no rights. The restore drill looks at that of the backups."""
    assert found.verdicts
    assert rights_of(shop, role) == MATRIX[role]
