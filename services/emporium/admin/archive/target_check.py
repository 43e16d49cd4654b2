"""Tests an archive target's behavior with a temporary object, `check/TIME-RANDOM`."""

import re
import secrets
from collections.abc import Callable
from time import sleep, time
from typing import Final

from emporium.admin.backup.object_store import Objects, StorageError, Throttled

PREFIX: Final = "check"
MAX_LEFT: Final = 16  # limit on leftover test objects; far above the number of concurrent checks
ABANDONED_S: Final = 3600
REWRITE_S: Final = 1.1
_NAME: Final = re.compile(r"[0-9]{12}-[0-9a-f]{16}")
_DATA: Final = bytes(range(256))


def check_target(objects: Objects) -> str:
    """Test the target. Raises StorageError if it is unusable. If it has a problem that does not
    prevent archiving, returns a description that is safe to publish. Otherwise returns ""."""
    now = int(time())
    left = list(filter(_NAME.fullmatch, objects.names(PREFIX)))
    old = [name for name in left if name < f"{now - ABANDONED_S:012d}"] or left[:-MAX_LEFT]
    if old and (undeleted := _delete(objects, old)):
        # Reuse a leftover object, because a new one could not be deleted either.
        return _probe(objects, old[0], is_new=False) or undeleted
    name = f"{now:012d}-{secrets.token_hex(8)}"
    try:
        problem = _probe(objects, name, is_new=True)
    finally:
        undeleted = _delete(objects, [name])
    return problem or undeleted


def _probe(objects: Objects, name: str, *, is_new: bool) -> str:
    key = f"{PREFIX}/{name}"
    if objects.get(f"{key}-absent") is not None or (is_new and not objects.create(key, _DATA)):
        fault = "it reports objects that do not exist"
    elif objects.get(key) != _DATA:
        fault = "it does not return what was written"
    elif (
        PREFIX not in objects.names("")
        or name not in objects.names(PREFIX, after=name[:-1])
        or name in objects.names(PREFIX, after=name)
    ):
        fault = "its listings are incorrect"
    elif _rewrite(lambda: objects.create(key, _DATA)):
        return "its target ignores If-None-Match, so a delayed upload can overwrite newer rows"
    else:
        return ""
    raise StorageError(objects.url, fault)


def _delete(objects: Objects, names: list[str]) -> str:
    keys, problem = [f"{PREFIX}/{name}" for name in names], "its target does not delete objects"
    try:
        _rewrite(lambda: objects.delete(keys))
        return "" if objects.get(keys[0]) is None else problem
    except StorageError as error:
        return f"{problem} ({error.code})"


def _rewrite[T](write: Callable[[], T]) -> T:
    """Retry a throttled write. R2 and Google Cloud Storage allow one write per second to a key."""
    try:
        return write()
    except Throttled:
        sleep(REWRITE_S)
        return write()
