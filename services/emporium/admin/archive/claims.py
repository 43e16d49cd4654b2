"""The claims of an archive, which record the store that owns it.

Claims are numbered, and each is created only if its number is free. Of two stores that succeed the
same owner, only one therefore becomes the next owner.
"""

import contextlib
import gzip
import re
import zlib
from typing import Final

import msgspec

from emporium.admin.backup.object_store import Objects, StorageError

PLACE: Final = "ARCHIVE_PLACE"
"""The variable in which the chart names a release's place."""
_PREFIX: Final = "claims"
_NAME: Final = re.compile(r"([0-9]{12})\.json\.gz")


class Claim(msgspec.Struct, frozen=True):
    """A store's title to an archive. It describes the whole line of owners, so that no decision
    needs an earlier claim. Archives store it, so its fields never change."""

    history: str  # where the owner archives; it begins with the id of the owner's catalog group
    place: str  # tells the owner from a copy of its disks; empty if unknown
    predecessor: str  # the history of the former owner
    time: int
    # The end of the owner's ledger at that time. The row is 0 if it had only its initial items.
    row: int
    chain: str
    given_up: dict[str, int]  # the last row of each history that the owner's ledger lacks
    stopped: bool = False  # the owner has stopped, and claims again when it starts


def key_of(number: int) -> str:
    """The key of a claim."""
    return f"{_PREFIX}/{number:012d}.json.gz"


def read_latest(objects: Objects) -> tuple[int, Claim | None]:
    """The number of the latest claim, or 0, and the claim unless it is corrupt. Raises
    StorageError."""
    names = filter(None, map(_NAME.fullmatch, objects.names(_PREFIX)))
    if not (number := max((int(name[1]) for name in names), default=0)):
        return 0, None
    if (data := objects.get(key_of(number))) is None:
        raise StorageError(f"{objects.url}/{key_of(number)}", "NoSuchKey")
    with contextlib.suppress(OSError, EOFError, zlib.error, msgspec.DecodeError):
        return number, msgspec.json.decode(gzip.decompress(data), type=Claim)
    return number, None


def succeed(objects: Objects, number: int, claim: Claim, *, stopped: bool = False) -> None:
    """Write the claim that follows claim `number`, unless another does. Raises StorageError."""
    data = msgspec.json.encode(msgspec.structs.replace(claim, stopped=stopped))
    objects.create(key_of(number + 1), gzip.compress(data, mtime=0))
