"""Each design's values file installs the store that `emporium up --like NAME` starts."""

import pytest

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
