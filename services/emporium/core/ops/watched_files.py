"""Reloads configuration files that may be replaced while the process runs."""

import threading
import weakref
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from emporium.core.ops.telemetry import logs

_log = logs.logger("reload")
_watched: weakref.WeakValueDictionary[str, WatchedFiles[Any]] = weakref.WeakValueDictionary()


class WatchedFiles[T]:
    """Keeps in `value` the last successful result of `load`, and reloads it when a file changes.
    `problem` says why the files' present content is not in use, and is otherwise empty.
    Thread-safe."""

    def __init__(
        self, what: str, paths: Sequence[str], load: Callable[[], T], fallback: T | None = None
    ) -> None:
        """`load` may raise OSError or ValueError. If the first load fails, `fallback` becomes the
        value. Without a `fallback`, the constructor raises the error."""
        self.what, self._paths, self._load = what, [Path(each) for each in paths], load
        self._lock = threading.Lock()
        self.problem = ""
        self._seen = self._identities() if fallback is None else None
        self.value = load() if fallback is None else fallback
        self.refresh()
        _watched[what] = self

    def refresh(self) -> T:
        """Call `load` if a file has changed or the last load failed, and return `value`."""
        with self._lock:
            seen = self._identities()
            if seen != self._seen or self.problem:
                first, self._seen = self._seen is None, seen
                try:
                    self.value, self.problem = self._load(), ""
                except (OSError, ValueError) as error:
                    if str(error) != self.problem:
                        _log.warning("cannot reload %s: %s", self.what, error)
                    self.problem = str(error)
                else:
                    if not first:
                        _log.info("reloaded %s", self.what)
            return self.value

    def _identities(self) -> list[tuple[int, ...]]:
        return [identity(path) for path in self._paths]


def problems() -> dict[str, str]:
    """Return the last reload error of each `WatchedFiles` in this process, by its name (`what`). An
    empty string means no error."""
    references = _watched.valuerefs()  # a copy, because another thread may add files
    return {each.what: each.problem for reference in references if (each := reference())}


def identity(path: Path) -> tuple[int, ...]:
    """Return a fingerprint that changes whenever the file does; empty if `stat` fails."""
    try:
        stat = path.stat()
    except OSError:
        return ()
    return stat.st_ino, stat.st_size, stat.st_ctime_ns
