"""Replaces the journals of one group with a bootstrap state, so that an interruption loses nothing.

1. The rows are staged in every replica's directory. A failure up to here changes nothing.
2. The marker file `restoring` is written. It keeps a mix of old and new replicas from starting.
3. Each replica gets the state, and then its journal is quarantined.
4. If the order group is replaced along with the catalog, it gets the new catalog's ledger.
5. The marker is removed.

The bootstrap state is the snapshot and ledger from which the new group starts. It may combine
several journals, so it cannot be computed again once any of them is quarantined. By then, at least
one replica has the complete state, and a run after an interruption copies it to the others.
"""

import contextlib
from collections.abc import Iterable, Iterator
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from emporium.admin.backup.store_backup import check_stopped
from emporium.admin.inspect.replay import ReplayedState
from emporium.admin.inspect.standalone import StandaloneFolder
from emporium.admin.recovery.catalog_catch_up import records
from emporium.core.ledger.sales import keys_of_rows
from emporium.core.ops.errors import FatalError
from emporium.core.ops.files import sync_folder
from emporium.core.ops.paths import exists
from emporium.core.replication.feature_levels import levels
from emporium.core.storage.backup import Backup, backup_lines, decode_backup, digest_of_body
from emporium.core.storage.journal import RESTORED_ROWS
from emporium.core.storage.restore import (
    place_restore,
    placed_backup,
    placed_lines,
    retire,
    staged_restore,
)
from emporium.core.storage.row_table import RowsOfFile
from emporium.local.errors import LocalError
from emporium.local.folder import (
    FORCED_ROLE,
    StoreFolder,
    forced_role,
    read_json,
    write_json,
)
from emporium.local.lost_data import record_formed
from emporium.roles.order.state_machine import OrderState


@dataclass(frozen=True)
class UnfinishedRun:
    """An interrupted run of `force-new`. If `source` is None, it has quarantined no journal yet."""

    folder: StoreFolder
    role: str
    store: dict[str, Any]  # the contents of store.json
    digest: str  # the hash that identifies the bootstrap state
    source: Path | None  # a replica directory that has the complete state
    with_orders: bool = False

    def finish(self) -> list[str]:
        """Copy the bootstrap state from `source` to all replicas of the group. Returns a status
        message for each. Raises LocalError."""
        check_stopped(self.folder)
        paths = _directories(self.folder, self.role, int(self.store[self.role]))
        # Rewrite the source's directory last, because it may have the only copy of the state.
        paths.sort(key=lambda path: path == self.source)
        with _failing():
            lines = placed_lines(paths[-1], self.role)
            return _replace(
                self.folder, self.role, paths, lines, self.digest, with_orders=self.with_orders
            )


def unfinished(folder: StoreFolder, role: str) -> UnfinishedRun | None:
    """Return the interrupted `force-new` run for the group of `role`, or None. Raises
    LocalError."""
    if forced_role(folder) != role:
        return None
    store = _store(folder)
    if not isinstance(store.get(role), int):
        raise LocalError(f"{folder.store_file} is missing or has no {role} replica count")
    marker = read_json(folder.restoring_file) or {}
    digest = str(marker.get("state"))
    with _failing():
        paths = _directories(folder, role, store[role])
        source = next((path for path in paths if _has_state(path, role, digest)), None)
    return UnfinishedRun(folder, role, store, digest, source, bool(marker.get("with_orders")))


def place_group(
    folder: StoreFolder,
    backup: Backup,
    rows: Iterable[str],
    source: str = "",
    *,
    with_orders: bool = False,
) -> list[str]:
    """Write the state in `backup` and `rows` to every replica. If it was derived from an earlier
    bootstrap state, `source` names the replica that has that state. Returns a status message for
    each replica. Raises LocalError."""
    paths = _directories(folder, backup.role, len(backup.voters))
    # Rewrite the source's directory last, because it may have the only copy of the state.
    paths.sort(key=lambda path: path.name == source)
    with _failing():
        lines = backup_lines(backup, rows)
        return _replace(folder, backup.role, paths, lines, _digest(backup), with_orders=with_orders)


def _replace(
    folder: StoreFolder,
    role: str,
    paths: list[Path],
    lines: Iterable[str],
    digest: str,
    *,
    with_orders: bool,
) -> list[str]:
    marker = {FORCED_ROLE: role, "state": digest, "with_orders": with_orders}
    with staged_restore(paths, lines, keys_of_rows, lambda _: None) as commit:
        write_json(folder.restoring_file, marker)
        done = commit() + retire(folder.removed(role, len(paths)))
    if with_orders:
        done += _replace_orders(folder, paths[0])
    record_formed(folder)
    folder.restoring_file.unlink()
    sync_folder(folder.root)
    return done


def _replace_orders(folder: StoreFolder, source: Path) -> list[str]:
    """Give the order group the ledger of the catalog's bootstrap state in the directory
    `source`."""
    catalog = decode_backup(next(placed_lines(source, "catalog")))
    machine = OrderState(RowsOfFile(source / RESTORED_ROWS))
    machine.level = levels.of_snapshot(catalog.head)
    if catalog.ledger_length:
        machine.orders.resume(catalog.ledger_length, catalog.ledger_chain)
    for record in records(machine.orders, 0, catalog.ledger_length):
        machine.count_records([record])
    state = ReplayedState(source.name, 0, 0, "", machine)
    replicas = int(_store(folder)["order"])
    lines = backup_lines(state.backup("order", catalog.group, replicas), state.row_texts())
    done = place_restore(_directories(folder, "order", replicas), lines, keys_of_rows)
    return done + retire(folder.removed("order", replicas))


def _store(folder: StoreFolder) -> dict[str, Any]:
    if isinstance(folder, StandaloneFolder):
        return folder.description()
    return read_json(folder.store_file) or {}


def _directories(folder: StoreFolder, role: str, replicas: int) -> list[Path]:
    return [folder.replica(f"{role}-{number}") for number in range(replicas)]


def _has_state(path: Path, role: str, digest: str) -> bool:
    backup = placed_backup(path, role) if exists(path / RESTORED_ROWS) else None
    return backup is not None and _digest(backup) == digest


def _digest(backup: Backup) -> str:
    return digest_of_body(asdict(backup))


@contextlib.contextmanager
def _failing() -> Iterator[None]:
    try:
        yield
    except (FatalError, OSError) as error:
        raise LocalError(
            f"force-new failed: {error}", "no data was deleted; run the command again"
        ) from None
