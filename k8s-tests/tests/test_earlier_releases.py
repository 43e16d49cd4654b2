"""Upgrades from the real charts and images of earlier releases, as the manual describes them."""

import json
import re
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

import pytest

from emporium.client.addresses import direct_request
from emporium.client.http_client import Order, Recorded
from emporium.core.ops.version import VERSION
from emporium.core.replication.feature_levels import levels
from emporium.lab.checkers.orders import in_full, terms
from emporium.lab.scenarios.feed_consumer import FeedConsumer
from emporium.lab.scenarios.flash_sale_checks import check_feed
from emporium.lab.scenarios.items import LOAD_ITEMS
from emporium_e2e.checked_load import HELD_ITEM
from emporium_e2e.client import ASK_S, wait_until
from emporium_e2e.cluster import CONTEXT, NEWEST_RELEASE, Cluster, build_release_images
from emporium_e2e.customers import checked_load
from emporium_e2e.fault_agent import ROLL_S
from emporium_e2e.settings import CI
from emporium_e2e.steps import Steps, report
from emporium_e2e.workload import CHART, READY_S, RELEASE, STORE, STORE_SELECTOR, Shop
from emporium_tools.errors import ToolError
from emporium_tools.releases import checkout

FULL_STOP = "583c7883"
"""0.6.0, the newest release that needs a full stop."""
LEVELS = {NEWEST_RELEASE: 8, FULL_STOP: 7}
NEW_IMAGES, FINALIZE = "--set=image.tag=", "--set=upgrade.finalize=true"
HEALTH_PORTS = {"catalog": 10001, "order": 10011}
BACKUP = "--selector=app.kubernetes.io/component=backup"
FIRST_REPLACED = f"{STORE}-catalog-2"


@pytest.fixture(autouse=True)
def _can_import_images(cluster: Cluster, releases: tuple[str, ...]) -> None:
    if cluster.kind == CONTEXT:
        pytest.skip("the tests cannot import images into an existing cluster")
    for release in releases:  # waits for the background builds, which would slow an upgrade
        build_release_images(release)


@contextmanager
def installed(release: str, cluster: Cluster, steps: Steps) -> Iterator[Shop]:
    """A store of an earlier release, whose upgrades use the current chart."""
    with steps.step(f"build and import the images of {release}"):
        cluster.import_images(build_release_images(release))
    shop = Shop(cluster, f"{cluster.settings.namespace}-{release}", release)
    with shop.temporary_namespace():
        shop.helm = replace(shop.helm, chart=checkout(release) / "charts" / "emporium")
        with steps.step(f"install {release}"):
            shop.install(f"--set=image.tag={release}")
        shop.helm = replace(shop.helm, chart=CHART)
        yield shop


def pod_tags(shop: Shop) -> dict[str, str]:
    """The image tag of each pod, by UID."""
    return {
        pod["metadata"]["uid"]: pod["spec"]["containers"][0]["image"].rpartition(":")[2]
        for pod in shop.kubectl.items("pods", f"--selector={STORE_SELECTOR}")
    }


def wait_for_tags(shop: Shop, *tags: str) -> None:
    """Wait until all pods are ready and use exactly these image tags."""
    wait_until(f"the pods run {tags}", ROLL_S, lambda: {*pod_tags(shop).values()} == {*tags})
    shop.wait_ready()


def replica_status(shop: Shop, field: str) -> list[Any]:
    """One status field of every replica. The NetworkPolicies block the API server's pod proxy."""

    def status(pod: str, port: int) -> dict[str, Any]:
        with shop.kubectl.forward(f"pod/{STORE}-{pod}", port) as url:
            try:
                return dict(direct_request("GET", f"{url}/status", timeout=ASK_S).json())
            except OSError as error:
                raise ToolError(f"cannot read the status of {pod}: {error}") from error

    ports = HEALTH_PORTS.items()
    return [status(f"{role}-{n}", port)[field] for role, port in ports for n in range(3)]


def upgrade_reusing_values(shop: Shop, *options: str, wait: bool = True) -> None:
    """Upgrade with --reuse-values, which omits the defaults of newer keys."""
    words = ("upgrade", RELEASE, str(CHART), "--reuse-values", NEW_IMAGES, *options)
    shop.helm.raw(*words, *["--wait"] * wait, deadline_s=ROLL_S)


def finalize(shop: Shop, release: str) -> None:
    """Finalize with the chart value, which replaces no pod and also works at the newest level."""
    before = pod_tags(shop)
    assert set(replica_status(shop, "feature_level")) == {LEVELS[release]}
    upgrade_reusing_values(shop, FINALIZE)
    wait_until(
        "the replicas have the newest level",
        READY_S,
        lambda: set(replica_status(shop, "feature_level")) == {levels.NEWEST},
    )
    assert pod_tags(shop) == before


def upgrade_with_backup(shop: Shop, release: str) -> None:
    """The new backup Job runs during the rollout, which leaves catalog-0 alone until then."""

    def keep_old_pods(count: int) -> None:
        patch = json.dumps({"spec": {"updateStrategy": {"rollingUpdate": {"partition": count}}}})
        shop.kubectl.text("patch", f"statefulset/{STORE}-catalog", f"--patch={patch}")

    keep_old_pods(1)
    upgrade_reusing_values(
        shop, "--set=backup.enabled=true,acknowledge.backupsInNamespace=true", wait=False
    )
    complete = ("wait", "job", BACKUP, "--for=condition=complete", f"--timeout={READY_S:g}s")
    shop.kubectl.text(*complete, deadline_s=ROLL_S)
    (container,) = shop.kubectl.get("pod", f"{STORE}-catalog-0")["spec"]["containers"]
    assert container["image"].endswith(release)
    keep_old_pods(0)
    report(shop.kubectl.text("logs", BACKUP, "--tail=-1"))
    shop.kubectl.text("delete", "job", BACKUP, "--cascade=foreground")


def upgrade_with_open_holds(release: str, store: Shop, steps: Steps, *, roll_back: bool) -> None:
    """Each release confirms a hold of the other, and a hold survives the finalization."""

    def hold(customer: str) -> Order:
        with store.open_store() as client:
            held = client.place_order({HELD_ITEM: 2}, customer, hold_seconds=3_600)
        assert isinstance(held, Order), held
        return held

    def confirm(held: Order) -> None:
        with store.open_store() as client:
            assert in_full(client.confirm(held.number)) == in_full(replace(held, state="confirmed"))

    with store.open_store() as client:
        client.create_item(HELD_ITEM, price=100, stock=6, limit_per_customer=2)
    with store.evidence_of_failure(), checked_load(store, NEW_IMAGES):
        incarnations, held = replica_status(store, "incarnation"), hold("before")
        with pytest.raises(ToolError, match=r"upgrade\.finalize=false"):
            store.helm.begin_upgrade(NEW_IMAGES, FINALIZE)
        with steps.step(f"upgrade from {release}"):
            upgrade_with_backup(store, release)
            wait_for_tags(store, VERSION)
        confirm(held)
        held = hold("after")
        if roll_back:
            with steps.step(f"roll back to {release}"):
                store.helm.raw("rollback", RELEASE, "1", "--wait", deadline_s=ROLL_S)
                wait_for_tags(store, release)
            confirm(held)
            held = hold("last")
            with steps.step(f"upgrade from {release} again"):
                store.helm.upgrade(NEW_IMAGES, wait_s=ROLL_S)
                wait_for_tags(store, VERSION)
        with steps.step(f"finalize the upgrade from {release}"):
            finalize(store, release)
        confirm(held)
        assert replica_status(store, "incarnation") == incarnations


@pytest.mark.ci
@pytest.mark.parametrize("release", [NEWEST_RELEASE])
def test_rolling_upgrade_and_rollback(release: str, cluster: Cluster, steps: Steps) -> None:
    """No purchase fails, the history is linearizable, and every replica keeps its journal."""
    with installed(release, cluster, steps) as store:
        upgrade_with_open_holds(release, store, steps, roll_back=cluster.settings.suite != CI)
        logs = (store.output / "logs").glob(f"{FIRST_REPLACED}-*.log")
        assert sum("id=2" in log.read_text("utf-8") for log in logs) > 1  # old and new pod
        with store.evidence_of_failure():
            expect_holds_and_feed(store)


def expect_holds_and_feed(shop: Shop) -> None:
    """A cart holds an old and a new item, and the feed also covers the earlier release's orders."""
    consumer = FeedConsumer()
    with shop.open_store() as client:
        client.create_item("ticket", price=100, stock=5, limit_per_customer=2)
        held = client.place_order({"ticket": 2, LOAD_ITEMS[0]: 1}, "ada", hold_seconds=600)
        assert isinstance(held, Order), held
        assert in_full(client.confirm(held.number)) == in_full(replace(held, state="confirmed"))
        first = next(each.number for each in client.orders() if each.state == "confirmed")
        assert terms(client.cancel(first)) == terms(client.order(first))
        assert client.order(first).state == "cancelled"
        for event in client.events():
            consumer.apply(event)
        findings = check_feed(consumer, client.items(), client.orders())
    assert all(finding.passed for finding in findings), findings


def buy(shop: Shop, keys: range) -> list[int]:
    """Make one purchase per idempotency key. Returns the order numbers."""
    numbers = []
    with shop.open_store() as client:
        for key in keys:
            outcome = client.buy(LOAD_ITEMS[0], request_id=f"upgrade-{key:016}")
            assert isinstance(outcome, Recorded), outcome
            numbers.append(outcome.number)
    return numbers


def stock(shop: Shop) -> dict[str, int]:
    """The stock of the load items."""
    with shop.open_store() as client:
        return {item: client.lookup(item).stock for item in LOAD_ITEMS}


def expect_rejected_sync(shop: Shop) -> None:
    """The pre-sync Job of rendered manifests fails, and its log says how to stop the store."""
    selector = "--selector=emporium/sync=pre"
    manifests = shop.helm.raw("template", RELEASE, str(CHART), *shop.chart_options())
    shop.kubectl.raw("apply", "--filename=-", selector, stdin=manifests)
    failed = ("wait", "job", selector, "--for=condition=failed", f"--timeout={READY_S:g}s")
    shop.kubectl.text(*failed, deadline_s=ROLL_S)
    assert "scale statefulset" in shop.kubectl.text("logs", selector)


def start_unchecked_rollout(shop: Shop) -> None:
    """Replace the replicas' images as a single `kubectl apply` would. The rollout stalls."""
    for role in HEALTH_PORTS:
        image = f"{role}=localhost/emporium/{role}:{VERSION}"
        shop.kubectl.text("set", "image", f"statefulset/{STORE}-{role}", image)
    replaced = [f"{STORE}-{role}-2" for role in HEALTH_PORTS]
    wait_until(
        "the replaced pods report that they cannot join",
        READY_S,
        lambda: all(
            "no common message version" in shop.kubectl.text("logs", pod) for pod in replaced
        ),
    )
    shop.wait_ready(*replaced)


@pytest.mark.release
@pytest.mark.parametrize("release", [FULL_STOP])
def test_full_stop_upgrade(release: str, cluster: Cluster, steps: Steps) -> None:
    """Orders, stock and idempotency keys survive, even after an attempted rolling upgrade."""
    with (
        installed(release, cluster, steps) as store,
        store.evidence_of_failure(),
        steps.step(f"upgrade from {release}"),
    ):
        numbers, pods = buy(store, range(50)), pod_tags(store)
        with pytest.raises(ToolError, match="scale statefulset") as rejection:
            upgrade_reusing_values(store)
        report(f"expected failure: {rejection.value}")
        expect_rejected_sync(store)
        assert pod_tags(store) == pods

        start_unchecked_rollout(store)
        numbers += buy(store, range(50, 100))
        before = store.orders(), stock(store)

        for command in re.findall(r"(?m)^ +kubectl (.*)$", str(rejection.value)):
            store.kubectl.text(*shlex.split(command), deadline_s=ROLL_S)
        upgrade_reusing_values(store)
        wait_for_tags(store, VERSION)
        store.smoke()
        assert buy(store, range(100)) == numbers
        assert (store.orders(), stock(store)) == before
        assert buy(store, range(100, 101)) == [numbers[-1] + 1]
        finalize(store, release)
        expect_holds_and_feed(store)
