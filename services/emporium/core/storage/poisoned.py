"""Recovers a journal after a failed write or sync (PROTOCOL 1.7).

The kernel marks a page as clean when it fails to write it. Reads still show that page, and later
syncs succeed without writing it. Each file is therefore replaced by a synced copy, and only the
copies are verified. A copy has the same bytes as its original, so an interruption at any point
loses nothing.

After a failed write or sync, the replica leaves a file `poisoned`, which marks the journal as
untrusted and names the last transaction that the replica may have acknowledged. If the journal's
copy contains this transaction, no acknowledged vote or log entry was lost, so the replica remains a
voter.
"""

import contextlib
import errno
import shutil
from pathlib import Path

from emporium.core.ops.errors import Corrupt, JournalError
from emporium.core.ops.files import HIGH_WATER_MARK, JOURNAL, sync_file, sync_folder
from emporium.core.ops.paths import exists
from emporium.core.ops.telemetry import logs
from emporium.core.replication.snapshots.rows import KeysOf
from emporium.core.storage.backup import read_journal
from emporium.core.storage.high_water_mark import Slot, behind, decode
from emporium.core.storage.journal_failures import POISONED
from emporium.core.storage.row_table import Progress

_log = logs.logger("journal")


def reason_in(note: Path) -> str:
    """The first line of a `poisoned` or `conflict` file, whose contents a failing disk may have
    lost. Raises OSError."""
    text = note.read_text(encoding="utf-8", errors="replace").strip("\0 \n")
    return text.partition("\n")[0] or "no reason recorded"


def repair(directory: Path, keys_of: KeysOf, progress: Progress) -> None:
    """Delete the `poisoned` file if a copy of the journal has all acknowledged transactions. Raises
    OSError and JournalError while the disk still fails or is full."""
    note, path = directory / POISONED, directory / JOURNAL
    acknowledged = [slot for slot in map(decode, note.read_bytes().splitlines()) if slot]
    if not acknowledged or not path.stat().st_size:
        return
    reason = reason_in(note)
    progress("copying its journal after a disk error")
    try:
        for file in (path.resolve(), Path(f"{path.resolve()}-wal"), directory / HIGH_WATER_MARK):
            if exists(file):
                _rewrite(file)
        _verify(path, acknowledged, keys_of, progress)
    except Corrupt as error:
        _log.warning("cannot reuse the poisoned journal: %s", error.detail)
        return
    note.unlink()
    sync_folder(directory)
    _log.warning("%s; continuing with a verified copy of the journal", reason)


def _verify(path: Path, acknowledged: list[Slot], keys_of: KeysOf, progress: Progress) -> None:
    """Check that the journal is intact and has all `acknowledged` transactions. Raises Corrupt if
    it fails the check, and JournalError if it could not be checked."""
    report, contents = read_journal(
        path, lambda rows: progress(f"verifying its journal: {rows}"), keys_of, untrusted=True
    )
    if contents is None:
        raise (JournalError if report.inaccessible else Corrupt)(report.problems[-1])
    if problem := behind(acknowledged, contents.state):
        raise Corrupt(problem)


def _rewrite(path: Path) -> None:
    """Replace a file with a synced copy. Raises Corrupt if the device fails during the copy, and
    OSError."""
    copy = path.with_name(f"{path.name}.copy")
    try:
        with path.open("rb") as source, copy.open("wb") as target:
            shutil.copymode(path, copy)
            try:
                # `copyfile` might share the original's disk blocks instead of writing new blocks.
                shutil.copyfileobj(source, target)
            except OSError as error:
                if error.errno == errno.EIO:
                    raise Corrupt(f"{path.name} cannot be copied: {error}") from error
                raise
        sync_file(copy)
        copy.replace(path)
        sync_folder(path.parent)
    finally:
        with contextlib.suppress(OSError):
            copy.unlink()
