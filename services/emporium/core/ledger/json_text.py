"""Compact, deterministic JSON for snapshots, hashes and data sets."""

import json
from collections.abc import Container
from typing import Any, Final

import msgspec

from emporium.core.replication.feature_levels import levels, unsupported

_any_text: Final = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False).encode
_encode: Final = msgspec.json.Encoder().encode


def dump(value: object) -> str:
    """Encode strings, integers, lists and objects as JSON without whitespace. msgspec is ten times
    as fast as `json`, which is the fallback for lone surrogates and integers beyond 64 bits."""
    try:
        return _encode(value).decode()
    except UnicodeError, OverflowError:
        return _any_text(value)


class BadState(ValueError):
    """A data set or snapshot cannot be loaded. The message gives the reason in one line."""


def load_object(text: str) -> dict[str, Any]:
    """Parse a JSON object. Raises ValueError for invalid JSON or any other JSON value."""
    plain = json.loads(text)
    if not isinstance(plain, dict):
        raise BadState(f"expected a JSON object, got {text[:40]!r}")
    return plain


def check_snapshot_layout(
    plain: dict[str, Any], version: int, keys: Container[str], ledger_key: str
) -> None:
    """Raise Unsupported for a snapshot with an unknown feature level, a version other than
    `version`, or a JSON key outside `keys`. Also raise it if `plain[ledger_key]` has more than its
    two fields, the ledger's length and hash. Raises KeyError."""
    levels.of_document(plain)
    if plain["version"] != version:
        raise unsupported.unknown("snapshot version", plain["version"])
    unsupported.check_keys("snapshot", plain, keys)
    match plain[ledger_key]:
        case [int(), *_] as position:
            unsupported.check_fields(repr(ledger_key), position, 2)
