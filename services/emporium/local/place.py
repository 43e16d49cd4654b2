"""Tells a data directory from its copies."""

import hashlib
import os
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from emporium.local.folder import StoreFolder

_MACHINE_ID: Final = Path("/etc/machine-id")


@dataclass(frozen=True, slots=True)
class Place:
    """The location of a data directory. It omits the device number, which a reboot may change."""

    machine: str
    path: str
    inode: str

    @property
    def id(self) -> str:
        """Names the place in an archive's claims."""
        return hashlib.sha256(repr((self.machine, self.path, self.inode)).encode()).hexdigest()[:16]

    @property
    def has_store(self) -> bool:
        """Whether that same directory is still there, with a store."""
        folder = StoreFolder(Path(self.path))
        return os.path.lexists(folder.store_file) and place_of(folder) == self


def place_of(folder: StoreFolder) -> Place:
    """Return the place of `folder`, which must exist."""
    try:  # hash the machine ID, because it is confidential
        machine = hashlib.sha256(b"emporium" + _MACHINE_ID.read_bytes()).hexdigest()[:16]
    except OSError:
        machine = ""
    return Place(machine, os.path.realpath(folder.root), str(folder.root.stat().st_ino))
