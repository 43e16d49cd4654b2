"""Validates the kind of a log entry, and the JSON keys of entries that the core interprets.

These are checked when an entry is appended, because membership changes take effect before they
commit, and an unknown kind might be a membership change. The state machine checks a command when it
applies it.
"""

import json
from typing import Final

from emporium.core.replication import messages as m
from emporium.core.replication.feature_levels import unsupported

_KEYS: Final = {
    m.BOOTSTRAP: {"role", "mode", "edition", "voters", "lease_ms"},
    m.ADD: {"replica", "new"},
    m.REMOVE: {"replica", "old"},
    m.REPLACE: {"replica", "old", "new"},
}
_DATA_KEYS: Final = {"data", "data_digest", "migrated_group"}


def check_entry(entry: m.Entry) -> None:
    """Raise Unsupported unless the core understands the whole entry."""
    if entry.kind == m.COMMAND or (entry.kind == m.NOOP and not entry.command):
        return
    with unsupported.located(f"log entry {entry.index}"):
        if entry.kind == m.NOOP:
            raise unsupported.unknown("no-op payload", entry.command)
        if entry.kind not in _KEYS:
            raise unsupported.unknown("entry kind", entry.kind)
        required, keys = _KEYS[entry.kind], _keys_of(entry.command)
        known = required | _DATA_KEYS if entry.kind == m.BOOTSTRAP else required
        unsupported.check_keys(entry.kind, keys, known)
        if not required.issubset(keys):
            raise unsupported.unknown(f"{entry.kind} payload", entry.command)


def _keys_of(text: str) -> list[str]:
    try:
        document = json.loads(text)
    except ValueError, RecursionError:
        return []
    return list(document) if isinstance(document, dict) else []
