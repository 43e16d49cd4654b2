"""The chart accepts the values and the installed objects of earlier releases."""

import re
import shutil
import subprocess
import sys

import pytest

from emporium.core.replication.feature_levels.levels import NEWEST
from emporium_tools.releases import checkout
from tests.support import chart
from tests.support.chart import CHART, COMPONENT, NAMESPACE, Network, Place, of_kind, render

MUTABLE = {
    *("replicas", "ordinals", "template", "updateStrategy"),
    *("persistentVolumeClaimRetentionPolicy", "minReadySeconds"),
}
ROLES = ("frontend", "cache", "catalog", "order", "client", "backup")


def immutable_fields(documents):
    """The StatefulSet fields that Kubernetes cannot update. It ignores the type of a claim."""
    for each in of_kind(documents, "StatefulSet"):
        for claim in each["spec"].get("volumeClaimTemplates", ()):
            claim.update(apiVersion="v1", kind="PersistentVolumeClaim")
    return {
        (each["metadata"]["name"], field): each["spec"][field]
        for each in of_kind(documents, "StatefulSet")
        for field in each["spec"].keys() - MUTABLE
    }


@pytest.fixture(
    params="c35b047 b93e8d8 92a41824 5968580d 5ca4d97d a25a3e3a 583c7883 7f5e88bf dc1c415c".split()
)
def released(request):
    """The chart of a release."""
    return checkout(request.param) / "charts" / "emporium"


@pytest.fixture
def reusing(released, tmp_path):
    """The current chart as --reuse-values sees it, with the defaults of a release."""
    copy = shutil.copytree(CHART, tmp_path / "emporium")
    shutil.copy(released / "values.yaml", copy)
    return copy


def test_reused_values_render_like_explicit_values(released, reusing):
    """Absent keys get their defaults in every example of the release, once its tag is cleared."""
    examples = list((released / "ci").glob("*.yaml"))
    assert examples
    for example in examples:
        options = (f"--values={example}", "--set=secrets.existing=mine,image.tag=")
        consent = "--set=acknowledge.backupsInNamespace=true"
        reused = render(*options, consent, source=reusing)
        explicit = (f"--values={released / 'values.yaml'}", "--set-json=networkPolicy.dnsTo=[]")
        assert reused == render(*explicit, *options, consent)
        assert immutable_fields(reused) == immutable_fields(render(*options, source=released))


def reachable_resolvers(documents):
    """The resolvers that a replica can query over both UDP and TCP."""
    network = Network(of_kind(documents, "NetworkPolicy"))
    pod = chart.pod_of(documents, "order")
    return {
        place.name
        for place, port in (
            (Place("coredns", "kube-system"), 53),
            (Place("openshift", "openshift-dns"), 5353),
            (Place("node-local"), 53),
        )
        if all(network.allows(pod, place, port, protocol) for protocol in ("UDP", "TCP"))
    }


@pytest.mark.parametrize("released", ["c35b047", "b93e8d8"], indirect=True)
def test_dns_is_restricted_only_on_request(released, reusing):
    """The released default is dropped when it is reused, and kept when it is explicit."""
    for source in (CHART, reusing):
        assert reachable_resolvers(render(source=source)) == {"coredns", "openshift", "node-local"}
    assert reachable_resolvers(render(f"--values={released / 'values.yaml'}")) == {"coredns"}
    peer = {"namespaceSelector": {"matchLabels": {chart.NAMESPACE_NAME: "openshift-dns"}}}
    documents = render(source=reusing, values={"networkPolicy": {"dnsTo": [peer]}})
    assert reachable_resolvers(documents) == {"openshift"}


def test_new_defaults_change_no_immutable_field(released):
    """This covers upgrades without --reuse-values."""
    assert immutable_fields(render()) == immutable_fields(render(source=released))


def test_new_features_can_be_enabled_with_reused_values(reusing):
    """Setting one key of a new section keeps the defaults of its siblings."""
    options = "--set=upgrade.finalize=true,backup.enabled=true,tls.certManager.enabled=true"
    archive = "--set=archive.url=s3://books,restore.from=s3://books"
    documents = render(options, archive, source=reusing)
    assert {"Job", "CronJob", "Certificate"} <= {each["kind"] for each in documents}
    (archiver,) = of_kind(documents, "Deployment")
    (container,) = archiver["spec"]["template"]["spec"]["containers"]
    assert container["resources"]["limits"] == chart.values()["archive"]["resources"]["limits"]
    assert container["resources"]["requests"]["memory"].endswith("Mi")


def test_the_retired_keys_have_no_effect():
    """A values file may still set them."""
    rule = "--set=monitoring.prometheusRule.enabled=true"
    retired = {"deprecatedMetrics": False, "prometheusRule": {"legacyAlertNames": False}}
    assert render(rule, values={"monitoring": retired}) == render(rule)


@pytest.mark.parametrize("given", ["legacyAlertNames=true", "excluded={EmporiumNoReign}"])
def test_values_that_need_a_removed_alert_name_are_rejected(given):
    """Routes would silently miss the alert, or an excluded alert would fire."""
    rule = "monitoring.prometheusRule"
    with pytest.raises(ValueError, match=given.partition("=")[0]):
        render(f"--set={rule}.enabled=true,{rule}.{given}")


@pytest.mark.parametrize("given", ["tag=0.7.0", "tags.client=0.1.0", "tags.order=v0.5.0-0123abcd"])
def test_an_outdated_image_is_rejected(given):
    """Reused values may pin it."""
    with pytest.raises(ValueError, match=rf"image\.{given.partition('=')[0]} "):
        render(f"--set=image.{given}")


@pytest.mark.parametrize("tag", ["0.8.0", "0.10.0", "10.6.0", "0.0.1", "build-0.6.0"])
def test_other_tags_are_accepted(tag):
    """Users may number their own builds."""
    assert chart.containers(render(f"--set=image.tag={tag}"))["order"]["image"].endswith(tag)


def test_the_previous_image_has_every_program():
    """Reused values may pin it."""
    options = "--set=backup.enabled=true,archive.url=s3://books"
    pods = chart.pods(render(options, "--set=upgrade.finalize=true,client.job.enabled=true"))
    programs = set(re.findall(r"'-m', '([\w.]+)'", str(pods)))
    assert len(programs) == 7
    script = "import importlib, sys; list(map(importlib.import_module, sys.argv[1:]))"
    tree = checkout(chart.PREVIOUS_RELEASE) / "services"
    subprocess.run([sys.executable, "-c", script, *programs], cwd=tree, check=True)


@pytest.mark.parametrize("key", ["image.registry", "catalog.replicas", "podSecurityContext"])
def test_a_null_is_not_mistaken_for_an_omitted_key(key):
    """Silently using the default would hide the mistake."""
    with pytest.raises(ValueError, match=key.rpartition(".")[2]):
        render(f"--set={key}=null")


def test_removed_user_ids_stay_absent():
    """OpenShift assigns its own."""
    ids = dict.fromkeys(("runAsUser", "runAsGroup", "fsGroup"))
    for pod in chart.pods(render(values={"podSecurityContext": ids})).values():
        assert not ids.keys() & pod["securityContext"].keys()


def test_every_template_applies_the_defaults_first():
    """Helm does not guarantee the order in which it renders templates."""
    for path in (CHART / "templates").rglob("[!_]*.*"):
        assert path.read_text("utf-8").startswith('{{- include "emporium.applyDefaults" .'), path


def memory_of_every_role(registry="registry.example", source=CHART, **sides):
    """The distinct (request, limit) pairs when every role has these overrides."""
    resources = {side: {"memory": quantity} for side, quantity in sides.items()}
    values = {role: {"resources": resources} for role in ROLES}
    options = f"--set=backup.enabled=true,backup.s3.bucket=books,image.registry={registry}"
    pods = chart.pods(render(options, source=source, values=values)).values()
    assert len(pods) >= len(ROLES)
    found = [pod["containers"][0]["resources"] for pod in pods]
    return {(each["requests"].get("memory"), each["limits"].get("memory")) for each in found}


@pytest.mark.parametrize(
    "limit", ["200Mi", "256M", "0.2Gi", ".2G", "204800Ki", "2e8", "+2E8", 200000000, "2000000000m"]
)
def test_the_default_request_follows_a_lower_limit(limit):
    """Quantities are compared by value in every notation."""
    assert memory_of_every_role(limits=limit) == {(limit, limit)}


@pytest.mark.parametrize("released", ["a25a3e3a"], indirect=True)
def test_local_and_reused_requests_follow_a_lower_limit(reusing):
    """Both are defaults too."""
    for source in (CHART, reusing):
        assert memory_of_every_role("localhost", source, limits="60Mi") == {("60Mi", "60Mi")}


@pytest.mark.parametrize("wanted", ["2560Mi", "3Gi", "2.5G", "2500000k", "3e+9", 2**31 + 1, "1E"])
def test_the_default_limit_follows_a_higher_request(wanted):
    """A single byte above the limit is enough."""
    assert memory_of_every_role(requests=wanted) == {(wanted, wanted)}


@pytest.mark.parametrize(
    ("wanted", "limit"), [("900Mi", "1G"), ("1024Mi", "1Gi"), ("1Gi", None), (None, "100Mi")]
)
def test_valid_resources_are_unchanged(wanted, limit):
    """This includes a side that was removed with null."""
    assert memory_of_every_role(requests=wanted, limits=limit) == {(wanted, limit)}


def test_contradictory_overrides_are_rejected():
    """Kubernetes would reject them halfway through the upgrade."""
    with pytest.raises(ValueError, match=r"resources\.requests\.memory is 1Gi.*1G"):
        memory_of_every_role(requests="1Gi", limits="1G")


@pytest.mark.parametrize(("tls", "url_port", "pod_port"), [(False, 80, 8100), (True, 8543, 8543)])
def test_finalizing_only_adds_a_job_that_can_reach_the_frontend(tls, url_port, pod_port):
    """The Job works with an existing Secret, TLS and a restricted frontend."""
    values = {
        "secrets": {"existing": "mine"},
        "client": {"syncJobs": False},
        "tls": {"certManager": {"enabled": tls}},
        "frontend": {"port": 8100, "service": {"port": 80}},
        "networkPolicy": {"frontendFrom": [{"podSelector": {"matchLabels": {COMPONENT: "proxy"}}}]},
    }
    documents = render("--set=upgrade.finalize=true", values=values)
    (job,) = of_kind(documents, "Job")
    (record,) = (each for each in documents if each["metadata"]["name"].endswith("-sync"))
    before = render(values=values)
    assert [each for each in documents if each not in before] == [record, job]
    assert len(documents) == len(before) + 1
    pod = job["spec"]["template"]
    command = pod["spec"]["containers"][0]["command"]
    assert command[command.index("--url") + 1].endswith(f".bookstore.svc.cluster.local:{url_port}")
    (volume,) = [each["projected"] for each in pod["spec"]["volumes"] if "emptyDir" not in each]
    assert volume["sources"][0]["secret"]["name"] == "mine"
    source = Place("finalize", NAMESPACE, pod["metadata"]["labels"])
    network = Network(of_kind(documents, "NetworkPolicy"))
    assert network.allows(source, chart.pod_of(documents, "frontend"), pod_port)


def test_a_level_reaches_a_new_job_for_each_image():
    """`kubectl apply` cannot change the image of the previous release's Job."""
    options = f"--set=upgrade.finalize={NEWEST},secrets.existing=mine"
    old, new = (chart.only_job(render(options, f"--set=image.tag={tag}")) for tag in "ab")
    assert old["metadata"]["name"] != new["metadata"]["name"]
    assert f"--level={NEWEST}" in new["spec"]["template"]["spec"]["containers"][0]["command"]


@pytest.mark.parametrize("given", [0, NEWEST + 1, "yes"])
def test_an_unusable_level_is_rejected(given):
    """A future level would finalize the next release at once."""
    with pytest.raises(ValueError, match=r"upgrade.finalize"):
        render(f"--set=upgrade.finalize={given}")
