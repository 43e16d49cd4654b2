"""Records and finds the end of a history, so that a loss of its newest objects is noticed.

A marker is an archive object that has only a header, which names the last archived row. Object
stores limit the writes and versions of one key, so each marker has a new key, and replaces the
earlier ones by deleting them. Deleted keys slow the listings of a versioned bucket, so each hour
has its own prefix. To find the hour at which to start listing, a reader takes the time of the
recent header in the object `ledger/latest.jsonl.gz`.
"""

import contextlib
from collections import deque
from typing import Final, NamedTuple

from emporium.admin.archive.layout import (
    HOUR_MS,
    BadObject,
    Header,
    History,
    MissingObject,
    encode,
    newest,
    read_header,
)

IDLE_MARK_MS: Final = 10_000
"""How often a new marker confirms that the archive is up to date while nothing is sold."""
_MAX_MARKERS: Final = 1_000  # a history has more markers only if deleting them fails


class End(NamedTuple):
    """The end of a history. `tip` is its newest readable header, and `markers` are the object keys
    of its markers. `doubt` explains why objects after `tip` may be lost, and `latest` is the header
    in the ledger's `latest` object."""

    tip: Header | None
    markers: list[str]
    latest: Header | None
    doubt: str = ""


def find_end(history: History) -> End:
    """Search the history for its newest readable header. Raises LocalError."""
    objects, latest, marker = history.objects, history.ledger.latest(), None
    since = latest.written if latest else 0
    # List again if nothing is found: when the hour changes, the marker can move to a new prefix
    # during the listing.
    keys = list(deque(history.markers(since), _MAX_MARKERS) or history.markers(since))
    doubt = "" if keys else f"the marker in {objects.url}/{history.name}/markers is missing"
    try:
        marker = read_header(objects, keys[-1]) if keys else None
    except MissingObject:
        pass  # a running archiver has just replaced it
    except BadObject as error:
        doubt = str(error)
    tip = history.ledger.tip(newest(marker, latest))
    if doubt:
        tip = newest(tip, *(run.tip() for run in history.bases().values()))
    if tip and tip.complete is None and not keys:
        doubt = "" if latest else f"{objects.url}/{history.ledger.key()} is missing or corrupt"
    return End(tip, keys, latest, doubt)


def follow_end(history: History, known: Header) -> End:
    """Like `find_end`, for a caller that has already seen the marker with the header `known`. It
    usually needs only one request."""
    own = history.marker_key(known)
    prefix, _, name = own.rpartition("/")
    if keys := list(history.markers_in(prefix, name[:-1])):
        with contextlib.suppress(BadObject):
            tip = known if keys[-1] == own else read_header(history.objects, keys[-1])
            return End(tip, keys, known)
    return find_end(history)


def mark(history: History, header: Header, old: End) -> list[str]:
    """Record that the history reaches `header`. Returns the keys of the older markers, which the
    caller should delete."""
    key, data = history.marker_key(header), encode(header, ())
    history.objects.put(key, data)
    latest, hour = old.latest, header.written // HOUR_MS
    if latest is None or latest.complete is None or latest.written // HOUR_MS < hour:
        history.objects.put(history.ledger.key(), data)
    return [each for each in old.markers if each != key]
