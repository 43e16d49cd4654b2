"""The manual's Application under a real Argo CD, which syncs only when it sees a difference."""

from collections.abc import Callable, Iterator

import pytest
import yaml

from emporium import Client, Refused
from emporium.core.contracts.roles import ROLES
from emporium.core.replication.feature_levels import levels
from emporium_e2e._controllers.argo import Application, argo_cd
from emporium_e2e._controllers.cert_manager import cert_manager
from emporium_e2e._controllers.process import Fabric
from emporium_e2e._manifests import RenderedShop
from emporium_e2e.cluster import NEWEST_RELEASE, build_release_images
from emporium_e2e.customers import backend
from emporium_e2e.steps import Steps
from emporium_e2e.workload import CHART, FRONTEND_PORT, STORE, Shop

pytestmark = pytest.mark.release
ITEM = "ticket"
SHOP = {"edition": "shop", "items": f"item,price,stock\n{ITEM},45,1000000\n"}


@pytest.fixture
def store(empty: Shop) -> RenderedShop:
    """The Application's destination."""
    empty.output.mkdir(parents=True, exist_ok=True)
    return RenderedShop(empty.cluster, empty.namespace, empty.output.name)


@pytest.fixture
def application(fabric: Fabric, store: RenderedShop) -> Iterator[Application]:
    """An Application without a commit."""
    with argo_cd(fabric, store) as made:
        yield made


def finalize(application: Application, store: RenderedShop) -> None:
    """The value changes only hooks. It then stays on, which later syncs must tolerate."""
    pods = store.pod_uids()
    application.deploy(upgrade={"finalize": True})
    assert set(store.group_status("feature_level")) == {levels.NEWEST}
    assert store.pod_uids() == pods


def rotate(application: Application, store: RenderedShop, give: Callable[[str], None]) -> None:
    """The steps of docs/operating/rotation.md, with an attempt to skip the second."""
    prepare, switch, end = (
        {"sellTokenGeneration": 2, "tokenRotation": step} for step in ("prepare", "switch", "none")
    )
    old = store.token("sell")
    application.deploy(secrets=prepare)
    assert store.token("sell") == old
    pods = store.pod_uids()
    application.expect_failure(secrets=end)
    assert "tokenRotation=switch" in store.sync_log("pre")
    application.deploy(secrets=switch)
    assert store.token("sell") != old
    assert store.pod_uids() == pods
    give(store.token("sell"))
    application.deploy(secrets=end)
    with (
        store.kubectl.forward(f"service/{STORE}-frontend", FRONTEND_PORT) as url,
        Client(url, token=old) as client,
    ):
        outcome = client.place_order({ITEM: 1})
    assert isinstance(outcome, Refused), outcome
    assert outcome.reason == "unauthorized"


def test_automated_syncs_fail_no_order(
    application: Application, store: RenderedShop, steps: Steps
) -> None:
    """The store starts with the previous release's images, pinned under this chart."""
    store.cluster.import_images(build_release_images(NEWEST_RELEASE))
    with store.evidence_of_failure():
        with steps.step("sync the previous release's images"):
            tags = dict.fromkeys(ROLES, NEWEST_RELEASE)
            application.deploy(**SHOP, image=store.cluster.values()["image"] | {"tags": tags})
        with steps.step("reject new images with upgrade.finalize, and sync the correction"):
            application.expect_failure(**store.cluster.values(), upgrade={"finalize": True})
            assert "upgrade.finalize" in store.sync_log("pre")
            application.deploy(upgrade={})
        with backend(store, ITEM) as give_token:
            with steps.step("finalize"):
                finalize(application, store)
            with steps.step("rotate the sell token"):
                rotate(application, store, give_token)
            for size in (5, 3):
                with steps.step(f"resize both groups to {size}"):
                    application.deploy(catalog={"replicas": size}, order={"replicas": size})
                    store.expect_voters(size)


def test_the_first_sync_succeeds_with_cert_manager(
    application: Application, store: RenderedShop, fabric: Fabric, steps: Steps
) -> None:
    """Argo CD may see a new Certificate as degraded. The post-sync Job proves that HTTPS works."""
    values = yaml.safe_load((CHART / "ci" / "minimal-values.yaml").read_text("utf-8"))
    values |= store.cluster.values() | {"tls": {"certManager": {"enabled": True}}}
    with cert_manager(fabric, store.namespace), store.evidence_of_failure():
        with steps.step("sync with cert-manager"):
            application.deploy(**values)
        assert "ca.crt" in store.kubectl.get("secret", f"{STORE}-frontend-tls")["data"]
