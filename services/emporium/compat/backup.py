"""Preserves `runtime.backup.read_journal` of release 0.1.0, whose return type has since changed."""

from __future__ import annotations

from pathlib import Path

from emporium._core.ops.errors import Corrupt
from emporium._core.storage import backup
from emporium._core.storage.journal_rows import Contents


def read_journal(path: Path) -> Contents:
    """Read the journal at `path`, and return its contents. Raises Corrupt."""
    report, contents = backup.read_journal(path)
    if contents is None:
        raise Corrupt("; ".join(report.problems))
    return contents
