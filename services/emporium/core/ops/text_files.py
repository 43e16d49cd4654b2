"""Decodes the files that users edit.

A byte order mark of UTF-8 or UTF-16 decides the encoding. Without a mark, a file is UTF-8 unless
the user names another encoding. Nothing is guessed, because no detector can tell code pages apart.
"""

import codecs
import re
from pathlib import Path
from typing import Final

import webencodings

BLANKS: Final = " \t\r"
"""The characters to strip from both ends of a line or a field. Other white space can be part of a
title."""

NOT_UNICODE: Final = "the text is not UTF-8; save the file as UTF-8"

_MARKS: Final = (codecs.BOM_UTF8, codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)
_WORKBOOKS: Final = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
_ADVICE: Final = 'save the file as UTF-8 (in a spreadsheet: "CSV UTF-8")'


class FileError(ValueError):
    """A user's file is invalid. The message names the file, line and field."""


def decoded(data: bytes, encoding: str = "utf-8", errors: str = "strict") -> str:
    """The text of a file, with Unix line ends. `errors` is as for `bytes.decode`. Raises
    UnicodeError."""
    default = webencodings.Encoding(encoding, codecs.lookup(encoding))
    text, _ = webencodings.decode(data, default, errors)
    return _normalized(text)


def is_garbled(text: str) -> bool:
    """Whether text that was decoded with `errors="replace"` had another encoding. UTF-32, and
    UTF-16 without a byte order mark, decode to text with NUL characters."""
    return "\ufffd" in text or "\0" in text


def read_text(path: str | Path, encoding: str = "") -> str:
    """Read a text file. `encoding` is the value of `--encoding`, and is empty where that option
    does not exist. Raises FileError."""
    try:
        data = Path(path).read_bytes()
    except OSError as error:
        raise FileError(f"{path}: {error.strerror or error}") from None
    if data.startswith(_WORKBOOKS):
        raise FileError(f"{path}: this is a workbook or an archive, not text; {_ADVICE}")
    try:
        text = decoded(data, encoding or "utf-8")
    except UnicodeDecodeError as error:
        before = _normalized(error.object[: error.start].decode(error.encoding, "replace"))
        name = encoding if error.encoding == "charmap" else error.encoding.upper()
        cause = f"the text is not valid {name} (byte 0x{error.object[error.start]:02X})"
        example = "cp1252 for Western European Windows (other regions have other code pages)"
    else:
        before, nul, _ = text.partition("\0")
        if not nul:
            return text
        cause = "the text has a NUL character, as in UTF-32, or UTF-16 without a byte order mark"
        example = "utf-16-le"
    line = before.count("\n") + 1
    can_help = encoding == "utf-8" and not data.startswith(_MARKS)  # a mark overrides the option
    option = f", or name its encoding, as in --encoding {example}" if can_help else ""
    raise FileError(f"{path}:{line}: {cause}; {_ADVICE}{option}")


def _normalized(text: str) -> str:
    """The text with Unix line ends, and without repeated byte order marks or an end-of-file
    mark."""
    return re.sub(r"\r+\n|\r", "\n", text).lstrip("\ufeff").removesuffix("\x1a")
