"""A first install suits a small node, a quota, OpenShift and a real sale."""

from base64 import b64decode

import pytest

from tests.support import chart
from tests.support.chart import CHART, of_kind, render

SALE = f"--values={CHART / 'values-sale.yaml'}"
ARCHIVE = "--set=archive.url=s3://tickets/sale"
EVERY_POD = f"{ARCHIVE},backup.enabled=true,upgrade.finalize=true,client.job.enabled=true"
OPENSHIFT = "--api-versions=security.openshift.io/v1"
IDS = ("runAsUser", "runAsGroup", "fsGroup")
RELEASED_MIB = {
    "frontend": 256,
    "cache": 256,
    "catalog": 384,
    "order": 384,
    "client": 384,
    "backup": 256,
    "archive": 128,
}


def resources(*options, values=None):
    """The resources of every container that the chart can create."""
    return [
        container["resources"]
        for pod in chart.pods(render(EVERY_POD, *options, values=values)).values()
        for container in (*pod.get("initContainers", ()), *pod["containers"])
    ]


def requested_mib(workload):
    """The memory that the scheduler reserves for a workload's pods."""
    (pod,) = chart.pods([workload]).values()
    sidecars = [each for each in pod.get("initContainers", ()) if "restartPolicy" in each]
    requests = [each["resources"]["requests"]["memory"] for each in (*pod["containers"], *sidecars)]
    return workload["spec"].get("replicas", 1) * sum(int(each[:-2]) for each in requests)


def test_a_local_store_fits_a_node_with_two_gib():
    """It has archivers, a backup and a smoke test, and leaves 500 MiB for the system's pods."""
    workloads = of_kind(render(EVERY_POD), "StatefulSet", "Deployment", "CronJob", "Pod")
    assert sum(map(requested_mib, workloads)) <= 2048 - 500


@pytest.mark.parametrize("registry", ["registry.example", "localhost:5000"])
def test_only_the_default_requests_of_a_local_store_are_smaller(registry):
    """An explicit request wins, even if it equals the default of other registries."""
    explicit = {
        role: {"resources": {"requests": {"memory": f"{mib}Mi"}}}
        for role, mib in RELEASED_MIB.items()
    }
    remote = resources(f"--set=image.registry={registry}")
    assert resources(values=explicit) == remote
    assert [each["limits"] for each in resources()] == [each["limits"] for each in remote]


def test_cpu_limits_reach_every_container():
    """A quota on limits.cpu rejects a pod if even an init container has none."""
    sections = {key: each for key, each in chart.values().items() if isinstance(each, dict)}
    roles = [key for key, each in sections.items() if "resources" in each]
    found = resources(*(f"--set={role}.resources.limits.cpu=1" for role in roles))
    assert {each["limits"].get("cpu") for each in found} == {1}


@pytest.mark.parametrize(
    ("options", "given", "expected"),
    [
        ((), {}, dict.fromkeys(IDS, 10001)),
        ((OPENSHIFT,), {}, {}),
        ((OPENSHIFT,), dict.fromkeys(IDS, 10001), dict.fromkeys(IDS, 10001)),
        ((OPENSHIFT,), {"runAsUser": 1000680000}, {"runAsUser": 1000680000}),
    ],
)
def test_openshift_assigns_the_ids_that_are_not_set(options, given, expected):
    """Its default policy rejects IDs outside the namespace's range."""
    documents = render(EVERY_POD, *options, values={"podSecurityContext": given})
    for pod in chart.pods(documents).values():
        context = pod["securityContext"]
        assert {key: context[key] for key in IDS if key in context} == expected
        assert context["runAsNonRoot"]


def test_the_sale_values_need_only_an_archive():
    """They give a private shop that archives its orders and restores itself."""
    with pytest.raises(ValueError, match=r"archive\.url=s3://"):
        render(SALE)
    explicit = "--set=edition=shop"
    assert render(SALE, ARCHIVE) == render(explicit, ARCHIVE)
    assert render(SALE, values={"archive": {"url": "s3://tickets/sale"}}) == render(SALE, ARCHIVE)


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ("edition=shop", "true"),
        ("edition=shop,private=false", "false"),
        ("edition=shop,faults=true", "false"),
        ("edition=bookstore", None),
    ],
)
def test_a_shop_is_private(given, expected):
    """Its pods get the setting either way."""
    found = chart.containers(render(f"--set={given}")).values()
    assert {chart.environment(each, "").get("EMPORIUM_PRIVATE") for each in found} == {expected}


@pytest.mark.parametrize("encoding", ["utf-8-sig", "cp1252", "utf-16"])
def test_an_item_file_reaches_the_catalog_unchanged(encoding, tmp_path):
    given = '\tname\tprice\r\n\t"Café"\t9,50 €\r\n'.encode(encoding)
    (path := tmp_path / "items.csv").write_bytes(given)
    (found,) = render(f"--set-file=items={path}", "--show-only=templates/catalog/items.yaml")
    binary = found.get("binaryData")
    assert given == (b64decode(binary["items"]) if binary else found["data"]["items"].encode())
