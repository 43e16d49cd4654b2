"""Keeps a restored store from starting beside an archive that has changes which it lacks.

A restore or `force-new` forms a new group, to which the old group's proofs (see `proofs`) do not
apply. Its initial rows are therefore compared with the archive before it sells or archives.
"""

import shlex
from collections.abc import Iterator, Sequence
from pathlib import Path

from emporium.admin.archive.choice import Survey
from emporium.admin.archive.gap import gap_in_history
from emporium.admin.archive.layout import History
from emporium.admin.archive.presence import MOUNTED
from emporium.admin.backup.object_store import Objects, open_target
from emporium.admin.inspect.quarantine import outline
from emporium.core.ledger.sales import chain_of, decode_row
from emporium.core.ops.config.archive_target import is_url
from emporium.core.ops.errors import JournalError
from emporium.core.ops.files import JOURNAL
from emporium.core.ops.paths import exists
from emporium.core.storage.backup import decode_backup, read_lines
from emporium.core.storage.data_folder import RESTORE, RESTORED
from emporium.core.storage.journal import RESTORED_ROWS
from emporium.core.storage.row_table import RowsOfFile
from emporium.core.storage.sqlite_access import connect_read_only
from emporium.local.errors import LocalError


def expect_current_restore(target: str, directories: Sequence[Path], restore: str) -> None:
    """Raise LocalError if these catalog replicas are about to form a group that lacks archived
    changes, or if that cannot be determined. `restore` says how to restore the archive instead."""
    directory = next((each for each in directories if _needs_check(each / RESTORE)), None)
    if directory is None:
        return
    # The restored rows become the journal at the first start, even if no group forms then.
    table = RESTORED_ROWS if exists(directory / RESTORED_ROWS) else JOURNAL
    try:
        with open_target(target, patient=True) as objects:
            gaps = list(_gaps(_complete_survey(objects), RowsOfFile(directory / table)))
    except (LocalError, JournalError) as error:
        raise LocalError(
            f"cannot check that the restored store has every archived order: {error}",
            getattr(error, "hint", "") or "try again, or archive to a new prefix",
        ) from None
    _expect_none(target, gaps, restore)


def expect_current_at_new_target(target: str, directories: Sequence[Path], restore: str) -> None:
    """Like `expect_current_restore`, for a restored store that has run without this target. It has
    its data, so it starts if the archive is unreachable."""
    if not any(_needs_check(each / RESTORED) for each in directories):
        return
    outlines = (outline(each, connect_read_only) for each in directories)
    best = max(outlines, key=lambda each: each.rows)
    try:
        with open_target(target) as objects:
            if not best.group or any(each.belongs_to(best.group) for each in History.all(objects)):
                return
            gaps = list(_gaps(Survey(objects), RowsOfFile(best.directory / JOURNAL)))
    except LocalError, JournalError:
        return
    _expect_none(target, gaps, restore)


def archived_after(target: str, directory: Path) -> list[str]:
    """Describe the archived changes that a catalog replica's restored state lacks, one history per
    line. Raises LocalError or JournalError if that cannot be determined."""
    with open_target(target) as objects:
        survey = _complete_survey(objects)
        # Other credentials or another endpoint may lead to an empty bucket of the same name.
        if not survey.tips:
            raise LocalError("no history was found")
        return list(_gaps(survey, RowsOfFile(directory / RESTORED_ROWS)))


def _needs_check(header: Path) -> bool:
    """Whether this header of a restored state exists, and names a group as its source. If it names
    a history instead, the operator has chosen that point of an archive (see `read_archive`)."""
    try:
        return decode_backup(next(read_lines(header), "")).group.isalnum()
    except JournalError, OSError:  # the replica reports an unusable header
        return False


def _complete_survey(objects: Objects) -> Survey:
    """Raises LocalError if a history is unreadable, or the archive's volume may be missing."""
    survey = Survey(objects)
    if unreadable := sorted(survey.doubts.keys() - survey.tips.keys()):
        raise LocalError(
            f"history {survey.describe(unreadable[0])}",
            "repair it; to sell without it, archive to a new prefix, or move it away",
        )
    if not (survey.tips or is_url(objects.url)) and objects.get(MOUNTED) is None:
        raise LocalError(
            f"{objects.url} has no archive",
            "mount its volume; to begin a new archive there, create the directory and run"
            f" `touch {shlex.quote(f'{objects.url}/{MOUNTED}')}`",
        )
    return survey


def _gaps(survey: Survey, rows: RowsOfFile) -> Iterator[str]:
    """Describe what `rows` lack of the same store's histories, newest first."""

    def holds(row: int, chain: str) -> bool:
        text = rows.text(row)
        return text is not None and decode_row(text).chain == chain

    first = rows.text(1)
    for name, tip in reversed(survey.tips.items()):
        history = History(survey.objects, name)
        if not tip.is_used or (first and not holds(1, chain_of(tip.store.base, first))):
            continue
        if not holds(tip.last, tip.chain):
            yield f"History {name}: {gap_in_history(history, tip, holds) or 'unreadable changes'}."
        elif history.branch == 1 or tip.stamp >= tip.origin.time:
            # That store was allowed to sell, so what it lacked of earlier histories was given up.
            return


def _expect_none(target: str, gaps: list[str], restore: str) -> None:
    if gaps:
        problem = f"the restored store lacks changes that {target} has, and would lose them:"
        raise LocalError(
            "\n  ".join([problem, *gaps]),
            f"to keep them, {restore}; to give them up and sell their stock again, archive to a"
            " new prefix, or move the listed histories away",
        )
