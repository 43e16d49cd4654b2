"""Distinguishes a store's first start from a loss of its data."""

import shlex
from pathlib import Path
from time import sleep
from typing import Final

from emporium.admin.archive.archiver import IDLE_MARK_MS
from emporium.admin.archive.choice import Survey
from emporium.admin.archive.layout import Report
from emporium.admin.backup.object_store import Objects
from emporium.core.ops.config.archive_target import is_url
from emporium.local.errors import LocalError

MOUNTED: Final = ".emporium-archive"
"""A file that distinguishes a new archive's directory from the mount point of a missing volume."""
_WATCH_S: Final = 2 * IDLE_MARK_MS // 1000
_POLL_S: Final = 5


class NoArchiveError(LocalError):
    """A directory has no archive. Either the archive is new, or its volume is missing."""


def seems_new(archive: Path, data: Path) -> bool:
    """Whether the archive's directory can be created without asking. Its volume must be present:
    the parent is a mount point, or also has the data directory `data`. Another archive there
    suggests that the name is mistyped."""
    parent = archive.parent
    is_present = parent.is_mount() or (parent == data.parent and parent.is_dir())
    return is_present and not archive.exists() and not any(parent.glob(f"*/{MOUNTED}"))


def has_lost_store(objects: Objects, report: Report) -> bool:
    """Whether the archive may hold a store that should be restored. False only if it is certain
    that no store has archived an order or item change there. Raises LocalError if the archive is
    unreachable, or if a store still writes to it; for an unmarked directory, NoArchiveError."""
    survey = Survey(objects)
    if survey.tips:
        report(f"Watching {objects.url} for {_WATCH_S} s, in case its store is still running.")
        _expect_no_writer(survey)
    elif not (survey.doubts or is_url(objects.url)) and objects.get(MOUNTED) is None:
        raise NoArchiveError(
            f"{objects.url} has no archive, but its volume may not be mounted",
            "mount it; only if this store has never run, create the directory and run"
            f" `touch {shlex.quote(f'{objects.url}/{MOUNTED}')}`",
        )
    return bool(survey.doubts) or any(tip.is_used for tip in survey.tips.values())


def _expect_no_writer(survey: Survey) -> None:
    """Raise LocalError if a history changes while it is watched. Even an idle store regularly
    renews the marker object that records the end of its history. Reading the marker's timestamp
    once would be quicker, but would rely on that store's clock being correct."""
    for _ in range(_WATCH_S // _POLL_S):
        sleep(_POLL_S)
        for name, tip in Survey(survey.objects).tips.items():
            if tip != survey.tips.get(name):
                raise LocalError(
                    f"a running store still writes history {name} to {survey.objects.url}",
                    "give this store an archive of its own, or stop that store if this store is"
                    " to replace it",
                )
