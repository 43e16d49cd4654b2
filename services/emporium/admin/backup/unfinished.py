"""Keeps the directory of an unfinished restore from starting as an empty store."""

import contextlib
from collections.abc import Iterator
from typing import Final

from emporium.admin.backup.object_store import StorageError
from emporium.local.errors import LocalError
from emporium.local.folder import FORCED_ROLE, StoreFolder, read_json, read_store, write_json

_IF_EXISTS: Final = "if_exists"


def mark_if_empty(folder: StoreFolder) -> bool:
    """Write the `restoring` marker file for `restore --if-exists`, unless the directory has a
    store. Returns False if it has a store.

    If the restore later fails, for any reason, the marker stays. Raises LocalError if the directory
    is unusable, or if an earlier restore without `--if-exists` was interrupted before it wrote any
    replica's data.
    """
    folder.check()
    marker = read_json(folder.restoring_file) or {}
    if FORCED_ROLE in marker or not marker.keys() & {_IF_EXISTS, "backup"}:
        if read_store(folder) is not None:
            return False
        folder.make()
        write_json(folder.restoring_file, {_IF_EXISTS: True})
    return True


def unmark(folder: StoreFolder) -> bool:
    """Undo `mark_if_empty`. Returns False, and keeps the marker, if a restore has already written
    replica data."""
    if is_empty := _IF_EXISTS in (read_json(folder.restoring_file) or {}):
        folder.restoring_file.unlink()
    return is_empty


@contextlib.contextmanager
def restoring(folder: StoreFolder) -> Iterator[None]:
    """Create the directory, and mark it as being restored during the `with` block.

    A directory that has a store is not marked, so that the store stays usable until it is replaced.
    After a failure, the marker is removed only if the backup or archive was rejected. Raises
    LocalError.
    """
    is_empty = is_rejected = False
    folder.check()
    with folder.removed_on_failure(keep=lambda: not is_rejected):
        folder.make()
        # If `read_store` fails, no store can start from the directory, so it needs no marker.
        with contextlib.suppress(LocalError):
            is_empty = read_store(folder) is None
        if is_empty:
            write_json(folder.restoring_file, {})
        try:
            yield
        except LocalError as error:
            has_begun = any(folder.root.glob("replicas/*/*"))
            if is_rejected := is_empty and not has_begun and not isinstance(error, StorageError):
                folder.restoring_file.unlink(missing_ok=True)
            raise
