"""Drops console output that cannot be written, so that printing never fails or blocks."""

import contextlib
import io
import queue
import sys
import threading
from collections.abc import Iterator
from typing import Final, TextIO, cast

from emporium.cli.shared.console import Console
from emporium.core.ops.progress import write_unbuffered

MAX_WAITING: Final = 1_000  # the maximum number of queued writes per stream
_DRAIN_S: Final = 1.0
_LOST: Final = "\nWarning: some output could not be written, and was dropped.\n"


@contextlib.contextmanager
def lossy_output(console: Console) -> Iterator[None]:
    """During a `with` block, drop any output to the console or standard error that cannot be
    written. This applies to all threads."""
    before = console.stream, sys.stderr
    with _LossyStream(console.stream) as output, _LossyStream(sys.stderr) as errors:
        console.stream, sys.stderr = cast("TextIO", output), errors
        try:
            yield
        finally:
            console.stream, sys.stderr = before


class _LossyStream(io.TextIOBase):
    """Writes in its own thread, because a full pipe or a suspended terminal blocks."""

    def __init__(self, stream: TextIO | None) -> None:
        self._stream = stream  # None if the process started with this stream closed
        self._waiting = queue.SimpleQueue[str | None]()
        self._has_lost = False
        self._writer = threading.Thread(target=self._drain, name="output", daemon=True)
        self._writer.start()

    def write(self, text: str) -> int:
        """Queue the text for the writer thread, or drop it if the queue is full."""
        if self._waiting.qsize() < MAX_WAITING:
            self._waiting.put(text)
        else:
            self._has_lost = True
        return len(text)

    def close(self) -> None:
        """Close the stream, and wait up to `_DRAIN_S` for the queued text to be written."""
        super().close()
        self._waiting.put(None)
        self._writer.join(_DRAIN_S)

    def _drain(self) -> None:
        while self._stream and (text := self._waiting.get()) is not None:
            if self._has_lost:
                self._has_lost, text = False, _LOST + text
            try:
                write_unbuffered(self._stream, text)
            except OSError, ValueError:
                self._has_lost = True
