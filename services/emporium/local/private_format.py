"""Keeps older releases, which ignore the setting PRIVATE, from serving a private store publicly.

Those releases reject a settings.json with an unknown `format`, so a private store uses a format of
its own. This also protects backups and archives, because an older release's `restore` copies all
saved settings into settings.json, including `format`.
"""

from collections.abc import Mapping
from typing import Final

from emporium.core.ops.config.setting_kinds import FLAG

PRIVATE_FORMAT: Final = "private-store"
PRIVATE: Final = {"PRIVATE": "true"}


def is_private(settings: Mapping[str, object]) -> bool:
    """Whether these are the settings of a private store. An invalid value counts as private."""
    try:
        return FLAG.parse(str(settings.get("PRIVATE") or "false"))
    except KeyError:
        return True


def fenced(settings: dict[str, str]) -> dict[str, str]:
    """Prepare `settings` for saving: for a private store, add the `format` value that older
    releases reject."""
    return settings | {"format": PRIVATE_FORMAT} if is_private(settings) else settings
