"""Each design's values file installs the store that `emporium up --like NAME` starts."""

import json

import pytest
from emporium_images._install import scenario_job, second_store
from emporium_images._install.target import Target

from emporium.admin.local_store.environment import preset_environment
from emporium.core.contracts.roles import ROLES
from emporium.core.ops.config import settings
from emporium.editions import find_edition
from emporium.editions.design_names import NUMBERS
from emporium.editions.files import read_items
from tests.support import chart


@pytest.mark.parametrize("name", NUMBERS)
def test_a_values_file_equals_its_preset(name, tmp_path):
    """The replicas, edition, dialect, modes, cache and items are compared."""
    documents = chart.render(f"--values={chart.CHART / f'values-{name}.yaml'}")
    preset = preset_environment(name)

    replicas = {
        each["metadata"]["labels"][chart.COMPONENT]: each["spec"]["replicas"]
        for each in chart.of_kind(documents, "StatefulSet")
    }
    addresses = {role: preset[f"EMPORIUM_{role.upper()}"] for role in ROLES}
    assert replicas == {role: len(text.split(",")) for role, text in addresses.items() if text}

    pod = chart.environment(chart.containers(documents)["frontend"], "frontend-0")
    local = settings.read(preset, "frontend")
    for field in ("edition", "catalog_mode", "order_mode", "cache_mode", "cache_items"):
        assert pod[f"EMPORIUM_{field.upper()}"] == str(getattr(local, field)), field
    assert pod.get("EMPORIUM_DIALECT", "course") == local.dialect

    order = chart.environment(chart.containers(documents)["order"], "order-0")
    assert order["EMPORIUM_ORDER_ACKNOWLEDGE"] == preset.get("EMPORIUM_ORDER_ACKNOWLEDGE", "sold")

    items = find_edition(local.edition).items
    for config in chart.of_kind(documents, "ConfigMap"):
        if config["metadata"]["name"].endswith("-items"):
            (tmp_path / "items").write_text(config["data"]["items"])
            items = read_items(str(tmp_path / "items"), local.edition)
    assert items == find_edition(local.edition, name).items


@pytest.mark.parametrize("isolated", [True, False])
def test_the_job_of_one_release_can_use_a_second_store(isolated, monkeypatch):
    """It gets that store's settings and token, and policies only if the pods are isolated."""

    def rendered(target, _names):
        values = {"client": {"job": {"enabled": True}}, "networkPolicy": {"enabled": isolated}}
        text = chart.render_text(values=values).replace('"bookstore"', f'"{target.release}"')
        objects = chart.parse(text.replace("bookstore-emporium", target.release))
        own = [each for each in objects if "-client" in each["metadata"]["name"]]
        (job,) = (each for each in own if "podFailurePolicy" in each.get("spec", {}))
        return job, chart.of_kind(own, "NetworkPolicy")

    monkeypatch.setattr(scenario_job, "render", rendered)
    job, added = rendered(Target("", "", "first"), ())[0], []
    second_store.admit(job, added, Target("", "", "second"), "SECOND")

    pod = job["spec"]["template"]
    (container,) = pod["spec"]["containers"]
    environ = json.loads(container["env"][-1]["value"])
    assert environ["EMPORIUM_FRONTEND"].startswith("second-frontend-0.")
    directory = environ["EMPORIUM_OPERATOR_TOKEN_FILE"].rpartition("/")[0]
    (name,) = (each["name"] for each in container["volumeMounts"] if each["mountPath"] == directory)
    (volume,) = (each for each in pod["spec"]["volumes"] if each["name"] == name)
    assert volume["projected"]["sources"][0]["secret"]["name"].startswith("second")

    assert bool(added) == isolated
    if isolated:
        client = {"matchLabels": pod["metadata"]["labels"]}
        ingress, egress = (each["spec"] for each in added)
        assert ingress["ingress"] == [{"from": [{"podSelector": client}]}]
        assert egress["podSelector"] == client
        assert '"second"' in json.dumps(egress["egress"])
