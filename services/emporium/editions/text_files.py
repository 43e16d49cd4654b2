"""Reads text files in the encodings that editors and spreadsheets write."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

from emporium.core.ops.text_files import evident_encoding, normalized

BLANKS: Final = " \t\r"
"""The characters to strip from both ends of a line or a field. Other white space can be part of a
title."""

_WORKBOOKS: Final = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
# Bytes that rule out Windows-1252: four non-ASCII bytes in a row, which suggest a non-Latin script,
# or a UTF-8 letter or punctuation mark, which suggests mixed encodings.
_NOT_WESTERN: Final = re.compile(rb"[\x80-\x9f\xa1-\xff]{4}|[\xc2\xc3][\x80-\xbf]|\xe2[\x80\x82]")
_ADVICE: Final = "save the file as UTF-8 (in a spreadsheet: CSV UTF-8)"


class FileError(ValueError):
    """An item file or a config file is invalid. The message names the file, line and field."""


def read_text(path: str | Path, encoding: str = "", *, option: str = "") -> tuple[str, str]:
    """Read a text file. Returns its text with Unix line ends, and a warning if its encoding had to
    be guessed. `option` is the command-line option that messages recommend for setting the
    encoding. Raises FileError."""
    try:
        data = Path(path).read_bytes()
    except OSError as error:
        raise FileError(f"{path}: {error.strerror or error}") from None
    if data.startswith(_WORKBOOKS):
        raise FileError(f"{path}: this is a workbook or an archive, not text; {_ADVICE}")
    known = encoding or evident_encoding(data)
    try:
        return normalized(data.decode(known or "utf-8")), ""
    except LookupError:
        raise FileError(f"unknown encoding {encoding!r}; use a name such as cp1251") from None
    except UnicodeDecodeError as error:
        line = normalized(data[: error.start].decode(known or "utf-8", "replace")).count("\n") + 1
        position = error.start
    advice = f"{_ADVICE}, or name its encoding with {option}" if option else _ADVICE
    text = data.decode("cp1252", "replace")
    if known or _NOT_WESTERN.search(data) or "\ufffd" in text:
        raise FileError(f"{path}:{line}: the text is not valid {known or 'UTF-8'}; {advice}")
    sample = text[max(position - 15, 0) : position + 15]
    warning = f"line {line} is not UTF-8, so the file was read as Windows-1252: {sample!r}"
    return normalized(text), f"{warning}. If that looks wrong, {advice}"
