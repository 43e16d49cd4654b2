"""The user's cache folder: results of long steps, by a hash of their inputs."""

import fcntl
import hashlib
import os
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

IMAGES, BINARIES = "images", "k8s"
"""The areas of the cache."""


def cache_folder(area: str = IMAGES) -> Path:
    """$XDG_CACHE_HOME/emporium/AREA, or below ~/.cache; it is created if it doesn't exist."""
    home = os.environ.get("XDG_CACHE_HOME", "")
    folder = (Path(home) if home else Path.home() / ".cache") / "emporium" / area
    folder.mkdir(parents=True, exist_ok=True)
    return folder


def key_of(*parts: str | bytes) -> str:
    """A short hash of the inputs."""
    total = hashlib.sha256()
    for part in parts:
        data = part.encode() if isinstance(part, str) else part
        total.update(len(data).to_bytes(8, "big") + data)
    return total.hexdigest()[:12]


def provide(name: str, what: str, make: Callable[[Path], None], area: str = IMAGES) -> Path:
    """The folder `name`; if it doesn't exist, `make` fills a new one, which gets the name
    afterwards."""
    place = cache_folder(area) / name
    if place.exists():
        return place
    with only_one(name, area):
        if not place.exists():
            print(f"Preparing {what} in {place} ...", file=sys.stderr)
            with tempfile.TemporaryDirectory(
                prefix="unfinished-", dir=cache_folder(area)
            ) as folder:
                made = Path(folder) / "made"
                made.mkdir()
                make(made)
                made.rename(place)
    return place


@contextmanager
def only_one(name: str, area: str = IMAGES, what: str = "") -> Iterator[None]:
    """Hold a lock, for which another build waits. `what` describes it to the user."""
    with (cache_folder(area) / f"{name}.lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            print(f"Waiting for another process to finish with {what or name} ...", file=sys.stderr)
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield
