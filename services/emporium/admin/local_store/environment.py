"""Derives the environment of a process from a course design, and validates its settings."""

from __future__ import annotations

import re
from collections.abc import Mapping

from emporium.core.contracts.roles import ROLES
from emporium.core.ops.config import settings
from emporium.core.ops.config.setting_kinds import PREFIX
from emporium.core.ops.errors import SettingsError
from emporium.editions import designs, find_edition
from emporium.editions.design_names import number_of
from emporium.local.errors import CommandLineError
from emporium.local.layout import config_endpoints, with_third_voters


def preset_environment(design: str) -> dict[str, str]:
    """Build the environment variables that all processes of the course design `design` share. They
    do not include a process's role and id."""
    edition = find_edition(designs()[number_of(design)], design)
    lines = [(each.role, each.host, each.port, each.where) for each in edition.processes]
    endpoints = with_third_voters(config_endpoints(lines), lambda _host, _port: True)
    defaults = edition.defaults
    usual_mode = "server" if any(each.role == "cache" for each in endpoints) else "off"
    settings = {
        "EDITION": edition.name,
        "DIALECT": defaults.dialect,
        "ITEMS_FILE": edition.items_file,
        "ORDER_MODE": defaults.order_mode,
        "CACHE_MODE": defaults.cache_mode or usual_mode,
        "CACHE_ITEMS": str(defaults.cache_items or ""),
        **{
            role.upper(): ",".join(each.address for each in endpoints if each.role == role)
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
