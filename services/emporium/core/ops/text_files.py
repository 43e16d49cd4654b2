"""Decodes files that users edit, in the encodings that editors and shells write."""

from __future__ import annotations

import codecs
import re
from typing import Final

# Byte order marks. UTF-32 comes first, because its little-endian mark starts with UTF-16's mark.
_MARKS: Final = (
    ((codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE), "utf-32"),
    ((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE), "utf-16"),
    ((codecs.BOM_UTF8,), "utf-8"),
)


def decoded(data: bytes) -> str:
    """Decode and normalize a file's bytes. Invalid bytes become U+FFFD instead of raising an error,
    so a comment in another encoding does not make the file unusable."""
    return normalized(data.decode(evident_encoding(data) or "utf-8", "replace"))


def evident_encoding(data: bytes) -> str:
    """Detect the encoding from a byte order mark or UTF-16's zero bytes; empty if unknown."""
    for marks, encoding in _MARKS:
        if data.startswith(marks):
            return encoding
    if data[1:4:2] == b"\0\0":
        return "utf-16-le"
    return "utf-16-be" if data[0:4:2] == b"\0\0" else ""


def normalized(text: str) -> str:
    """The text with Unix line ends, and without byte order and end-of-file marks."""
    return re.sub(r"\r+\n|\r", "\n", text).lstrip("\ufeff").removesuffix("\x1a")
