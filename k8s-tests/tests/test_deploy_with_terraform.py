"""Real Terraform installs, adopts and destroys a store with terraform/modules/store.

The cluster has no cloud controller, so the tests set the load balancer's address and finalizer.
"""

import contextlib
import json
import shutil
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import yaml

from emporium.client.http_client import Recorded
from emporium.core.ops.version import VERSION
from emporium.lab.scenarios.items import LOAD_ITEMS, scenario_items
from emporium_e2e._s3 import SECRET, Bucket
from emporium_e2e.client import wait_until
from emporium_e2e.cluster import CONTEXT, NEWEST_RELEASE, Cluster, build_release_images
from emporium_e2e.settings import Settings
from emporium_e2e.steps import Steps, report
from emporium_e2e.terraform import Terraform
from emporium_e2e.workload import CHART, GONE_S, INSTALL_S, RELEASE, RESTRICTED, STORE, Shop
from emporium_tools.errors import ProgramError, ToolError
from emporium_tools.releases import checkout

PROVISIONER = "rancher.io/local-path"
FRONTEND = f"service/{STORE}-frontend"
ADDRESS = "shop.invalid"
KEEP, DELETE = "-var=keep_data=true", "-var=keep_data=false"
CONFIGURATION = """
variable "store" {}
variable "values" { default = "{}" }
variable "keep_data" { default = null }
variable "install_store" { default = true }
variable "timeout_seconds" { default = 300 }

# Like a new cluster's endpoint, the output is unknown during the first plan.
resource "terraform_data" "cluster" { input = "kubeconfig" }
provider "helm" { kubernetes = { config_path = terraform_data.cluster.output } }

module "store" {
  source          = "./modules/store"
  count           = var.install_store ? 1 : 0
  kubeconfig      = file(terraform_data.cluster.output)
  chart           = "./chart"
  namespace       = var.store.namespace
  release         = var.store.release
  storage_class   = var.store.storage_class
  default_values  = [yamlencode(var.store.default_values)]
  values          = [yamlencode({ image = { tag = "" } }), var.values]
  keep_data       = var.keep_data
  timeout_seconds = var.timeout_seconds
}
output "url" { value = one(module.store[*].url) }
"""
DEFAULT_VALUES = {
    "acknowledge": {"fewerThanThreeReplicas": True, "backupsInNamespace": True},
    "frontend": {"replicas": 1, "service": {"type": "LoadBalancer", "port": 8000}},
    "cache": {"mode": "off"},
    "order": {"replicas": 1},
    "backup": {"enabled": True},
    "items": scenario_items(),
}


@pytest.fixture
def store(cluster: Cluster, settings: Settings) -> Iterator[Shop]:
    """A store without a namespace yet. Its StorageClass has the namespace's name."""
    if cluster.kind == CONTEXT:
        pytest.skip("an existing cluster would create a real load balancer")
    shop = Shop(cluster, f"{settings.namespace}-terraform", "terraform")

    def remove() -> None:
        shop.remove_namespace()
        wait_until("the volumes are gone", GONE_S, lambda: not volumes(shop))
        shop.kubectl.text("delete", "storageclass", shop.namespace, "--ignore-not-found")

    remove()
    yield shop
    if not settings.keep:
        remove()


@pytest.fixture
def terraform(store: Shop, tmp_path: Path) -> Terraform:
    """A root module for the store, with its own copy of the chart."""
    shutil.copytree(CHART, tmp_path / "chart")
    kubeconfig = store.kubectl.raw("config", "view", "--minify", "--flatten")
    (tmp_path / "kubeconfig").write_bytes(kubeconfig)
    root = Terraform(tmp_path, CONFIGURATION, store.kubectl.program)
    inputs = {
        "namespace": store.namespace,
        "release": RELEASE,
        "storage_class": {"name": store.namespace, "provisioner": PROVISIONER, "parameters": {}},
        "default_values": DEFAULT_VALUES,
    }
    root.set_variables({"store": inputs})
    return root


def volumes(shop: Shop) -> set[str]:
    """The PersistentVolumes of the store's StorageClass."""
    return {
        f"persistentvolume/{volume['metadata']['name']}"
        for volume in shop.kubectl.items("persistentvolumes")
        if volume["spec"].get("storageClassName") == shop.namespace
    }


def buy(shop: Shop, keys: range) -> list[int]:
    """Make one purchase per idempotency key. Returns the order numbers."""
    with shop.open_store() as client:
        outcomes = [client.buy(LOAD_ITEMS[0], request_id=f"terraform-{key:016}") for key in keys]
    assert all(isinstance(outcome, Recorded) for outcome in outcomes), outcomes
    return [outcome.number for outcome in outcomes]


@contextlib.contextmanager
def running(terraform: Terraform, *words: str) -> Iterator[Callable[..., None]]:
    """Run a command during the block. Yields a function that waits for a condition, and fails if
    the command has finished by then."""
    with ThreadPoolExecutor() as pool:
        command = pool.submit(terraform.run, *words)

        def still_running_when(what: str, condition: Callable[[], object]) -> None:
            wait_until(what, INSTALL_S, lambda: command.done() or condition())
            assert not command.done(), command.result()

        yield still_running_when
        command.result()


def apply(terraform: Terraform, shop: Shop, *options: str) -> None:
    """Apply, and give the load balancer its address."""
    status = {"status": {"loadBalancer": {"ingress": [{"hostname": ADDRESS}]}}}
    with running(terraform, "apply", *options) as still_running_when:
        still_running_when("the Service exists", lambda: shop.kubectl.find(FRONTEND))
        shop.kubectl.text("patch", FRONTEND, "--subresource=status", "-p", json.dumps(status))


@contextlib.contextmanager
def finalizer(shop: Shop, name: str) -> Iterator[None]:
    """Delay an object's deletion until after the block, as a cloud controller does."""

    def patch(key: str) -> None:
        shop.kubectl.text("patch", name, "-p", json.dumps({"metadata": {key: ["e2e.test/hold"]}}))

    patch("finalizers")
    try:
        yield
    finally:
        patch("$deleteFromPrimitiveList/finalizers")


def destroy_with_slow_controllers(terraform: Terraform, shop: Shop) -> None:
    """Destroy, which must wait first for the load balancer and then for the last volume."""
    before = volumes(shop)
    with contextlib.ExitStack() as load_balancer, contextlib.ExitStack() as volume:
        load_balancer.enter_context(finalizer(shop, FRONTEND))
        volume.enter_context(finalizer(shop, min(before)))
        with running(terraform, "destroy", DELETE) as still_running_when, volume:
            with load_balancer:
                still_running_when("the pods have stopped", lambda: not shop.ready_pods())
                assert volumes(shop) == before
            still_running_when("one volume is left", lambda: len(volumes(shop)) == 1)
            assert shop.kubectl.get("namespace", shop.namespace)["status"]["phase"] == "Active"


def assert_nothing_left(terraform: Terraform, shop: Shop) -> None:
    """The volumes, the namespace, the StorageClass and the state's resources are gone."""
    assert not volumes(shop)
    assert not shop.kubectl.find("namespace", shop.namespace)
    assert not shop.kubectl.find("storageclass", shop.namespace)
    assert not terraform.state()["resources"]


def test_apply_sell_and_destroy(
    store: Shop, terraform: Terraform, settings: Settings, steps: Steps
) -> None:
    """The store survives a pod deletion, and only keep_data=false at destroy deletes its data."""
    with store.evidence_of_failure():
        with steps.step("terraform apply"):
            apply(terraform, store, DELETE)
        assert terraform.state()["outputs"]["url"]["value"] == f"http://{ADDRESS}:8000"
        namespace = store.kubectl.get("namespace", store.namespace)
        assert namespace["metadata"]["labels"][RESTRICTED] == "restricted"
        # The cluster already has a default class.
        assert "annotations" not in store.kubectl.get("storageclass", store.namespace)["metadata"]
        created = volumes(store)
        assert len(created) == 5  # three catalog replicas, one order replica, backups

        terraform.run("plan", "-detailed-exitcode", DELETE)
        (terraform.directory / "chart" / "templates" / "_new.tpl").touch()
        assert terraform.planned() == {"helm_release.this": "update"}

        with steps.step("sell through a pod deletion"):
            numbers = buy(store, range(5))
            store.kubectl.text("delete", "pod", f"{STORE}-catalog-0")
            numbers += buy(store, range(5, 10))
            orders = store.orders()
            assert len(set(numbers)) == len(orders) == 10

        if settings.suite == "release":
            with steps.step("terraform destroy with keep_data=true, and apply again"):
                terraform.run("destroy", KEEP)
                assert not store.kubectl.items("services,pods")
                apply(terraform, store)
            assert (volumes(store), store.orders()) == (created, orders)

        with steps.step("terraform destroy with keep_data=false"):
            destroy_with_slow_controllers(terraform, store)
        assert_nothing_left(terraform, store)


def install_as_released(shop: Shop) -> None:
    """Install the previous release with Helm alone, with values of the user's."""
    tree = checkout(NEWEST_RELEASE)
    shop.cluster.import_images(build_release_images(NEWEST_RELEASE))
    manifest = yaml.safe_load((tree / "terraform/kubernetes/storageclass.yaml").read_text("utf-8"))
    shop.kubectl.apply(
        manifest | {"metadata": {"name": shop.namespace}, "provisioner": PROVISIONER}
    )
    shop.make_namespace()
    shop.helm = replace(shop.helm, chart=tree / "charts" / "emporium")
    shop.install(
        f"--values={tree / 'terraform/eks-values.yaml'}",
        f"--set=image.tag={NEWEST_RELEASE},image.tags.order={NEWEST_RELEASE}",
        f"--set=image.digests.client=sha256:{'0' * 64},tls.certManager.enabled=false",
        "--set=edition=toys,frontend.replicas=1,acknowledge.fewerThanThreeReplicas=true",
        "--set=catalog.replicas=1,order.replicas=1,catalog.persistence.size=2Gi",
        "--set=requests.maxBodyBytes=1048576",
        *(
            f"--set={role}.persistence.storageClass={shop.namespace}"
            for role in ("catalog", "order")
        ),
    )


def identities(shop: Shop) -> list[Any]:
    """The UIDs of the objects that adoption must not replace, and the secrets."""
    objects = shop.kubectl.items("statefulsets,services,persistentvolumeclaims")
    objects += shop.kubectl.items("namespace,storageclass", shop.namespace)
    secrets = shop.kubectl.get("secret", f"{STORE}-secrets")["data"]
    uids = [each["metadata"]["uid"] for each in objects]
    return [*uids, secrets["internal"], secrets["operator-token"]]


def user_values(shop: Shop) -> dict[str, Any]:
    """The release's values, except those that the module resets."""
    return shop.helm.values(shop.helm.revision()) | {"image": None, "upgrade": None}


@pytest.mark.release
def test_adoption(store: Shop, terraform: Terraform, steps: Steps) -> None:
    """A released installation keeps its objects, values and data, and no apply deletes data."""
    with store.evidence_of_failure():
        with steps.step(f"install {NEWEST_RELEASE}"):
            install_as_released(store)
        buy(store, range(5))
        before, data = identities(store), (user_values(store), store.orders(), volumes(store))

        with steps.step("adopt the release"):
            with pytest.raises(ToolError, match="logLevel"):
                terraform.run("apply", DELETE, "-var=values=logLevel: loud")
            terraform.run("apply", DELETE)
        terraform.run("plan", "-detailed-exitcode")
        terraform.run("apply", DELETE, "-replace=module.store[0].terraform_data.cleanup")
        terraform.run("apply", DELETE, "-replace=module.store[0].terraform_data.preparation")
        added = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "added"}}
        (terraform.directory / "chart/templates/added.yaml").write_text(json.dumps(added), "utf-8")
        terraform.run("apply", DELETE)
        assert store.kubectl.find("configmap/added")
        invalid = {"extraObjects": [added | {"metadata": {"name": "NOT_A_NAME"}}]}
        with pytest.raises(ToolError, match="NOT_A_NAME"):
            terraform.run("apply", f"-var=values={json.dumps(invalid)}")
        terraform.run("apply")  # repairs the failed upgrade
        terraform.run("plan", "-detailed-exitcode")
        assert identities(store) == before
        assert (user_values(store), store.orders(), volumes(store)) == data
        for pod in store.kubectl.items("pods"):
            assert pod["spec"]["containers"][0]["image"].endswith(f":{VERSION}")
        store.smoke()  # needs the client image, which a digest had pinned

        with steps.step("taint the release, then remove and reinstall the store"):
            terraform.run("taint", "module.store[0].helm_release.this")
            terraform.run("apply", DELETE, "-replace=module.store[0].terraform_data.cleanup")
            terraform.run("apply", DELETE, "-var=install_store=false")
            assert not store.kubectl.items("pods")
            terraform.run("apply")
        assert (user_values(store), store.orders(), volumes(store)) == data

        store.kubectl.text("create", "service", "clusterip", "unrelated", "--tcp=80")
        terraform.run("destroy", DELETE)
        assert not volumes(store)
        assert store.kubectl.find("service/unrelated")
        assert store.kubectl.find("storageclass", store.namespace)


@pytest.mark.release
def test_destroy_after_a_failed_installation(store: Shop, terraform: Terraform) -> None:
    """A release that never reached the state is removed too, and a stuck load balancer stops the
    destroy before any data is deleted."""
    with pytest.raises(ToolError):  # the load balancer gets no address
        terraform.run("apply", "-var=timeout_seconds=45")
    with finalizer(store, FRONTEND), pytest.raises(ToolError, match="services"):
        terraform.run("destroy", DELETE)
    assert len(store.kubectl.items("persistentvolumeclaims")) == 5
    terraform.run("destroy", DELETE)
    assert_nothing_left(terraform, store)


@pytest.mark.parametrize("bucket", ["minio"], indirect=True)
def test_a_wrong_bucket_fails_the_apply(store: Shop, terraform: Terraform, bucket: Bucket) -> None:
    """The store keeps selling, the next apply repeats only the check, and later upgrades do not
    need the bucket. An empty store would wait for the bucket instead."""

    def values(name: str, deadline_s: int) -> str:
        access = {"endpoint": bucket.server.endpoint, "existingSecret": SECRET}
        document = {
            "archive": {"url": f"s3://{name}", "replicas": 1, **access} if name else {},
            "backup": {"enabled": False},
            "catalog": {"replicas": 1},
            "client": {"smoke": {"deadlineSeconds": deadline_s}},
        }
        return f"-var=values={json.dumps(document)}"

    store.make_namespace()
    bucket.grant(store.kubectl)
    with store.evidence_of_failure():
        apply(terraform, store, values("", 10))
        with pytest.raises(ProgramError) as failure:
            terraform.run("apply", values("absent", 10))
        report(failure.value.output.partition("Error:")[2])
        assert "NoSuchBucket" in failure.value.output
        assert terraform.planned(values("absent", 10)) == {
            "terraform_data.archive_check": "replace"
        }
        buy(store, range(5))
        orders = store.orders()
        assert "verified at" in terraform.run("apply", values(bucket.server.bucket, 120))
        assert store.orders() == orders
        assert terraform.planned(values(bucket.server.bucket, 90)) == {
            "helm_release.this": "update"
        }
