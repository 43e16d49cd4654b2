"""The code, the manual and the chart agree on the settings."""

import re

from emporium.core.ops.config import settings
from emporium.core.ops.config.store_variable import STORE_VARIABLE
from tests.support import chart, repository
from tests.support.repository import SERVICES, refuse, shown

PASSED_ON = {"resources", "probes", "acknowledge"}


def settings_named(text: str) -> set[str]:
    """The names with our prefix in a text; `EMPORIUM_TLS_*` and the like stand for several."""
    return set(re.findall(r"\bEMPORIUM_[A-Z][A-Z0-9_]*[A-Z0-9]\b(?![_*{])", text))


def test_names_of_settings_are_whole() -> None:
    """A name with a star stands for several settings."""
    text = "`EMPORIUM_PORT=1`, EMPORIUM_TLS_*, EMPORIUM_TLS_CA_FILE, EMPORIUM_{name}"
    assert settings_named(text) == {"EMPORIUM_PORT", "EMPORIUM_TLS_CA_FILE"}


def test_every_setting_that_is_named_exists() -> None:
    """Documents, chart, images and code name no setting that isn't there."""
    refuse(
        (
            f"{shown(path)}: {name}"
            for path, text in repository.texts()
            if not path.is_relative_to(SERVICES / "tests")  # which name wrong ones on purpose
            if path.name != "CHANGELOG.md"  # which names the removed ones
            for name in settings_named(text) - settings.NAMES - {STORE_VARIABLE}
        ),
        "No such setting (services/emporium/core/ops/config/settings.py has them all):",
    )


def test_every_setting_is_a_value_of_the_chart() -> None:
    """`_settings.tpl` passes each to the roles that read it."""
    template = chart.CHART / "templates" / "_settings.tpl"
    named = settings_named(template.read_text(encoding="utf-8"))
    refuse(settings.NAMES - named, "Not in charts/emporium/templates/_settings.tpl:")


def test_values_and_their_schema_agree() -> None:
    """Every value has a line in the schema, and the schema knows no other."""
    described, given = chart.described_values(), chart.given_values()
    refuse(given - described, "Not in charts/emporium/values.schema.json:")
    refuse(described - given, "Described there, and not in charts/emporium/values.yaml:")


def test_every_value_of_the_chart_is_used() -> None:
    """A value that no template reads does nothing, and looks as if it did."""
    templates = "\n".join(
        path.read_text(encoding="utf-8") for path in sorted(chart.CHART.glob("templates/**/*.*"))
    )
    refuse(
        (
            path
            for path in chart.given_values()
            if not set(path.split(".")) & PASSED_ON
            and not re.search(rf'[."]{path.rpartition(".")[2]}\b', templates)
        ),
        "No template reads these values:",
    )
