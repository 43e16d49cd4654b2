"""Keeps the directory of an unfinished restore from starting as an empty store."""

import contextlib
from collections.abc import Iterator
from typing import Final

from emporium.admin.backup.object_store import StorageError
from emporium.local.errors import LocalError
from emporium.local.folder import FORCED_ROLE, StoreFolder, read_json, read_store, write_json

_IF_EXISTS: Final = "if_exists"


def _is_marked(folder: StoreFolder) -> bool:
    marker = read_json(folder.restoring_file) or {}
    return FORCED_ROLE not in marker and bool(marker.keys() & {_IF_EXISTS, "backup"})


def is_empty(folder: StoreFolder) -> bool:
    """Whether the directory has no store, or a restore that can be repeated without a choice.

    Raises LocalError if the directory is unusable, or if an explicit restore was interrupted before
    it wrote any replica's data.
    """
    folder.check()
    return _is_marked(folder) or read_store(folder) is None


def mark_if_empty(folder: StoreFolder) -> bool:
    """Write the `restoring` marker file of an automatic restore, unless the directory has a store.
    Returns False if it has a store. If the restore later fails, for any reason, the marker stays.
    Raises LocalError."""
    if not is_empty(folder):
        return False
    if not _is_marked(folder):
        folder.make()
        write_json(folder.restoring_file, {_IF_EXISTS: True})
    return True


def unmark(folder: StoreFolder) -> bool:
    """Undo `mark_if_empty`. Returns False, and keeps the marker, if a restore has already written
    replica data."""
    if was_empty := _IF_EXISTS in (read_json(folder.restoring_file) or {}):
        folder.restoring_file.unlink()
    return was_empty


@contextlib.contextmanager
def restoring(folder: StoreFolder) -> Iterator[None]:
    """Create the directory, and mark it as being restored during the `with` block.

    A directory that has a store is not marked, so that the store stays usable until it is replaced.
    After a failure, the marker is removed only if the backup or archive was rejected. Raises
    LocalError.
    """
    was_empty = is_rejected = False
    folder.check()
    with folder.removed_on_failure(keep=lambda: not is_rejected):
        folder.make()
        # If `read_store` fails, no store can start from the directory, so it needs no marker.
        with contextlib.suppress(LocalError):
            was_empty = read_store(folder) is None
        if was_empty:
            write_json(folder.restoring_file, {})
        try:
            yield
        except LocalError as error:
            has_begun = any(folder.root.glob("replicas/*/*"))
            if is_rejected := was_empty and not has_begun and not isinstance(error, StorageError):
                folder.restoring_file.unlink(missing_ok=True)
            raise
