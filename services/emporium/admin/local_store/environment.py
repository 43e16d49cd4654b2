"""Derives the environment of a process from a course design, and validates its settings."""

import re
from collections.abc import Mapping

from emporium.admin.local_store.design_layout import DesignLayout
from emporium.core.contracts.roles import ROLES
from emporium.core.ops.config import settings
from emporium.core.ops.config.setting_kinds import PREFIX
from emporium.core.ops.errors import SettingsError
from emporium.local.errors import CommandLineError
from emporium.local.modes import settings_of


def preset_environment(design: str) -> dict[str, str]:
    """Build the environment variables that all processes of the course design `design` share. They
    do not include a process's role and id."""
    layout = DesignLayout.of(design)
    settings = {
        "EDITION": layout.edition.name,
        "ITEMS_FILE": layout.edition.items_file,
        "CACHE_MODE": layout.cache_mode,
        **dict((*settings_of(layout.modes), *layout.settings)),
        **{
            role.upper(): ",".join(each.address for each in layout.endpoints if each.role == role)
            for role in ROLES
        },
    }
    return {f"{PREFIX}{name}": text for name, text in settings.items()}


def check_settings(
    environ: Mapping[str, str], role: str, options: Mapping[str, str]
) -> settings.Settings:
    """Validate the settings of a process before it starts. Raises CommandLineError.

    `options` maps environment variables to command-line options, so that an error message names the
    option rather than the variable.
    """
    try:
        return settings.read(environ, role)
    except SettingsError as error:
        names = re.compile(rf"{PREFIX}[A-Z_]+")
        text = names.sub(lambda found: options.get(found[0], found[0]), error.detail)
        raise CommandLineError(text) from None
