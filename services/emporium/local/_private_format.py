"""Keeps releases that ignore the setting PRIVATE from serving a private store to everyone.

They refuse a settings.json of an unknown format. Their `restore` copies all settings of a backup or
an archive into that file, including `format`.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Final

from emporium.ops.config.setting_kinds import FLAG

PRIVATE_FORMAT: Final = "private-store"


def fenced(settings: dict[str, str]) -> dict[str, str]:
    """The remembered settings as they are stored. An invalid value counts as private."""
    with suppress(KeyError):
        if not FLAG.parse(str(settings.get("PRIVATE") or "false")):
            return settings
    return settings | {"format": PRIVATE_FORMAT}
