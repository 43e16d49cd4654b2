"""Finds a replica's quarantined journals, and tells which of them an operator has superseded.

A journal is quarantined by moving it to a directory `set-aside-N`. That happens after a fault, when
the journal may still be needed for recovery. It also happens when an operator deliberately replaces
(*supersedes*) its group with `restore` or `group force-new`.

The reason is not recorded, so this module infers it. Both commands write the initial state of a new
group to the file `restore`, which becomes `restore.used` once it has been used. The new group's
bootstrap entry (its first log entry) has the digest of that state, which identifies the new group's
journals. The new group supersedes every other group in the directory, except an order group that
later formed without an operator.

This module's source also runs in pods of another release (`in_pod`), so it imports nothing from
Emporium.
"""

import contextlib
import hashlib
import json
import re
import sqlite3
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

SET_ASIDE = re.compile(r"set-aside-([0-9]+)")
SUPERSEDED = "superseded"
"""A file with the ids of superseded groups. `emporium pods pull` writes it instead of copying those
groups' journals."""
Connect = Callable[[Path], sqlite3.Connection]
_OUTLINE = """
SELECT bootstrap, last_index, (SELECT coalesce(max(number), 0) FROM rows),
    (SELECT text FROM documents WHERE name = 'bootstrap entry') FROM state
"""


class Outline(NamedTuple):
    """An unverified summary of a journal, read in constant time."""

    directory: Path
    group: str = ""  # empty if the journal is missing, unreadable or in no group
    last_index: int = 0
    rows: int = 0
    # The digest of the group's initial state. It is empty if the bootstrap entry contains the state
    # itself instead of a digest.
    digest: str = ""


def outline(directory: Path, connect: Connect) -> Outline:
    """Summarize the journal in `directory`."""
    try:
        with contextlib.closing(connect(directory / "journal.sqlite")) as connection:
            group, last_index, rows, entry = connection.execute(_OUTLINE).fetchone()
        digest = json.loads(json.loads(entry)[4]).get("data_digest", "")
        return Outline(directory, str(group), int(last_index), rows, digest)
    except sqlite3.Error, OSError, ValueError, TypeError, LookupError:
        return Outline(directory)


def quarantined(
    directory: Path, connect: Connect, *, interrupted: bool = False, earlier: Path | None = None
) -> tuple[list[Outline], set[str]]:
    """Return the quarantined journals that are not superseded, oldest first, and the ids of the
    superseded groups.

    Pass `interrupted` if a `force-new` is unfinished. The state that it has written to `restore`
    may then be incomplete, so it supersedes nothing yet.

    Pass `earlier`, the journal that a pending restore has quarantined, for the result from before
    that restore.
    """
    names = (SET_ASIDE.fullmatch(path.name) for path in directory.glob("set-aside-*"))
    ordered = sorted(filter(None, names), key=lambda name: int(name[1]))
    found = [outline(directory / name[0], connect) for name in ordered]
    found = [each for each in found if each.directory != earlier]
    noted = set[str]()
    with contextlib.suppress(OSError):
        noted.update((directory / SUPERSEDED).read_text("ascii", "replace").split())
    if not found:
        return [], noted
    live = outline(earlier or directory, connect)
    is_placed = not (interrupted or earlier) and (directory / "restore").exists()
    current = [live] if live.digest or is_placed else _since_placement([*found, live], directory)
    groups = {each.group for each in current} - {""}
    kept = [each for each in found if each in current or each.group in groups]
    return kept, noted | ({each.group for each in found} - groups - {""})


def _since_placement(journals: list[Outline], directory: Path) -> list[Outline]:
    """The journals that the last restore or `force-new` has not superseded. The last of `journals`
    is the live journal, which is not quarantined."""
    used = _used_digest(directory / "restore.used")
    for position, each in reversed(list(enumerate(journals))):
        if each.digest and used in (None, "", each.digest):
            return [each, *(later for later in journals[position:] if not later.digest)]
    return journals if used is None else journals[-1:]


def _used_digest(path: Path) -> str | None:
    """The digest of the state in a `restore.used` file, as the bootstrap entry of the restored
    group has it (see `storage.restore.restore_bootstrap`). None if the file is missing, and empty
    if it is unreadable."""
    try:
        with path.open("rb") as file:
            data = json.dumps({"restored": json.loads(file.readline())["body"]["head"]})
    except FileNotFoundError:
        return None
    except OSError, ValueError, TypeError, LookupError:
        return ""
    return hashlib.blake2b(data.encode(), digest_size=16).hexdigest()
