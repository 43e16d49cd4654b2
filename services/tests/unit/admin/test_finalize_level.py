"""The chart's finalize Job with `--level`."""

import pytest

from emporium.admin import upgrade
from emporium.client.responses import HttpAnswer
from emporium.core.replication.feature_levels.levels import NEWEST
from tests.support.in_memory.frontend import OPERATOR
from tests.support.in_memory.upgrading_frontend import upgrading_frontend


def run_job(level):
    """The exit status."""
    return upgrade.main(["--url=http://127.0.0.1:1", "--wait=5", f"--level={level}"])


@pytest.mark.parametrize("level", [NEWEST - 1, NEWEST, NEWEST + 1])
def test_only_the_requested_level_is_enabled(monkeypatch, level):
    """A frontend can only go straight to its newest level."""
    shop = upgrading_frontend()

    def attempt(_client, method, path):
        response = shop.client.open(path, method=method, headers=OPERATOR)
        return HttpAnswer(response.status_code, response.json, {}), ""

    monkeypatch.setattr(upgrade.Client, "attempt", attempt)
    status = run_job(level)
    enabled = shop.client.get("/v1/cluster/upgrade", headers=OPERATOR).json["feature_level"]
    assert (status, enabled == NEWEST) == ((0, True) if level == NEWEST else (1, False))


@pytest.mark.parametrize("supported", [NEWEST, NEWEST + 1])
@pytest.mark.parametrize("level", [NEWEST - 1, NEWEST])
def test_a_level_that_stays_set_changes_nothing(monkeypatch, level, supported):
    """The Job waits while the level is unknown, as it can be during a rollout."""
    enabled = iter([None, NEWEST])

    def attempt(_client, method, _path):
        assert method == "GET"
        body = {"feature_level": next(enabled), "supported_feature_level": supported}
        return HttpAnswer(200, body | {"outdated": [], "unreachable": []}, {}), ""

    monkeypatch.setattr(upgrade.Client, "attempt", attempt)
    monkeypatch.setattr(upgrade, "RETRY_S", 0)
    assert run_job(level) == 0
