"""Validates and escapes the titles, topics and ids in files, requests and messages.

A valid string has no control characters (C0, and C1 with NEL), no line or paragraph separators, and
no lone surrogates, which have no form in UTF-8. So it never ends a line of a log and never starts
an escape sequence of a terminal. The set is fixed, because `str.isprintable` depends on the Unicode
version of Python, and two replicas may run different versions.

Bidirectional formatting characters are allowed, because titles in Hebrew and Arabic have them. They
could change how a line of a log reads, so `in_a_line` escapes them.
"""

import re
from collections.abc import Sequence
from typing import Final

_MAX_NAMED: Final = 20
NO_TEXT: Final = "\\x00-\\x1f\\x7f-\\x9f\\u2028\\u2029"
"""The forbidden characters, for a regex character class. It omits the surrogates, which UTF-8
cannot encode."""
PATTERN: Final = f"^[^{NO_TEXT}]*$"
"""The pattern of a valid string, for JSON Schema."""
RULE: Final = "without control characters or line breaks"
ITEM_ID_PATTERN: Final = "[A-Za-z0-9][A-Za-z0-9._-]{0,63}"
KEY_FORM: Final = re.compile(r"[A-Za-z0-9._:-]{16,128}")
"""The form of an idempotency key."""
KEY_RULE: Final = "must be 16 to 128 characters from A-Z a-z 0-9 . _ : -"
_FORBIDDEN: Final = re.compile(f"[{NO_TEXT}\ud800-\udfff]")
_ESCAPED: Final = re.compile(f"[{NO_TEXT}\ud800-\udfff\u202a-\u202e\u2066-\u2069]")
_NAMED: Final = {"\n": "\\n", "\t": "\\t", "\r": "\\r"}


def is_text(value: str, longest: int) -> bool:
    """Whether `value` has 1 to `longest` characters, none of which is forbidden."""
    return 0 < len(value) <= longest and not _FORBIDDEN.search(value)


def in_a_line(value: str) -> str:
    """`value`, with the characters escaped that could end a line or change how it reads."""
    return _ESCAPED.sub(_escape, value)


def _escape(match: re.Match[str]) -> str:
    return _NAMED.get(match[0], f"\\u{ord(match[0]):04x}")


def listed(names: Sequence[str]) -> str:
    """Join item ids for a message, and truncate a long list."""
    more = f" and {len(names) - _MAX_NAMED:,} more" if names[_MAX_NAMED:] else ""
    return ", ".join(names[:_MAX_NAMED]) + more
