"""The init container that restores one catalog replica from an archive.

Each replica restores for itself. The group forms only if all of them have the same state (PROTOCOL
1.8), and the order group then copies its ledger. Once the group exists, this program does nothing.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Sequence
from pathlib import Path

from emporium.admin._archive_restore import add_options, occasionally, read_archive
from emporium.admin._object_store import open_target
from emporium.admin.backup_job import _remove_abandoned, _scratch
from emporium.admin.replay import read_log
from emporium.local.errors import LocalError
from emporium.ops.config.arguments import _of_kind
from emporium.ops.config.setting_kinds import ADDRESSES
from emporium.ops.errors import FatalError
from emporium.ops.files import JOURNAL, REJOIN, RESTORE
from emporium.ops.telemetry.scrape import read_status
from emporium.storage.data_folder import locked
from emporium.storage.journal import RESTORED_ROWS
from emporium.storage.restore import place


def _is_in_use(data: Path) -> bool:
    """A restore that has not formed a group yet is repeated: its options may have changed."""
    if not (data / JOURNAL).exists():
        return False
    return not (data / RESTORE).exists() or bool(read_log("catalog", data).report.group)


def _restore(given: argparse.Namespace) -> str:
    data: Path = given.data
    data.mkdir(parents=True, exist_ok=True)
    _remove_abandoned(data)
    if _is_in_use(data):
        return "Not restoring: this volume already has a store."
    if any((read_status(str(peer)) or {}).get("group") for peer in given.catalog):
        (data / REJOIN).touch()
        return "Not restoring: the store is running, and this replica will recover from its peers."
    with (
        locked(data),
        _scratch(data) as scratch,
        open_target(given.source, patient=True) as objects,
    ):
        found = read_archive(
            objects, scratch, print, occasionally(print), until=given.until, history=given.history
        )
        store, part = found.tip.store, found.backup.catalog
        if (store.edition, store.price_decimals) != (given.edition, given.price_decimals):
            raise LocalError(
                f"the archive needs edition={store.edition} and priceDecimals="
                f"{store.price_decimals}, but the chart has"
                f" {given.edition} and {given.price_decimals}"
            )
        newest = found.history.ledger.tip() or found.tip
        is_pinned = 0 < given.until < newest.stamp and part.ledger_length < found.tip.last
        if newest.last > found.tip.last and not is_pinned:
            raise LocalError(
                "the archive is still growing, so the replicas would restore different states",
                "stop its store, or set restore.until to a time in the past",
            )
        place(data, part, found.table.replace(data / f"{RESTORED_ROWS}.new"))
    return found.summary()


def main(arguments: Sequence[str] | None = None) -> int:
    """The command line."""
    parser = argparse.ArgumentParser(prog="restore_replica")
    parser.add_argument("source")
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--catalog", type=_of_kind(ADDRESSES), required=True, help="health ports")
    parser.add_argument("--edition", required=True)
    parser.add_argument("--price-decimals", type=int, required=True)
    add_options(parser)
    try:
        print(_restore(parser.parse_args(arguments)))
    except (LocalError, FatalError, OSError) as error:
        print(f"NOT RESTORED: {error}\n{getattr(error, 'hint', '')}".strip(), file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
