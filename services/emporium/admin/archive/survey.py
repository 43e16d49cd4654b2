"""Reads the state of an archive for `ownership.decide`, and watches it for a running store."""

import shlex
from time import monotonic
from typing import Final

from emporium.admin.archive import claims
from emporium.admin.archive.layout import Header, History
from emporium.admin.archive.markers import IDLE_MARK_MS, find_end
from emporium.admin.archive.ownership import Archive, Row
from emporium.admin.backup.object_store import Objects
from emporium.core.contracts.rules.attribute_kinds import time_text
from emporium.core.ops.config.archive_target import is_url
from emporium.core.ops.terminal import plural
from emporium.local.errors import LocalError

MOUNTED: Final = ".emporium-archive"
"""A file that distinguishes a new archive's directory from the mount point of a missing volume."""
QUIET_S: Final = 2 * IDLE_MARK_MS // 1000


class NoArchiveError(LocalError):
    """A directory has no archive. Either the archive is new, or its volume is missing."""


def expect_mounted(objects: Objects) -> None:
    """Raise NoArchiveError for a directory that shows no sign of an archive. It may be a mount
    point, below which orders would be missed, and writes would fill another disk."""
    if not (is_url(objects.url) or History.all(objects)) and objects.get(MOUNTED) is None:
        raise NoArchiveError(
            f"{objects.url}: no archive found",
            "mount its volume, or correct the path; only for a new archive, create the directory"
            f" and run `touch {shlex.quote(f'{objects.url}/{MOUNTED}')}`",
        )


def survey(objects: Objects) -> Archive:
    """Read the latest claim, and then the end of each history. Raises LocalError."""
    expect_mounted(objects)
    number, claim = claims.read_latest(objects)
    tips, doubts = dict[str, Header](), dict[str, str]()
    for history in History.all(objects):
        end, name = find_end(history), history.name
        if end.tip is not None:
            tips[name] = end.tip
        if end.doubt and (end.tip or end.markers):
            doubts[name] = end.doubt
        elif not end.tip and (key := history.any_key()):
            doubts[name] = f"{objects.url}/{key} is corrupt"
        elif not end.tip and not is_url(objects.url) and "ledger" in objects.names(name):
            doubts[name] = f"{objects.url}/{history.ledger.prefix} is empty"

    def holds(name: str, row: Row) -> bool:
        if row.number >= tips[name].last:
            return row.chain == tips[name].chain
        return History(objects, name).chain_at(row.number) == row.chain

    ordered = dict(sorted(tips.items(), key=lambda each: each[1].origin.rank))
    return Archive(objects.url, number, claim, ordered, doubts, holds)


def describe(archive: Archive, name: str) -> str:
    """A one-line description that helps the operator to choose between histories."""
    details, claim = [], archive.claim
    if tip := archive.tips.get(name):
        details += [plural(tip.orders, "order"), f"began at {time_text(tip.origin.time)}"]
        if tip.stamp:
            details.append(f"last change at {time_text(tip.stamp)}")
        if tip.is_partial:
            details.append(f"incomplete with {tip.last:,} of at least {tip.origin.rows:,} rows")
        else:
            details.append(f"complete until {time_text(tip.complete_until)}")
    if claim and name == claim.history:
        details.append(f"claimed at {time_text(claim.time)} with {plural(claim.row, 'row')}")
    elif claim and name in claim.given_up:
        details.append("given up")
    return f"{name}: {', '.join(filter(None, [*details, archive.doubts.get(name)]))}"


class Watch:
    """Tells whether a store writes to an archive. Even an idle store regularly renews its marker.
    Reading the marker's time once would be quicker, but would rely on that store's clock."""

    def __init__(self) -> None:
        self._seen: object = None
        self._since = 0.0
        self.has_changed = False

    def is_quiet(self, archive: Archive) -> bool:
        """Take note of the archive's state, and return whether it is the same as `QUIET_S` ago."""
        if (state := (archive.number, archive.tips)) != self._seen:
            self.has_changed = self._seen is not None
            self._seen, self._since = state, monotonic()
        return monotonic() - self._since >= QUIET_S

    def reset(self) -> None:
        """Start again after an outage, which may also have kept the owner from writing."""
        self._seen = None
