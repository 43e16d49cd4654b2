"""Feature levels: which commands and formats a group may use (PROTOCOL 1.15).

The level is replicated state. At each level, a replica writes only what the first release of that
level can read. Every level has its own journal format, backup version and message version, because
those are what older releases check.

Above the base level, `level` is the first JSON key of a snapshot, and of the data set (the initial
state in a group's bootstrap entry).
"""

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final, cast

from emporium.core.replication import messages as m
from emporium.core.replication import wire
from emporium.core.replication.feature_levels import unsupported


@dataclass(frozen=True, slots=True)
class Formats:
    """The format versions of one level."""

    journal: int
    backup: int
    messages: int


FORMATS: Final = {
    1: Formats(journal=7, backup=3, messages=3),
    2: Formats(journal=8, backup=4, messages=4),
    3: Formats(journal=9, backup=5, messages=5),
    4: Formats(journal=10, backup=6, messages=7),
    5: Formats(journal=11, backup=7, messages=9),
    6: Formats(journal=12, backup=8, messages=10),
    7: Formats(journal=13, backup=9, messages=11),
    8: Formats(journal=14, backup=10, messages=13),
}
BASE: Final = min(FORMATS)
NEWEST: Final = max(FORMATS)

_SNAPSHOT_LEVEL: Final = re.compile(r'\{"level":([0-9]+),')


def checked(level: object) -> int:
    """Return `level` if this release supports it, and otherwise raise Unsupported."""
    if type(level) is not int or level not in FORMATS:
        raise wire.Unsupported(f"feature level {level!r} (supported: {BASE} to {NEWEST})")
    return level


def key_for(level: int) -> dict[str, int]:
    """The `level` field that starts a snapshot or data set; empty at the base level."""
    return {} if level == BASE else {"level": level}


def of_document(document: Mapping[str, object]) -> int:
    """The level of a parsed snapshot or data set. Raises Unsupported."""
    return checked(document.get("level", BASE))


def of_snapshot(text: str) -> int:
    """The level of a snapshot, without parsing it. Raises Unsupported."""
    found = _SNAPSHOT_LEVEL.match(text)
    return checked(int(found[1])) if found else BASE


def of_entry(entry: m.Entry) -> int:
    """The level that an entry sets, or BASE if it sets none. Raises Unsupported."""
    if entry.kind == m.BOOTSTRAP:
        return of_document(json.loads(entry.command).get("data") or {})
    if entry.command.startswith('["SetLevel",'):
        with unsupported.located(f"log entry {entry.index}"):
            return checked(cast("m.SetLevel", unsupported.decode(entry.command)).level)
    return BASE


def of_heartbeat(heartbeat: m.Heartbeat) -> int:
    """Return the feature level of the replica that sent the heartbeat."""
    return heartbeat.level if isinstance(heartbeat, m.LevelHeartbeat) else BASE


def supported_by(message_version: int) -> int:
    """The newest level that a peer with this message version supports."""
    known = [level for level, formats in FORMATS.items() if formats.messages <= message_version]
    return max(known, default=BASE)


def required_by(request: object) -> int:
    """Return the lowest feature level at which a group accepts this request."""
    return request.min_level if isinstance(request, wire.Record) else BASE
