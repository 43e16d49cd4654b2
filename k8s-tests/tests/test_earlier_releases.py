"""Upgrades from the real charts and images of earlier releases, as the manual describes them."""

from __future__ import annotations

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
from emporium_e2e.cluster import (
    CONTEXT,
    NEWEST_RELEASE,
    PREVIOUS_RELEASE,
    RELEASE_AT_LEVEL_6,
    RELEASE_WITHOUT_HTTPS,
    RELEASE_WITHOUT_PROOFS,
    SHOP_RELEASE,
    Cluster,
    build_release_images,
)
from emporium_e2e.customers import checked_load
from emporium_e2e.fault_agent import ROLL_S
from emporium_e2e.steps import Steps, report
from emporium_e2e.workload import CHART, READY_S, RELEASE, STORE, STORE_SELECTOR, Shop
from emporium_tools.errors import ToolError
from emporium_tools.releases import checkout

ROLLING, FULL_STOP = PREVIOUS_RELEASE, "c35b047"
NEW_IMAGES, FINALIZE = "--set=image.tag=", "--set=upgrade.finalize=true"
HEALTH_PORTS = {"catalog": 10001, "order": 10011}
FIRST_REPLACED = f"{STORE}-catalog-2"


@pytest.fixture(autouse=True)
def _can_import_images(cluster: Cluster, releases: tuple[str, ...]) -> None:
    if cluster.kind == CONTEXT:
        pytest.skip("the tests cannot import images into an existing cluster")
    for release in releases:  # waits for the background builds, which would slow an upgrade
        build_release_images(release)


def import_images(release: str, cluster: Cluster, steps: Steps) -> None:
    """Give the nodes the images of an earlier release."""
    with steps.step(f"build and import the images of {release}"):
        cluster.import_images(build_release_images(release))


@contextmanager
def installed(release: str, cluster: Cluster, steps: Steps) -> Iterator[Shop]:
    """A store of an earlier release, whose upgrades use the current chart."""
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


def upgrade_reusing_values(shop: Shop, *options: str) -> None:
    """Upgrade with --reuse-values, which omits the defaults of newer keys."""
    words = ("upgrade", RELEASE, str(CHART), "--reuse-values", "--wait", NEW_IMAGES, *options)
    shop.helm.raw(*words, deadline_s=ROLL_S)


def finalize(shop: Shop, from_level: int = 1, *, reuse_values: bool = False) -> None:
    """Finalize with the chart value, which replaces no pod and also works at the newest level."""
    before = pod_tags(shop)
    assert set(replica_status(shop, "feature_level")) == {from_level}
    if reuse_values:
        upgrade_reusing_values(shop, FINALIZE)
    else:
        shop.helm.upgrade(FINALIZE, wait_s=ROLL_S)
    wait_until(
        "the replicas have the newest level",
        READY_S,
        lambda: set(replica_status(shop, "feature_level")) == {levels.NEWEST},
    )
    assert pod_tags(shop) == before


def expect_blocked_finalize(shop: Shop) -> None:
    """An old cache fails the hook, whose log survives the rollback of --atomic."""
    shop.helm.upgrade(f"--set=image.tags.cache={ROLLING}", wait_s=ROLL_S)
    wait_for_tags(shop, ROLLING, VERSION)
    with pytest.raises(ToolError) as failure:
        shop.helm.upgrade(FINALIZE, "--set=upgrade.waitSeconds=3", "--atomic", wait_s=ROLL_S)
    report(f"expected failure: {failure.value}")
    assert "cache-0" in shop.kubectl.text("logs", f"job/{STORE}-finalize")
    shop.helm.upgrade("--set=image.tags.cache=", wait_s=ROLL_S)
    wait_for_tags(shop, VERSION)


def expect_fencing_and_recover(shop: Shop) -> None:
    """The old replica exits on its journal's format, and undoing the last revision repairs it."""

    def rejected() -> bool:
        states = shop.kubectl.get("pod", FIRST_REPLACED)["status"].get("containerStatuses") or [{}]
        exited = states[0].get("lastState", {}).get("terminated", {}).get("exitCode")
        return bool(exited and re.search(r"format\D+\d", shop.kubectl.text("logs", FIRST_REPLACED)))

    wait_until(f"{FIRST_REPLACED} rejects its journal", READY_S, rejected)
    assert FIRST_REPLACED not in shop.ready_pods()
    shop.helm.rollback(wait_s=ROLL_S)
    wait_for_tags(shop, VERSION)
    assert b"set-aside" not in shop.kubectl.execute(FIRST_REPLACED, "ls", "-R", "/data")


def upgrade_and_fence(store: Shop, steps: Steps) -> None:
    """After finalizing, the earlier release rejects the journal."""
    settings = store.cluster.settings
    with store.evidence_of_failure(), checked_load(store, NEW_IMAGES):
        incarnations = replica_status(store, "incarnation")
        with pytest.raises(ToolError, match=r"upgrade\.finalize=false"):
            store.helm.begin_upgrade(NEW_IMAGES, FINALIZE)
        with steps.step(f"upgrade from {ROLLING}"):
            upgrade_reusing_values(store)
            wait_for_tags(store, VERSION)
        with steps.step(f"roll back to {ROLLING}"):
            old_revision = store.helm.rollback(wait_s=ROLL_S)
            wait_for_tags(store, ROLLING)
        with steps.step(f"upgrade from {ROLLING} again"):
            store.helm.upgrade(NEW_IMAGES, wait_s=ROLL_S)
            wait_for_tags(store, VERSION)
        if settings.full:
            with steps.step("try to finalize with an old cache"):
                expect_blocked_finalize(store)
        with steps.step(f"finalize the upgrade from {ROLLING}"):
            finalize(store)
        with steps.step("start a replica on the old image"):
            store.helm.begin_upgrade(f"--set=upgrade.finalize=false,image.tags.catalog={ROLLING}")
            expect_fencing_and_recover(store)
        if settings.full:
            with steps.step("roll back after finalizing"):
                store.helm.raw("rollback", RELEASE, str(old_revision))
                expect_fencing_and_recover(store)
        assert replica_status(store, "incarnation") == incarnations


def upgrade_with_open_holds(
    release: str, level: int, store: Shop, steps: Steps, *, roll_back: bool = True
) -> None:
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
        with steps.step(f"upgrade from {release}"):
            upgrade_reusing_values(store)
            wait_for_tags(store, VERSION)
        confirm(held)
        with store.open_store("manage") as staff:
            staff.change(HELD_ITEM, title="Renamed with the manage token")
        held = hold("after")
        if roll_back:
            with steps.step(f"roll back to {release}"):
                store.helm.rollback(wait_s=ROLL_S)
                wait_for_tags(store, release)
            confirm(held)
            held = hold("last")
            with steps.step(f"upgrade from {release} again"):
                store.helm.upgrade(NEW_IMAGES, wait_s=ROLL_S)
                wait_for_tags(store, VERSION)
        with steps.step(f"finalize the upgrade from {release}"):
            finalize(store, from_level=level, reuse_values=not roll_back)
        confirm(held)
        assert replica_status(store, "incarnation") == incarnations


@pytest.mark.parametrize(
    "release", [ROLLING, pytest.param(NEWEST_RELEASE, marks=pytest.mark.acceptance)]
)
def test_rolling_upgrade_and_rollback(
    release: str, cluster: Cluster, steps: Steps, pytestconfig: pytest.Config
) -> None:
    """No purchase fails, the history is linearizable, and every replica keeps its journal."""
    import_images(release, cluster, steps)
    with installed(release, cluster, steps) as store:
        if release == ROLLING:
            upgrade_and_fence(store, steps)
        else:
            roll_back = not pytestconfig.getoption("--quick")
            upgrade_with_open_holds(release, 7, store, steps, roll_back=roll_back)
        logs = (store.output / "logs").glob(f"{FIRST_REPLACED}-*.log")
        assert sum("id=2" in log.read_text("utf-8") for log in logs) > 1  # old and new pod
        with store.evidence_of_failure():
            expect_holds_and_feed(store)


@pytest.mark.usefixtures("full")
@pytest.mark.parametrize(
    ("older", "level"),
    [
        (SHOP_RELEASE, 4),
        (RELEASE_WITHOUT_HTTPS, 5),
        (RELEASE_AT_LEVEL_6, 6),
        (RELEASE_WITHOUT_PROOFS, 7),
    ],
)
def test_rolling_upgrade_that_skips_a_release(
    cluster: Cluster, steps: Steps, older: str, level: int
) -> None:
    """The upgrade from 0.2.0 also adds the manage token."""
    import_images(older, cluster, steps)
    with installed(older, cluster, steps) as store:
        upgrade_with_open_holds(older, level, store, steps)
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
        assert client.order(first).state in ("cancelled", "unknown")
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


def start_unchecked_rollout(shop: Shop) -> None:
    """Replace the replicas' images as a tool based on `helm template` would. The rollout stalls."""
    for role in HEALTH_PORTS:
        image = f"{role}=localhost/emporium/{role}:{VERSION}"
        shop.kubectl.text("set", "image", f"statefulset/{STORE}-{role}", image)
    replaced = [f"{STORE}-{role}-2" for role in HEALTH_PORTS]
    wait_until(
        "the replaced pods report the migration",
        READY_S,
        lambda: all("migrat" in shop.kubectl.text("logs", pod).lower() for pod in replaced),
    )
    shop.wait_ready(*replaced)


@pytest.mark.usefixtures("full")
def test_full_stop_upgrade(cluster: Cluster, steps: Steps) -> None:
    """Orders, stock and idempotency keys survive, even after an attempted rolling upgrade."""
    import_images(FULL_STOP, cluster, steps)
    with (
        installed(FULL_STOP, cluster, steps) as store,
        store.evidence_of_failure(),
        steps.step(f"upgrade from {FULL_STOP}"),
    ):
        numbers, pods = buy(store, range(50)), pod_tags(store)
        with pytest.raises(ToolError, match="scale statefulset") as rejection:
            upgrade_reusing_values(store)
        report(f"expected failure: {rejection.value}")
        assert pod_tags(store) == pods

        start_unchecked_rollout(store)
        numbers += buy(store, range(50, 100))
        before = store.orders(), stock(store)
        report(store.kubectl.text("logs", FIRST_REPLACED, "--tail=15"))

        for command in re.findall(r"(?m)^ +kubectl (.*)$", str(rejection.value)):
            store.kubectl.text(*shlex.split(command), deadline_s=ROLL_S)
        upgrade_reusing_values(store)
        wait_for_tags(store, VERSION)
        store.smoke()
        assert buy(store, range(100)) == numbers
        assert (store.orders(), stock(store)) == before
        assert buy(store, range(100, 101)) == [numbers[-1] + 1]
        finalize(store, from_level=2, reuse_values=True)
        expect_holds_and_feed(store)
