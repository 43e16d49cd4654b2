"""Progress on standard error: one changing line on a terminal, and occasional lines in a log."""

import contextlib
import io
import os
import sys
from typing import ClassVar, Final, TextIO

from emporium.core.ops.clock import SYSTEM

# The minimum time between progress lines in a log file. The interval grows to a tenth of the
# elapsed time, so that a very long run writes few lines.
_LOG_INTERVAL_MS: Final = 5_000
_PIPE_DELAY_MS: Final = 200
_ERASE: Final = "\r\x1b[K"


class ProgressLine:
    """Shows the progress of one job on standard error, ignoring write errors."""

    _is_drawn: ClassVar[bool] = False  # all jobs of a process share the terminal's last line

    def __init__(self) -> None:
        self._began = self._draw_at = SYSTEM.now_ms()
        self._log_at, self._logged = self._began + _LOG_INTERVAL_MS, ""

    def show(self, text: str, *, keep: bool = False) -> None:
        """Report the current step, or erase it if `text` is empty. With `keep`, the step always
        gets a permanent line."""
        now = SYSTEM.now_ms()
        if not text:
            self.erase()
        elif not keep and (columns := _terminal_columns()):
            if now >= self._draw_at:
                ProgressLine._is_drawn = True
                _write(_ERASE + text[: columns - 1])  # a wrapped line could not be erased
        elif (keep or now >= self._log_at) and text != self._logged:
            elapsed = now - self._began
            self._log_at, self._logged = now + max(_LOG_INTERVAL_MS, elapsed / 10), text
            self.erase()
            _write(f"{elapsed / 1000:5.0f} s  {text}\n")

    def make_way(self, stream: TextIO) -> None:
        """Erase the progress line before the caller writes to `stream`. Output that is piped, for
        example to `tee`, reaches the terminal a moment later, so in that case redrawing is delayed
        too."""
        self.erase()
        if _terminal_columns() and not stream.isatty():
            self._draw_at = SYSTEM.now_ms() + _PIPE_DELAY_MS

    @classmethod
    def erase(cls) -> None:
        """Remove the line from the terminal, if it is there."""
        if cls._is_drawn:
            cls._is_drawn = False
            _write(_ERASE)


def _terminal_columns() -> int:
    """Return the width of standard error's terminal, or 0 if standard error is not a terminal that
    can redraw a line."""
    if sys.stderr and os.environ.get("TERM") != "dumb":
        with contextlib.suppress(OSError, ValueError):
            return os.get_terminal_size(sys.stderr.fileno()).columns or 80
    return 0


def _write(text: str) -> None:
    if sys.stderr:  # None if the process started without it
        with contextlib.suppress(OSError, ValueError):
            write_unbuffered(sys.stderr, text)


def write_unbuffered(stream: TextIO, text: str) -> None:
    """Write `text` directly to the stream's file descriptor. A failed buffered write would leave
    text in the buffer, whose flush at exit would fail again and change the exit code."""
    try:
        descriptor = stream.fileno()
    except io.UnsupportedOperation:
        stream.write(text)
        return
    data = text.encode(stream.encoding, stream.errors or "strict")
    while data:
        data = data[os.write(descriptor, data) :]
