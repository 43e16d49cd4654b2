"""Values that apply to every pod of the chart, including those of Jobs and hooks."""

import pytest

from tests.support import chart
from tests.support.chart import CHART, NAMESPACE, Network, Place, of_kind, render

EVERYTHING = (
    f"--values={CHART / 'ci' / 'everything-values.yaml'}",
    "--set=secrets.existing=,upgrade.finalize=true",
)


def test_labels_and_annotations_reach_every_pod():
    """Admission policies and service meshes select pods by them."""
    for name, pod in chart.pod_templates(render(*EVERYTHING)).items():
        assert pod["metadata"]["labels"].get("example.org/cost") == "books", name
        assert pod["metadata"]["annotations"].get("example.org/log") == "yes", name


def test_extra_rules_reach_every_pod():
    """Each rule opens only its own direction."""
    rules = {
        "extraIngress": [{"ports": [{"port": 15008}]}],
        "extraEgress": [{"ports": [{"port": 15012}]}],
    }
    no_bucket = "--set=backup.s3.bucket=,backup.volume.existingClaim=mine"
    documents = render(*EVERYTHING, no_bucket, values={"networkPolicy": rules})
    network, mesh = Network(of_kind(documents, "NetworkPolicy")), Place("mesh", "mesh")
    for name, template in chart.pod_templates(documents).items():
        pod = Place(name, NAMESPACE, template["metadata"]["labels"])
        for port in (15008, 15012):
            allowed = network.allows(mesh, pod, port), network.allows(pod, mesh, port)
            assert allowed == (port == 15008, port == 15012), name


@pytest.mark.parametrize(("given", "secret"), [("", "shop-tokens"), ("staff", "staff")])
def test_every_role_mounts_the_named_tokens_if_they_exist(given, secret):
    """Helm does not own their Secret, so a rollback cannot revive a token."""
    documents = render(*EVERYTHING, f"--set=secrets.namedTokens={given}")
    wanted = {"name": secret, "optional": True, "items": [{"key": "tokens", "path": "tokens"}]}
    for pod in chart.pods(of_kind(documents, "StatefulSet")).values():
        (volume,) = [each for each in pod["volumes"] if each["name"] == "secrets"]
        assert {"secret": wanted} in volume["projected"]["sources"]
    assert not of_kind(documents, "Secret")
