"""The chart's hook, its test and the commands work in a private shop."""

import pytest

from emporium.client.addresses import direct_request
from emporium_e2e.client import ASK_S
from emporium_e2e.workload import FRONTEND_PORT, STORE


@pytest.mark.release
def test_only_token_holders_reach_a_private_shop(empty):
    """The commands find their tokens in the release."""
    empty.install(
        "--set=edition=shop,upgrade.finalize=true",
        *("--set=frontend.replicas=1,cache.mode=frontend", "--set-literal=items="),
    )
    empty.operate("add-item", "kite", "--price=25", "--stock=3")
    assert "kite" in empty.operate("items")
    assert "Succeeded" in empty.smoke()
    with empty.kubectl.forward(f"service/{STORE}-frontend", FRONTEND_PORT) as url:
        assert direct_request("GET", f"{url}/v1/items/kite", timeout=ASK_S).status_code == 401
