"""`local.store_backup` of release 0.1.0, which held a whole backup in memory."""

from __future__ import annotations

import logging
import tempfile
from dataclasses import replace
from pathlib import Path
from typing import Any

from emporium._tools.admin.backup import store_backup
from emporium._tools.admin.backup.store_backup import ROLES, StoreBackup
from emporium._tools.local.folder import StoreFolder


def _silent(_progress: str) -> None:
    pass


def take_backup(folder: StoreFolder, old: dict[str, Any]) -> StoreBackup:
    """Back up the store whose store.json contains `old`. Raises LocalError."""
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, "backup")
        store_backup.back_up(folder, old, path, logging.getLogger(__name__).warning, _silent)
        return read_store_backup(path)


def check_together(backup: StoreBackup) -> None:
    """Raise LocalError unless the backup's catalog ledger has every order of its order group."""
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, "backup")
        write_store_backup(path, backup)
        store_backup.read_store_backup(path, _silent)


def write_store_backup(path: Path, backup: StoreBackup) -> None:
    """Write a backup file atomically. Raises LocalError."""
    store_backup.write_store_backup(path, backup, _silent)


def read_store_backup(path: Path) -> StoreBackup:
    """Read and verify a backup, which stays usable without its file. Raises LocalError."""
    backup = store_backup.read_store_backup(path, _silent)
    rows = {role: list(backup.row_texts(role)) for role in ROLES}
    return replace(backup, row_texts=rows.__getitem__)


def restore(folder: StoreFolder, backup: StoreBackup) -> list[str]:
    """Restore into a stopped store. Returns a status message for each replica. Raises
    LocalError."""
    return store_backup.restore(folder, backup, {}, _silent)
