"""Writes and reads audit lines. They look like log lines, but no level or rate limit applies."""

from __future__ import annotations

import contextlib
import os
import re
import sys
import threading
from collections import Counter
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Final

from emporium.ops.clock import SYSTEM
from emporium.ops.config._named_tokens import ARCHIVER
from emporium.ops.telemetry import logs

DIRECTORY: Final = "audit"
STARTED: Final = "started"
FINISHED: Final = "finished"
LINE: Final = re.compile(
    r"time=\S+ level=info role=\w+ id=\d+ trace_id=- logger=audit message=(\w+)(?: request=(\w+))?"
)
SUM_MS: Final = 600_000.0
MAX_SUMS: Final = 32
"""The maximum number of separate sums per message and token name. Further events share a sum that
has only the name."""
BULK_RECORDS: Final = 1_000
"""A sum is written early once it has this many records, except for archivers, which read every
row."""
_APPEND: Final = os.O_RDWR | os.O_APPEND | os.O_CREAT
_Fields = tuple[tuple[str, object], ...]
_log = logs.logger("web")


class AuditLog:
    """The audit log of one process. Thread-safe."""

    def __init__(self, role: str, replica: int, output_dir: str) -> None:
        """Lines go to a file in `output_dir`, or without one to standard error."""
        self.path = Path(output_dir, DIRECTORY, f"{role}-{replica}.log") if output_dir else None
        self._format = logs.LineFormatter(role, replica).line
        self._lock = threading.RLock()
        self._sums: dict[tuple[str, object], dict[_Fields, Counter[str]]] = {}

    def count(
        self, message: str, fields: Mapping[str, object], records: int = 0, **details: object
    ) -> bool:
        """Like `write`, for a frequent event. The first with these `fields` is written at once,
        with its `details`. Later events are summed until `flush`, or up to `BULK_RECORDS`."""
        name, kind = fields["name"], tuple(fields.items())
        amounts = +Counter(requests=1, records=records)
        with self._lock:
            sums = self._sums.setdefault((message, name), {})
            if kind not in sums and len(sums) >= MAX_SUMS:
                kind = (("name", name),)
            if kind not in sums:
                line = {**fields, **details, **amounts}
            elif (total := sums[kind] + amounts)["records"] >= BULK_RECORDS and name != ARCHIVER:
                line = {**dict(kind), **total}
            else:
                sums[kind] = total
                return True
            if written := self.write(message, [line]):
                sums[kind] = Counter()
            return written

    def flush(self) -> float:
        """Write the sums, and forget those without events. Returns the time until the next call."""
        with self._lock:
            for (message, name), sums in list(self._sums.items()):
                if not (active := [kind for kind, total in sums.items() if total]):
                    del self._sums[message, name]
                elif self.write(message, ({**dict(kind), **sums[kind]} for kind in active)):
                    self._sums[message, name] = {kind: Counter() for kind in active}
        return SUM_MS

    def write(self, message: str, lines: Iterable[Mapping[str, object]]) -> bool:
        """Write the lines without an fsync, and return whether that succeeded."""
        now, source = SYSTEM.stamp_ms(), ("audit", "info")
        trace = ""  # omitted, because a caller may use its idempotency key as the trace id
        text = "".join(f"{self._format(now, source, trace, message, each)}\n" for each in lines)
        with self._lock:
            if self.path:
                try:
                    _append(self.path, text)
                except OSError as error:
                    _log.error("cannot write the audit file, so its lines follow here: %s", error)
                else:
                    return True
            with contextlib.suppress(OSError, ValueError):
                sys.stderr.write(text)
                sys.stderr.flush()
                return True
        return False


def _append(path: Path, text: str) -> None:
    """Opens the file each time, so that it can be rotated by renaming it."""
    try:
        file = os.open(path, _APPEND, 0o666)
    except FileNotFoundError:
        path.parent.mkdir(mode=0o750, parents=True, exist_ok=True)
        file = os.open(path, _APPEND, 0o666)
    try:
        last = os.pread(file, 1, max(os.lseek(file, 0, os.SEEK_END) - 1, 0))
        torn = last not in b"\n"  # by a full disk or a power cut
        data = b"\n" * torn + text.encode(errors="backslashreplace")
        while data:
            data = data[os.write(file, data) :]
    finally:
        os.close(file)


def unfinished(lines: Iterable[str]) -> set[str]:
    """The requests in these audit lines, oldest first, that started and have no outcome."""
    requests: set[str] = set()
    for found in filter(None, map(LINE.match, lines)):
        (requests.add if found[1] == STARTED else requests.discard)(found[2])
    return requests


def started_request(line: str) -> str:
    """The request whose start this line records, if any."""
    found = LINE.match(line)
    return found[2] if found and found[1] == STARTED else ""
