"""JSON text as state, hashes and data sets need it: the same for equal values, without blanks."""

from __future__ import annotations

import json
from typing import Any, Final

import msgspec

_any_text: Final = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False).encode
_encode: Final = msgspec.json.Encoder().encode


def dump(value: object) -> str:
    """The text of texts, whole numbers, lists and objects of them. msgspec writes it ten times as
    fast; half a surrogate pair and a number beyond 64 bits it refuses."""
    try:
        return _encode(value).decode()
    except (UnicodeError, OverflowError):
        return _any_text(value)


class BadState(ValueError):
    """A data set or snapshot that can't be loaded. The text says why in one line."""


def load_object(text: str) -> dict[str, Any]:
    """The JSON object in `text`. Raises ValueError for other JSON, and for what is none."""
    plain = json.loads(text)
    if not isinstance(plain, dict):
        raise BadState(f"expected a JSON object, got {text[:40]!r}")
    return plain
