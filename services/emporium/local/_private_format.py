"""Keeps releases that ignore the setting PRIVATE from serving a private store to everyone.

They refuse a settings.json of an unknown format. Their `restore` copies all settings of a backup or
an archive into that file, including `format`.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from emporium.ops.config.setting_kinds import FLAG

PRIVATE_FORMAT: Final = "private-store"
PRIVATE: Final = {"PRIVATE": "true"}


def is_private(settings: Mapping[str, object]) -> bool:
    """Whether these are the settings of a private store. An invalid value counts as private."""
    try:
        return FLAG.parse(str(settings.get("PRIVATE") or "false"))
    except KeyError:
        return True


def fenced(settings: dict[str, str]) -> dict[str, str]:
    """The remembered settings as they are stored."""
    return settings | {"format": PRIVATE_FORMAT} if is_private(settings) else settings
