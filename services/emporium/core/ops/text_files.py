"""Decodes the files that users edit.

A byte order mark of UTF-8 or UTF-16 decides the encoding. Without a mark, a file is UTF-8 unless
the user names another encoding. Nothing is guessed, because no detector can tell code pages apart.
"""

import codecs
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import webencodings

BLANKS: Final = " \t\r"
"""The characters to strip from both ends of a line or a field. Other white space can be part of a
title."""

NOT_UNICODE: Final = "the text is not UTF-8; save the file as UTF-8"

MAX_BYTES: Final = 500_000_000
MAX_LINE_CHARACTERS: Final = 1 << 26  # a product's description may embed images

_CHUNK_BYTES: Final = 1 << 22
_END_OF_FILE: Final = "\x1a"
_NUL: Final = "the text has a NUL character, as in UTF-32, or UTF-16 without a byte order mark"
_MARKS: Final = (codecs.BOM_UTF8, codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)
_WORKBOOKS: Final = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
_ADVICE: Final = 'save the file as UTF-8 (in a spreadsheet: "CSV UTF-8")'


class FileError(ValueError):
    """A user's file is invalid. The message names the file, line and field."""


def decoded(data: bytes, encoding: str = "utf-8", errors: str = "strict") -> str:
    """The text of a file, with Unix line ends. `errors` is as for `bytes.decode`. Raises
    UnicodeError."""
    text, _ = webencodings.decode(data, _encoding(encoding), errors)
    return _with_unix_ends(text).lstrip("\ufeff").removesuffix(_END_OF_FILE)


def is_garbled(text: str) -> bool:
    """Whether text that was decoded with `errors="replace"` had another encoding. UTF-32, and
    UTF-16 without a byte order mark, decode to text with NUL characters."""
    return "\ufffd" in text or "\0" in text


def read_text(path: str | Path) -> str:
    """Read a text file. Raises FileError."""
    return "\n".join(read_lines(path))


def read_lines(path: str | Path, encoding: str = "") -> Iterator[str]:
    """Yield a text file's lines while reading it; a final line end adds an empty line.

    `encoding` is the value of `--encoding`, and is empty where that option does not exist. Raises
    FileError.
    """
    decoder = webencodings.IncrementalDecoder(_encoding(encoding or "utf-8"), "strict")
    number, rest, start = 1, "", b""

    def undecodable(before: str, cause: str, example: str) -> FileError:
        line = number + _with_unix_ends(before).count("\n")
        can_help = encoding == "utf-8" and not start.startswith(_MARKS)  # a mark overrides it
        option = f", or name its encoding, as in --encoding {example}" if can_help else ""
        return FileError(f"{path}:{line}: {cause}; {_ADVICE}{option}")

    for data in _chunks(path):
        if (start := start or data[:4]).startswith(_WORKBOOKS):
            raise FileError(f"{path}: this is a workbook or an archive, not text; {_ADVICE}")
        if encoding and not start.startswith(_MARKS) and _garbles_utf_8(encoding, data):
            raise FileError(f"{path}: the text is UTF-8, not {encoding}; omit --encoding")
        try:
            text = rest + decoder.decode(data, final=not data)
        except UnicodeDecodeError as error:
            before = rest + error.object[: error.start].decode(error.encoding, "replace")
            name = encoding if error.encoding == "charmap" else error.encoding.upper()
            cause = f"the text is not valid {name} (byte 0x{error.object[error.start]:02X})"
            example = "cp1252 for Western European Windows (other regions have other code pages)"
            raise undecodable(before, cause, example) from None
        if "\0" in text:
            raise undecodable(text.partition("\0")[0], _NUL, "utf-16-le")
        text = text.lstrip("\ufeff") if number == 1 else text
        # A carriage return at the end of a chunk may belong to a line feed in the next.
        complete = text.rstrip("\r") if data else text
        *lines, rest = _with_unix_ends(complete).split("\n")
        rest += text[len(complete) :]
        yield from lines
        number += len(lines)
        if len(rest) > MAX_LINE_CHARACTERS:
            cause = f"the line has more than {MAX_LINE_CHARACTERS:,} characters"
            raise FileError(f"{path}:{number}: {cause}")
    yield rest.removesuffix(_END_OF_FILE)


def _garbles_utf_8(encoding: str, data: bytes) -> bool:
    """Whether `data` is UTF-8 beyond ASCII, and `encoding` makes a character of every byte."""
    try:
        text, size = codecs.utf_8_decode(data)
    except UnicodeDecodeError:
        return False
    return len(text) < size == len(data[:size].decode(encoding, "replace"))


def _chunks(path: str | Path) -> Iterator[bytes]:
    """Yield a file's bytes, and then an empty chunk. Raises FileError."""
    size = 0
    try:
        with Path(path).open("rb") as file:
            while data := file.read(_CHUNK_BYTES):
                if (size := size + len(data)) > MAX_BYTES:
                    raise FileError(f"{path}: the file is larger than {MAX_BYTES // 10**6} MB")
                yield data
    except OSError as error:
        raise FileError(f"{path}: {error.strerror or error}") from None
    yield b""


def _encoding(name: str) -> webencodings.Encoding:
    # Python's incremental UTF-16 decoder requires a byte order mark, which overrides the name.
    codec = codecs.lookup("utf-16-le" if codecs.lookup(name).name == "utf-16" else name)
    return webencodings.Encoding(name, codec)


def _with_unix_ends(text: str) -> str:
    return re.sub(r"(?<!\r)\r++\n", "\n", text).replace("\r", "\n") if "\r" in text else text
