"""Records to JSON and back: `["Name", field, field, ...]`, nested records likewise.

A record that travels or is stored is a subclass of `Record`. msgspec checks names, field counts and
field types against the annotations, so that a malformed message is a `WireError` which names the
field, never a crash later.
"""

from __future__ import annotations

from typing import Annotated, Any, ClassVar

import msgspec

NEWEST_MESSAGE_VERSION = 12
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
    min_version: ClassVar[int] = 0
    """The first message version that knows a request or group message that needs no new level."""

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
    record = _any_record(object, plain)
    if record is None:
        raise _no_record(plain)
    return record


def _any_record(_: type, plain: Any) -> Record | None:
    """Convert the value of an `object` field."""
    if plain is None:
        return None
    try:
        kind = _kinds[plain[0]]
    except (LookupError, TypeError):
        raise _no_record(plain) from None
    try:
        return msgspec.convert(plain, kind, dec_hook=_any_record)
    except (msgspec.ValidationError, RecursionError) as error:
        raise WireError(f"{kind.__name__}: {error}") from None


def _no_record(plain: object) -> WireError:
    match plain:
        case [str(name), *_]:
            return WireError(f"unknown record {name[:60]!r}")
    return WireError(f"expected a record, got {str(plain)[:60]!r}")


def encode_bytes(record: object) -> bytes:
    """The record as compact JSON text in UTF-8, the same for equal records. Raises ValueError for
    what no receiver could read: half a surrogate pair, a number that is NaN or infinite."""
    body = msgspec.json.encode(record)
    if b"null" in body:  # msgspec also writes NaN and infinity as null
        decode(body)
    return body


def encode(record: object) -> str:
    """As `encode_bytes`, for what is stored as text."""
    return encode_bytes(record).decode()


_DECODE_ERRORS = (msgspec.DecodeError, UnicodeError, RecursionError)
_decoder: msgspec.json.Decoder[Any] = msgspec.json.Decoder(None)
"""Decodes the union of the classes that this process has met. A union of all classes would cost
every process 50 ms, and more classes may be imported at any time."""


def decode(text: str | bytes) -> Record:
    """The record in JSON text, UTF-8 where it is bytes. Raises WireError."""
    try:
        record: Record | None = _decoder.decode(text)
    except _DECODE_ERRORS:
        record = None
    return _decode_first(text) if record is None else record


def _decode_first(text: str | bytes) -> Record:
    """Decode the first record of its class, or raise the WireError that explains the text. If
    another thread overwrites the new decoder, the class is added again with its next record."""
    global _decoder  # noqa: PLW0603
    try:
        plain = msgspec.json.decode(text)
    except _DECODE_ERRORS as error:
        raise WireError(f"no JSON: {error}"[:200]) from None
    record = from_plain(plain)
    _decoder = msgspec.json.Decoder(_decoder.type | type(record), dec_hook=_any_record)
    return record
