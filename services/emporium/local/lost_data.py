"""Keeps a store whose catalog journals were deleted from starting over with its initial stock.

A replica cannot tell a deleted directory from a first start, so the store's directory records that
the catalog group has formed. The order group needs no guard: it is rebuilt from the ledger.
"""

from pathlib import Path

from emporium.core.contracts.health.commands import FORCE_NEW
from emporium.core.ops.files import JOURNAL, REJOIN, RESTORE
from emporium.core.ops.paths import exists
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, read_json, write_private

TRACKED = "tracks_formed"
"""A key in store.json that is set by releases that write the `formed` marker file. If the key is
present and the marker is missing, the store's first start never finished."""


def record_formed(folder: StoreFolder) -> None:
    """Write the `formed` marker file, after the catalog has become ready or was restored. Raises
    LocalError."""
    if exists(folder.store_file) and not _formed(folder) and _group_has_data(folder, "catalog"):
        write_private(folder.formed_file, "")


def check_catalog(folder: StoreFolder, *, stopped: bool = False) -> None:
    """Raise LocalError if the catalog group has formed before, but none of its journals is left.

    Earlier releases wrote no `formed` marker. If such a store is `stopped`, the existence of an
    order journal is taken as proof that the catalog had formed.
    """
    store = read_json(folder.store_file) if stopped else None
    is_untracked = store is not None and TRACKED not in store
    has_orders = _group_has_data(folder, "order")
    if (_formed(folder) or (is_untracked and has_orders)) and not _group_has_data(
        folder, "catalog"
    ):
        remedy = (
            f"rebuild them from the orders with {folder.command(f'{FORCE_NEW} catalog')}"
            if has_orders
            else f"run {folder.command('restore FILE')}; to start over with the initial stock,"
            f" delete {folder.root}"
        )
        raise LocalError(
            f"every catalog journal in {folder.root / 'replicas'} is missing",
            f"with the store stopped, put the journals back or {remedy}",
        )


def require_rejoin(folder: StoreFolder, name: str) -> None:
    """If the catalog group has formed but the replica `name` has no data, write the marker file
    that makes the replica rejoin that group instead of forming a new one. Raises LocalError."""
    if _formed(folder) and not _has_data(folder.replica(name)):
        write_private(folder.replica(name) / REJOIN, "")


def _formed(folder: StoreFolder) -> bool:
    return exists(folder.formed_file) and exists(folder.store_file)


def _group_has_data(folder: StoreFolder, role: str) -> bool:
    return any(map(_has_data, (folder.root / "replicas").glob(f"{role}-?")))


def _has_data(replica: Path) -> bool:
    try:
        return exists(replica / JOURNAL) or exists(replica / RESTORE)
    except OSError:  # an unreadable journal is not lost; the replica reports the error at startup
        return True
