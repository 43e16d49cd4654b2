"""Writes and reads the audit log, which records what each token's holder has done.

Audit lines look like log lines, but no log level or rate limit applies. Frequent events do not get
a line each: they are added up, and each sum is written periodically as one line.
"""

import contextlib
import os
import re
import sys
import threading
from collections import Counter
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Final

from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.config.named_tokens import ARCHIVER
from emporium.core.ops.telemetry import logs

DIRECTORY: Final = "audit"
STARTED: Final = "started"
FINISHED: Final = "finished"
LINE: Final = re.compile(
    r"time=\S+ level=info role=\w+ id=\d+ trace_id=- logger=audit message=(\w+)(?: request=(\w+))?"
)
SUM_MS: Final = 600_000.0
MAX_SUMS: Final = 32
"""The maximum number of sums per message and token name. Each combination of fields has its own
sum. Beyond the limit, new combinations share one sum, whose only field is the token's name."""
BULK_RECORDS: Final = 1_000
"""A sum is written before the next flush once its requests have read this many records. Archivers
are exempt, because they routinely read every ledger row."""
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
        """Like `write`, for a frequent event. The first event with these `fields` is written at
        once, with its `details`. Later events are summed until `flush`, or until their `records`
        (the number of records read) reach `BULK_RECORDS`."""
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
        """Write a line for each sum of events, and forget the sums with no events since their last
        line. Returns the delay until the next flush, in ms."""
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
        # The trace id is omitted, because a client may use its secret idempotency key as that id.
        trace = ""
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
    """Append to the file. It is opened each time, so that it can be rotated by renaming it."""
    try:
        file = os.open(path, _APPEND, 0o666)
    except FileNotFoundError:
        path.parent.mkdir(mode=0o750, parents=True, exist_ok=True)
        file = os.open(path, _APPEND, 0o666)
    try:
        last = os.pread(file, 1, max(os.lseek(file, 0, os.SEEK_END) - 1, 0))
        torn = last not in b"\n"  # a full disk or a power cut has left the last line incomplete
        data = b"\n" * torn + text.encode(errors="backslashreplace")
        while data:
            data = data[os.write(file, data) :]
    finally:
        os.close(file)


def unfinished(lines: Iterable[str]) -> set[str]:
    """The ids of the requests that started but have no outcome. `lines` must be oldest first."""
    requests: set[str] = set()
    for found in filter(None, map(LINE.match, lines)):
        (requests.add if found[1] == STARTED else requests.discard)(found[2])
    return requests


def started_request(line: str) -> str:
    """Return the id of the request whose start this line records; empty for any other line."""
    found = LINE.match(line)
    return found[2] if found and found[1] == STARTED else ""
