"""Records to JSON and back: `["Name", field, field, ...]`, nested records likewise.

A record that travels or is stored is a subclass of `Record`. msgspec checks names, field counts and
field types against the annotations, so that a malformed message is a `WireError` which names the
field, never a crash later.
"""

from __future__ import annotations

from typing import Annotated, Any, ClassVar

import msgspec

NEWEST_MESSAGE_VERSION = 11
"""Raised when records are added. Existing records never change, and a new record is sent only to
peers that know it. Two processes agree on the newest version that both know (`net/frames.py`)."""
OLDEST_MESSAGE_VERSION = 3
"""The oldest version that can still be spoken. It follows one release later: while pods are rolled
to a new version and back, both programs must find one in common."""

Int64 = Annotated[int, msgspec.Meta(ge=-(2**62), le=2**62 - 1)]
"""A whole number of a record. A journal keeps 64 bits; one bit is left for sums."""


class WireError(ValueError):
    """Text that is no valid record: what is wrong, and where, in one line."""


class Unsupported(Exception):
    """Intact data that this release does not understand. A replica must not skip it."""


_kinds: dict[str, type[Record]] = {}


class Record(msgspec.Struct, frozen=True, array_like=True, tag=True, forbid_unknown_fields=True):
    """A record with a wire form. The name of its class is its name in the text, so that each name
    exists once: a second class of one name is a ValueError. A field of type `object` holds any
    record, or None."""

    min_level: ClassVar[int] = 1
    """The feature level below which this record is rejected as a request."""

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        if cls.__name__ in _kinds:
            raise ValueError(f"two records are called {cls.__name__}")
        _kinds[cls.__name__] = cls


def to_plain(record: object) -> object:
    """The record as lists, strings and numbers."""
    return msgspec.to_builtins(record)


def from_plain(plain: object) -> Record:
    """The record of which `to_plain` made `plain`. Raises WireError."""
    name = plain[0] if isinstance(plain, (list, tuple)) and plain else None
    if not isinstance(name, str):
        raise WireError(f"expected a record, got {str(plain)[:60]!r}")
    if name not in _kinds:
        raise WireError(f"unknown record {name[:60]!r}")
    try:
        return msgspec.convert(plain, _kinds[name], dec_hook=_any_record)
    except (msgspec.ValidationError, RecursionError) as error:
        raise WireError(f"{name}: {error}") from None


def _any_record(_: type, plain: object) -> Record | None:
    return None if plain is None else from_plain(plain)


_decoder = msgspec.json.Decoder()


def encode_bytes(record: object) -> bytes:
    """The record as compact JSON text in UTF-8, the same for equal records. Raises ValueError for
    what no receiver could read: half a surrogate pair, a number that is NaN or infinite."""
    body = msgspec.json.encode(record)
    if b"null" in body:  # what msgspec writes for NaN, and for None where that is allowed
        decode(body)
    return body


def encode(record: object) -> str:
    """As `encode_bytes`, for what is stored as text."""
    return encode_bytes(record).decode()


def decode(text: str | bytes) -> Record:
    """The record in JSON text, UTF-8 where it is bytes. Raises WireError."""
    try:
        plain = _decoder.decode(text)
    except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
        raise WireError(f"no JSON: {error}"[:200]) from None
    return from_plain(plain)
