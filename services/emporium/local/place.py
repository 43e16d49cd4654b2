"""Detects whether a data directory is the original or a copy, even after a rename or a reboot."""

import hashlib
import os
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from emporium.local.folder import StoreFolder

_MACHINE_ID: Final = Path("/etc/machine-id")


@dataclass(frozen=True, slots=True)
class Place:
    """The location of a data directory. This record outlasts a run of the store. run.json also has
    the path and inode, but is deleted when the store stops."""

    machine: str
    path: str
    device: str
    inode: str

    @property
    def id(self) -> str:
        """Names the place in an archive's claims. A reboot may change the device number."""
        return hashlib.sha256(os.fsencode(f"{self.machine} {self.inode} {self.path}")).hexdigest()[
            :16
        ]


def place_of(folder: StoreFolder) -> Place:
    """Return the machine, path, device and inode of `folder`, which must exist."""
    try:  # hash the machine ID, because it is confidential
        machine = hashlib.sha256(b"emporium" + _MACHINE_ID.read_bytes()).hexdigest()[:16]
    except OSError:
        machine = ""
    found = folder.root.stat()
    return Place(machine, os.path.realpath(folder.root), str(found.st_dev), str(found.st_ino))


def may_be_copy(folder: StoreFolder, before: Place) -> bool:
    """Whether `folder` may be a copy of the directory in which the store last ran.

    `before` is the location recorded at that run. A different machine or inode indicates a copy.
    Renaming the original changes only its path, and a reboot may change only its device number. A
    mounted file system snapshot keeps the inode, but changes both path and device. A directory that
    was moved to another file system looks like a copy, and is reported as one.
    """
    now = place_of(folder)
    if (now.machine, now.inode) != (before.machine, before.inode):
        return True
    return now.path != before.path and now.device != before.device


def is_occupied(place: Place) -> bool:
    """Whether the data directory that `place` describes is still at its recorded path."""
    folder = StoreFolder(Path(place.path))
    return os.path.lexists(folder.store_file) and not may_be_copy(folder, place)
