"""No upgrade or rollback deletes the Secret or revives a token, with Helm 3 and Helm 4."""

from dataclasses import replace

import pytest

from emporium.client.addresses import direct_request
from emporium.core.ops.version import VERSION
from emporium_e2e.client import ASK_S, wait_until
from emporium_e2e.cluster import pinned_helm
from emporium_e2e.workload import CHART, FRONTEND_PORT, INSTALL_S, READY_S, STORE, Shop
from emporium_tools.errors import ToolError
from emporium_tools.releases import checkout

SECRET = f"{STORE}-secrets"
SMALL = (
    f"--values={CHART / 'ci' / 'minimal-values.yaml'}",
    "--set=catalog.persistence.enabled=true,order.persistence.enabled=true,private=true",
)

pytestmark = [pytest.mark.release, pytest.mark.parametrize("major", ["3", "4"])]


def secret(shop: Shop) -> tuple[str, dict[str, str]]:
    """The UID and the data of the Secret."""
    found = shop.kubectl.get("secret", SECRET)
    return found["metadata"]["uid"], found["data"]


def status(shop: Shop, token: str) -> int:
    """The status of a read that needs a token."""
    with shop.kubectl.forward(f"service/{STORE}-frontend", FRONTEND_PORT) as url:
        headers = {"Authorization": f"Bearer {token}"}
        return direct_request("GET", f"{url}/v1/items", headers=headers, timeout=ASK_S).status_code


def test_the_upgrade_takes_the_secret_from_helm(empty: Shop, major: str) -> None:
    """The chart of 0.7.0 rendered it. That revision can be restored, and be upgraded again."""
    released = checkout("7f5e88bf") / "charts" / "emporium"
    helm = replace(empty.helm, program=pinned_helm(major))
    empty.helm = replace(helm, chart=released)
    empty.install(*SMALL, f"--set=image.tag={VERSION}")
    with empty.evidence_of_failure():
        before = secret(empty)
        helm.upgrade(wait_s=INSTALL_S)
        assert secret(empty) == before
        helm.rollback_to_rendered_secret(1, wait_s=INSTALL_S)
        assert secret(empty) == before
        helm.upgrade(f"--set=secrets.existing={SECRET}", wait_s=INSTALL_S)
        assert secret(empty) == before
        assert status(empty, empty.token("read")) == 200


def test_a_rollback_revives_no_token(empty: Shop, major: str) -> None:
    """The values of the restored revision must then catch up with the Secret."""
    helm = empty.helm = replace(empty.helm, program=pinned_helm(major))
    empty.install(*SMALL)
    with empty.evidence_of_failure():
        leaked = empty.token("read")
        helm.upgrade("--set=secrets.readTokenGeneration=2", wait_s=INSTALL_S)
        rotated = secret(empty)
        helm.rollback(wait_s=INSTALL_S)
        assert secret(empty) == rotated
        wait_until("it serves", READY_S, lambda: status(empty, empty.token("read")) == 200)
        assert status(empty, leaked) == 401
        with pytest.raises(ToolError, match="readTokenGeneration=2"):
            helm.begin_upgrade()
        helm.begin_upgrade("--set=secrets.readTokenGeneration=2")
        assert secret(empty) == rotated
