"""The empty file in a replica's directory that marks the data of a private store.

A private store requires a token for all of its data. Only stores started by `emporium up` record
that setting in settings.json. For other stores, a backup reads the setting from this file. A
restore creates the file, so that the restored store cannot start as public by accident.
"""

from pathlib import Path
from typing import Final

from emporium.core.ops.errors import JournalError, SettingsError
from emporium.core.ops.files import RESTORE, replace_file
from emporium.core.ops.paths import exists

PRIVATE_FILE: Final = "private"


def is_marked_private(directory: Path) -> bool:
    """Whether the replica was private at its last start or restore."""
    return exists(directory / PRIVATE_FILE)


def record_private(directory: Path, *, private: bool) -> None:
    """Create the marker file if `private`, and otherwise delete it. Raises JournalError."""
    try:
        if not private:
            (directory / PRIVATE_FILE).unlink(missing_ok=True)
        elif not is_marked_private(directory):
            replace_file(directory / PRIVATE_FILE, "")
    except OSError as error:
        raise JournalError(f"cannot write {directory / PRIVATE_FILE}: {error}") from error


def keep_private(directory: Path, *, private: bool) -> None:
    """Record whether a starting replica is private. Raises SettingsError if a private store's
    pending restore would start as public, and JournalError."""
    if not private and is_marked_private(directory) and exists(directory / RESTORE):
        raise SettingsError(
            "the restored store is private; set EMPORIUM_PRIVATE=true on every process, or delete"
            f" {directory / PRIVATE_FILE} to make it public"
        )
    record_private(directory, private=private)
