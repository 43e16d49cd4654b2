"""Tells a data directory from its copies, also after a rename or a reboot."""

from __future__ import annotations

import hashlib
import os
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from emporium.local.event_file import EventReader
from emporium.local.folder import StoreFolder

_MACHINE_ID: Final = Path("/etc/machine-id")
_APPEND_MS: Final = 2_000  # allowed between an event and its write


@dataclass(frozen=True, slots=True)
class Place:
    """Where a directory is. Unlike the identity in the run file, it outlives the processes."""

    machine: str
    path: str
    device: str
    inode: str


def place_of(folder: StoreFolder) -> Place:
    """The place of an existing directory."""
    try:  # the ID itself is confidential
        machine = hashlib.sha256(b"emporium" + _MACHINE_ID.read_bytes()).hexdigest()[:16]
    except OSError:
        machine = ""
    found = folder.root.stat()
    return Place(machine, os.path.realpath(folder.root), str(found.st_dev), str(found.st_ino))


def may_be_copy(folder: StoreFolder, before: Place | None) -> bool:
    """Whether this may be another directory than the one that last ran, at `before`.

    A rename changes only the path, and a reboot only the device. A mounted snapshot changes both.
    A move to another file system cannot be told from a copy whose original is out of sight."""
    if before is None:
        return _events_were_rewritten(folder)
    now = place_of(folder)
    if (now.machine, now.inode) != (before.machine, before.inode):
        return True
    return now.path != before.path and now.device != before.device


def is_occupied(place: Place) -> bool:
    """Whether the same directory is still at this place."""
    folder = StoreFolder(Path(place.path))
    return os.path.lexists(folder.store_file) and not may_be_copy(folder, place)


def _events_were_rewritten(folder: StoreFolder) -> bool:
    """Releases before 0.5.0 recorded no place. Their event file last changed at the time of its
    last event, and no program that copies files can preserve a ctime."""
    reader = EventReader(folder.events_file)
    reader.look()
    if not reader.events:
        return False
    return 1000 * folder.events_file.stat().st_ctime > reader.events[-1].at + _APPEND_MS
