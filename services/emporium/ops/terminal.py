"""Output streams that can print every text, in any encoding.

Messages have a few characters outside of ASCII (…, →, ≤), and names of files may be no text at all.
On a stream that can't show them (`LC_ALL=C`, `PYTHONIOENCODING=ascii`, an old code page) the known
characters are written in ASCII and the others by their numbers, so that no output raises an error.
"""

from __future__ import annotations

import codecs
import io
import sys
from typing import Final

ERRORS: Final = "emporium-plain"
PLAIN: Final = {"…": "...", "→": "->", "≤": "<=", "≥": ">=", "─": "-", "│": "|", "├": "|", "└": "`"}
_by_number = codecs.lookup_error("backslashreplace")


def _plain(error: UnicodeError) -> tuple[str | bytes, int]:
    """An error handler for codecs: the text in place of the characters that can't be encoded."""
    if not isinstance(error, UnicodeEncodeError):
        raise error
    sign = error.object[error.start]
    if sign in PLAIN:
        return PLAIN[sign], error.start + 1
    one = UnicodeEncodeError(
        error.encoding, error.object, error.start, error.start + 1, error.reason
    )
    return _by_number(one)


codecs.register_error(ERRORS, _plain)


def show_everything() -> None:
    """Make standard output and standard error print every text from now on."""
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors=ERRORS)


def plural(count: int, noun: str, nouns: str = "") -> str:
    """`1 order`, `2 orders`."""
    return f"{count} {noun}" if count == 1 else f"{count} {nouns or f'{noun}s'}"
