"""Lets the standard streams print any string in any encoding.

Messages contain a few non-ASCII characters (…, →, ≤), and file names may not be valid Unicode. If a
stream cannot encode them (`LC_ALL=C`, `PYTHONIOENCODING=ascii`, an old code page), known characters
get ASCII replacements and the others get backslash escapes, so printing never raises an encoding
error.
"""

import codecs
import io
import sys
from typing import Final

ERRORS: Final = "emporium-plain"
PLAIN: Final = {"…": "...", "→": "->", "≤": "<=", "≥": ">=", "─": "-", "│": "|", "├": "|", "└": "`"}
_by_number = codecs.lookup_error("backslashreplace")


def _plain(error: UnicodeError) -> tuple[str | bytes, int]:
    """A codec error handler that replaces the first character that cannot be encoded."""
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
    """Make standard output and standard error replace characters that they cannot encode."""
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors=ERRORS)


def plural(count: int, noun: str, nouns: str = "") -> str:
    """Format a count with its noun, as in `1 order` or `2 orders`. `nouns` overrides the plural."""
    return f"{count} {noun}" if count == 1 else f"{count} {nouns or f'{noun}s'}"
