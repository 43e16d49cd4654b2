"""Lets read-only commands use a journal of format 1 through a temporary converted copy."""

import atexit
import shutil
import sqlite3
import tempfile
from dataclasses import replace
from pathlib import Path

from emporium.core.ledger.sales import keys_of_rows
from emporium.core.migrations import journal_1
from emporium.core.migrations.translation import translate
from emporium.core.ops.errors import Corrupt, JournalError
from emporium.core.ops.files import JOURNAL
from emporium.core.ops.paths import exists
from emporium.core.storage.backup import JournalReport, read_journal
from emporium.core.storage.journal_failures import POISONED
from emporium.core.storage.journal_rows import Contents
from emporium.core.storage.row_table import Progress


def read_any_journal(
    path: Path, show_rows: Progress | None = None
) -> tuple[JournalReport, Contents | None]:
    """Read and check a journal like `read_journal`, but also accept format 1. For that format, the
    returned report has the path of a converted copy, which is deleted when the process exits."""
    report, contents = read_journal(path, show_rows, keys_of_rows)
    if report.format_version != journal_1.VERSION:
        return report, contents
    directory = Path(report.path).parent
    if exists(directory / POISONED):
        return replace(report, problems=report.problems[:1], inaccessible=False), None
    try:
        copy = Path(tempfile.mkdtemp(prefix="emporium-"), JOURNAL)
        atexit.register(shutil.rmtree, copy.parent, ignore_errors=True)
        translate(directory, copy, show_rows or (lambda _: None))
    except Corrupt as error:
        return replace(report, problems=(error.detail,), inaccessible=False), None
    except (JournalError, sqlite3.Error, OSError) as error:
        problem = f"cannot convert the format 1 journal to a temporary copy in TMPDIR: {error}"
        return replace(report, problems=(problem,), inaccessible=True), None
    return read_journal(copy, show_rows, keys_of_rows)
