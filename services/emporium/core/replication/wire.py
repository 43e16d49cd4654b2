"""Encodes and decodes records as JSON arrays, `["Name", field, ...]`, which may be nested.

A record that is sent or stored is a subclass of `Record`. msgspec checks names, field counts and
field types against the annotations, so that a malformed message is a `WireError` which names the
field, never a crash later.
"""

from typing import Annotated, Any, ClassVar

import msgspec

NEWEST_MESSAGE_VERSION = 15
"""The newest message version that this release supports.

It is incremented when records are added. Existing records never change, and a new record is sent
only to peers that know it. Two processes agree on the newest version that both know
(`net/frames.py`).
"""
OLDEST_MESSAGE_VERSION = 14
"""The oldest supported message version. It is the previous release's newest version, because
both releases need a common version during a rolling upgrade or rollback."""

Int64 = Annotated[int, msgspec.Meta(ge=-(2**62), le=2**62 - 1)]
"""An integer field of a record. The journal stores 64 bits; one bit is left unused, so that the sum
of two fields cannot overflow."""


class WireError(ValueError):
    """The text is not a valid record. The one-line message says what is wrong, and where."""


class Unsupported(Exception):
    """Intact data that this release does not understand. A replica must not skip it."""


_kinds: dict[str, type[Record]] = {}


class _Registering(msgspec.StructMeta):
    """Registers a record class by its tag, which msgspec sets only after `__init_subclass__`."""

    def __init__(self: Any, *_: object, **__: object) -> None:
        tag = self.__struct_config__.tag
        if self.__base__ is not msgspec.Struct and _kinds.setdefault(tag, self) is not self:
            raise ValueError(f"two records are called {tag}")


class Record(
    msgspec.Struct,
    metaclass=_Registering,
    frozen=True,
    array_like=True,
    tag=True,
    forbid_unknown_fields=True,
):
    """The base class of serializable records.

    The tag in the encoded text is the class name, unless a renamed class keeps its stored name as
    `tag`. A second class with the same tag raises ValueError. A field of type `object` holds any
    record, or None.
    """

    min_level: ClassVar[int] = 1
    """The feature level below which this record is rejected as a request."""
    min_version: ClassVar[int] = 0
    """The oldest message version that knows this record, which is not sent to older peers. It is
    needed only for a request or group message that `min_level` does not already restrict."""


def to_plain(record: object) -> object:
    """Convert a record to nested lists, strings and numbers."""
    return msgspec.to_builtins(record)


def from_plain(plain: object) -> Record:
    """Build a record from the form that `to_plain` returns. Raises WireError."""
    record = _any_record(object, plain)
    if record is None:
        raise _no_record(plain)
    return record


def _any_record(_: type, plain: Any) -> Record | None:
    """Build the record whose tag is `plain[0]`, or return None for None. msgspec calls this
    to decode fields of type `object`."""
    if plain is None:
        return None
    try:
        kind = _kinds[plain[0]]
    except LookupError, TypeError:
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
    """Encode a record as compact, deterministic JSON in UTF-8. Raises ValueError for values that no
    receiver could decode: a lone surrogate, NaN or infinity."""
    body = msgspec.json.encode(record)
    if b"null" in body:  # msgspec also writes NaN and infinity as null
        decode(body)
    return body


def encode(record: object) -> str:
    """Like `encode_bytes`, but return a string."""
    return encode_bytes(record).decode()


_DECODE_ERRORS = (msgspec.DecodeError, UnicodeError, RecursionError)
_decoder: msgspec.json.Decoder[Any] = msgspec.json.Decoder(None)
"""A fast decoder for the record classes that this process has decoded so far. Building a decoder
for all classes would cost every process 50 ms, and more classes may be imported at any time."""


def decode(text: str | bytes) -> Record:
    """Decode a record from a JSON string or UTF-8 bytes. Raises WireError."""
    try:
        record: Record | None = _decoder.decode(text)
    except _DECODE_ERRORS:
        record = None
    return _decode_first(text) if record is None else record


def _decode_first(text: str | bytes) -> Record:
    """Decode a text that `_decoder` rejected, and add its record class to `_decoder`.

    Raises WireError if the text is invalid. No lock is needed: if another thread overwrites the new
    decoder, the class is added again with its next record.
    """
    global _decoder  # noqa: PLW0603
    try:
        plain = msgspec.json.decode(text)
    except _DECODE_ERRORS as error:
        raise WireError(f"no JSON: {error}"[:200]) from None
    record = from_plain(plain)
    _decoder = msgspec.json.Decoder(_decoder.type | type(record), dec_hook=_any_record)
    return record
