"""The init container that restores one catalog replica from an archive.

Each replica restores for itself. The group forms only if all of them have the same state (PROTOCOL
1.8), and the order group then copies its ledger. Once the group exists, `--if-exists` restores
nothing, because a volume that is behind the archive may be merely lagging rather than rolled back.
It only leaves proofs in the volume, with which the leader enforces the archive's rule.

Nothing is archived before the group forms, and it forms only once every replica has started. With
`--if-exists`, a replica that starts late in a first installation therefore finds the same empty
archive as the others.
"""

import argparse
import os
import shutil
import sys
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from time import sleep
from typing import Final

from emporium.admin.archive.claims import PLACE
from emporium.admin.archive.layout import Header
from emporium.admin.archive.ownership import Action
from emporium.admin.archive.restore import Restored, add_options, read_archive, settings_of
from emporium.admin.archive.starting import NOT_COMPARED, await_turn, place_proofs, survey_in_time
from emporium.admin.archive.survey import Watch, survey
from emporium.admin.backup.object_store import Objects, StorageError, open_target
from emporium.admin.backup.scratch import remove_abandoned, scratch_in
from emporium.admin.inspect.quarantine import SET_ASIDE, outline
from emporium.admin.inspect.replay import read_log
from emporium.admin.inspect.rules import broken_rules
from emporium.core.ops.config.arguments import of_kind
from emporium.core.ops.config.setting_kinds import ADDRESSES
from emporium.core.ops.errors import FatalError
from emporium.core.ops.files import JOURNAL, REJOIN, RESTORE
from emporium.core.ops.progress import ProgressLine
from emporium.core.ops.telemetry.scrape import read_status
from emporium.core.storage.data_folder import RESTORED, DataFolder, is_marked, locked, set_aside
from emporium.core.storage.decimals_file import record_decimals
from emporium.core.storage.journal import RESTORED_ROWS
from emporium.core.storage.private_file import record_private
from emporium.core.storage.restore import has_old, place, placed_backup
from emporium.core.storage.sqlite_access import connect_read_only
from emporium.local.errors import LocalError
from emporium.local.private_format import is_private

_OWN: Final = "init-container"
"""The start of the group name that marks a restored state as written by this program, rather than
by `emporium pods place`."""
_PENDING: Final = "init-pending"
"""A marker file. The init container creates it in a volume that has no store, and removes it once a
later run finds a store there. It shows that the volume's journal may never have joined a group."""
_SHUTDOWN_S: Final = 17
"""How long to wait before asking the peers a second time whether they belong to a group. A peer
that still responds then was not merely shutting down."""
_REJOINS: Final = "Not restoring: the store is running, and this replica recovers from its peers."
_RECONCILE: Final = (
    'later changes are lost; follow "What your backend must reconcile" in docs/operating/restore.md'
)
_UNREACHABLE: Final = (
    "The archive may have orders, so keep the restore values. Check that the bucket exists, and"
    " that the catalog's pods can reach its server and may list and read it. The restore is"
    " retried."
)


def _rejoins(given: argparse.Namespace) -> bool:
    """Whether a peer already belongs to a group. If so, also write the `REJOIN` file, which keeps
    this replica from forming a second group."""
    for delay_s in (0, _SHUTDOWN_S) if given.if_exists else (0,):
        sleep(delay_s)
        if not any((read_status(str(peer)) or {}).get("group") for peer in given.catalog):
            return False
    (given.data / REJOIN).touch()
    return True


def _is_in_use(data: Path) -> bool:
    """Whether the volume has a store that must be kept.

    A state that an earlier run of this init container restored is kept only once the replica has
    joined a group. Until then, each new pod decides again whether to restore: the options may have
    changed, or the peers that the replica waits for may have lost their volumes too.
    """
    if placed := placed_backup(data, "catalog"):
        is_own = placed.group.startswith(_OWN)
        return not is_own or ((data / JOURNAL).exists() and _may_have_joined(data))
    names = [each.name for each in data.iterdir()]
    if _PENDING in names and RESTORED not in names and not any(map(SET_ASIDE.fullmatch, names)):
        return has_old(data) and _may_have_joined(data)
    return has_old(data) or DataFolder(data).had_journal


def _may_have_joined(data: Path) -> bool:
    # A fast check that avoids reading a large journal in full.
    if outline(data, connect_read_only).group:
        return True
    report = read_log("catalog", data).report
    return bool(report.group or report.problems)


def _check_headers(given: argparse.Namespace, chosen: Header, tips: Mapping[str, Header]) -> None:
    """Raise LocalError if the archive's headers already rule out the restore, so that no rows are
    downloaded in vain."""
    store = chosen.store
    if (store.edition, store.price_decimals) != (given.edition, given.price_decimals):
        raise LocalError(
            f"the archive needs edition={store.edition} and priceDecimals={store.price_decimals},"
            f" but the chart has {given.edition} and {given.price_decimals}"
        )
    if given.private_unset and is_private(settings_of(chosen, tips)):
        raise LocalError(
            "private is not set, but the archived store is private",
            "set private=true; to make the store public, set private=false",
        )


def _check_state(given: argparse.Namespace, found: Restored) -> None:
    """Raise LocalError if the store must not start from this state. That includes a state that the
    leftover values of an earlier restore choose again, after its store has sold."""
    tips, rows = (
        found.tips if given.until or given.history else {},
        found.backup.catalog.ledger_length,
    )
    if given.archive not in ("", given.source):
        with open_target(given.archive, patient=True) as own:
            tips = {**tips, **survey(own).tips}
    for name, tip in tips.items():
        if tip.origin.rank > found.tip.origin.rank and tip.last > tip.origin.inherited == rows:
            raise LocalError(
                f"this state was restored before, and history {name} has continued from it",
                "set restore.from to its archive, and remove restore.until and restore.history; to"
                f" discard its changes, set restore.history={name} with restore.until",
            )
    if found.tip.last <= found.rows_read and found.history.ledger.tip(found.tip) != found.tip:
        raise LocalError(
            "the archive is still growing, so the replicas would restore different states",
            "stop its store or set restore.until to a past time, then uninstall and install again",
        )


def _check_orders(given: argparse.Namespace, found: Restored | None) -> None:
    """Raise LocalError if the order group has survived with more rows than the archive has. The
    restored catalog would diverge from the order group, for example by expiring a hold that was
    confirmed."""
    field, known = ("ledger_rows", found.rows_kept) if found else ("sales", 0)
    for peer in given.order:
        if (read_status(str(peer)) or {}).get(field, 0) > known:
            raise LocalError(
                f"the order replica at {peer} has changes that the restore would lack",
                "keep its volume; unless the other catalog replicas return, rebuild the catalog as"
                ' in "Replacing a group" in docs/operating/recovery.md',
            )


def _read(given: argparse.Namespace, objects: Objects, scratch: Path) -> Restored | None:
    """Read the archive, or return None if the store is new. Raises LocalError."""
    if given.if_exists or given.archive == given.source:
        _, verdict = await_turn(partial(survey, objects), None, Watch(), print)
        has_seen_store = any((given.data / name).exists() for name in (REJOIN, RESTORE))
        is_expected = has_seen_store or given.until or given.history or not given.if_exists
        if verdict.action is Action.SELL and not is_expected:
            return None
    return read_archive(
        objects,
        scratch,
        print,
        ProgressLine().show,
        until=given.until,
        history=given.history,
        check=partial(_check_headers, given),
    )


def _restore(given: argparse.Namespace) -> str:
    data: Path = given.data
    data.mkdir(parents=True, exist_ok=True)
    remove_abandoned(data)
    if is_marked(data) or _is_in_use(data):
        (data / _PENDING).unlink(missing_ok=True)
        return "Not restoring: this volume already has a store."
    (data / _PENDING).touch()
    if _rejoins(given):
        return _REJOINS
    with (
        locked(data),
        scratch_in(data) as scratch,
        open_target(given.source, patient=True) as objects,
    ):
        # Ask the peers again after reading the archive. The first attempt may have been blocked,
        # because NetworkPolicies take a moment to admit a new pod.
        try:
            found = _read(given, objects, scratch)
        except LocalError:
            if _rejoins(given):
                return _REJOINS
            raise
        if _rejoins(given):
            return _REJOINS
        _check_orders(given, found)
        if found is None:
            return f"Not restoring: {objects.url} has nothing to restore, so this is a new store."
        _check_state(given, found)
        if has_old(data):  # a journal that never joined a group
            shutil.rmtree(set_aside(data))
        table = found.table.replace(data / f"{RESTORED_ROWS}.new")
        record_decimals(data, given.price_decimals)
        # Do not mark the volume as private, so that the chart's value `private` alone decides
        # whether the restored store requires tokens.
        record_private(data, private=False)
        catalog = found.backup.catalog
        place(data, replace(catalog, group=f"{_OWN}-{catalog.group}"), table)
    warnings = [*broken_rules(catalog.head), _RECONCILE]
    return "\nWarning: ".join([f"Restored. {found.summary()}", *warnings])


def _place_proofs(given: argparse.Namespace) -> None:
    """Keep the replica from selling before the store's own archive allows it."""
    archive = None
    if outline(given.data, connect_read_only).group:
        try:
            archive = survey_in_time(given.archive)
        except LocalError as error:
            print(f"Warning: {NOT_COMPARED}: {error}")
    place_proofs(archive, given.data, os.environ.get(PLACE, ""))


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the init container, and return the exit status."""
    parser = argparse.ArgumentParser(prog="restore_replica")
    parser.add_argument("source")
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--catalog", type=of_kind(ADDRESSES), required=True, help="health ports")
    parser.add_argument("--edition", required=True)
    parser.add_argument("--price-decimals", type=int, required=True)
    parser.add_argument("--archive", default="", help="where the restored store will archive")
    # The chart passes the following options as environment variables.
    parser.add_argument(
        "--order", type=of_kind(ADDRESSES), default=os.environ.get("RESTORE_ORDER") or ()
    )
    parser.add_argument(
        "--if-exists", action="store_true", default=os.environ.get("RESTORE_IF_EXISTS") == "true"
    )
    parser.set_defaults(private_unset=os.environ.get("RESTORE_PRIVATE_UNSET") == "true")
    add_options(parser)
    try:
        print(_restore(given := parser.parse_args(arguments)))
        if given.archive:
            _place_proofs(given)
    except (LocalError, FatalError, OSError) as error:
        print(f"NOT RESTORED: {error}\n{getattr(error, 'hint', '')}".strip(), file=sys.stderr)
        if isinstance(error, StorageError):
            print(_UNREACHABLE, file=sys.stderr)
        return 1
    return 0
