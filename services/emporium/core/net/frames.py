"""The wire format of internal connections: framing, the handshake and message authentication.

A frame is a 4-byte big-endian length, a 32-byte message authentication code (MAC), and a body of
records as JSON lines. The first three frames of a connection are the handshake, and have no MAC:

    acceptor                                    connector
    Challenge(newest, oldest, who, nonce) ->
                                          <-    Introduction(version, who, nonce, proofs)
    Welcome(proof)                        ->              or Rejected(reason), and the end

Each side proves that it knows the secret with an HMAC-SHA256 over both nonces and both names, so a
recorded proof cannot be replayed. The connector sends one proof per secret (two during a rotation),
and the acceptor uses its newest secret that matches a proof. Every later frame has an HMAC over its
direction, sequence number and body, under a key derived from the secret and both nonces. An
altered, replayed, reordered or reflected frame is therefore rejected without relying on clocks
(PROTOCOL 5.5). TLS, if enabled, runs underneath and encrypts the frames.

Each connection negotiates its message version. The acceptor offers a range, and the connector picks
the newest version that it also supports, or disconnects. Every proof and the key cover the offer
and the choice, so a man in the middle cannot force a downgrade. In every version, a Challenge
starts with the version range. Its other fields have the format of the oldest version offered.

This module uses no sockets or threads, so it can be tested on bytes alone.
"""

import contextlib
import hashlib
import hmac
import json
import struct
from collections.abc import Sequence
from dataclasses import dataclass

import msgspec
from msgspec.structs import replace

from emporium.core.replication import wire
from emporium.core.replication.wire import Int64, Record

MAXIMUM_BODY_BYTES = 8 * 1024 * 1024
HANDSHAKE_BODY_BYTES = 4 * 1024
# The target size of a `Push`. It is small, because the receiver handles a whole push in one step.
PUSH_BYTES = 64 * 1024
CODE_BYTES = 32
NONCE_BYTES = 16
_LENGTH = struct.Struct(">I")
_HEADER = struct.Struct(f">I{CODE_BYTES}s")  # the length of the body, and its MAC
_NUMBER = struct.Struct(">cQ")


class FrameError(ValueError):
    """A frame or handshake is invalid. The message gives the reason in one line."""


@dataclass(frozen=True, slots=True)
class Peer:
    """A process at one end of a stream: role and id, as in the settings."""

    role: str
    replica: int

    def __str__(self) -> str:
        """The name in logs and fault rules, as in catalog-0."""
        return f"{self.role}-{self.replica}"


@dataclass(frozen=True, slots=True)
class Versions:
    """The inclusive range of message versions that a process supports."""

    newest: int
    oldest: int

    def __str__(self) -> str:
        """The range for error messages. It is truncated, as the sender may be unauthenticated."""
        return f"{str(self.oldest)[:20]} to {str(self.newest)[:20]}"


def spoken() -> Versions:
    """Return the range of message versions that this release supports."""
    return Versions(wire.NEWEST_MESSAGE_VERSION, wire.OLDEST_MESSAGE_VERSION)


# --- the records of a connection ---


class Challenge(Record, frozen=True):
    """The acceptor's first frame: the message versions that it speaks. `nonce` in hex."""

    newest: Int64
    oldest: Int64
    role: str
    replica: Int64
    nonce: str


class Introduction(Record, frozen=True):
    """The connector's response: the message version that it chose, and one proof in hex for each
    secret that it has, newest first."""

    version: Int64
    role: str
    replica: Int64
    nonce: str
    proofs: tuple[str, ...]


class Welcome(Record, frozen=True):
    """The acceptor's last handshake frame, which proves that it knows the secret too."""

    proof: str


class Rejected(Record, frozen=True):
    """Why the acceptor ends the connection."""

    reason: str


class Ask(Record, frozen=True):
    """A request. `deadline_ms` is the time that the caller has left when it sends it; `trace_id`
    appears in every log line about it."""

    id: Int64
    deadline_ms: float
    trace_id: str
    payload: object


class Answered(Record, frozen=True):
    """The response to the `Ask` with this id. `took_ms` is the time spent in the responding
    process, and `timings` are the times spent in the roles that it called in turn."""

    id: Int64
    payload: object
    timings: tuple[tuple[str, float], ...]
    took_ms: float


class Push(Record, frozen=True):
    """One-way messages to a replica of another group."""

    messages: tuple[object, ...]


# --- bodies ---


def pack(record: object) -> bytes:
    """Encode a record as a frame body. Raises FrameError if it is too large, or contains a value
    that no receiver could decode: a lone surrogate, NaN or infinity."""
    try:
        body = wire.encode_bytes(record)
    except ValueError as error:
        raise FrameError(f"{type(record).__name__}: {error}"[:200]) from None
    if len(body) > MAXIMUM_BODY_BYTES:
        name = type(record).__name__
        raise FrameError(f"a frame of {len(body)} bytes ({name}) is too large to send")
    return body


def split_push(messages: tuple[object, ...]) -> list[Push]:
    """Split messages, in order, into pushes of about `PUSH_BYTES` at most. A larger message gets
    its own push."""
    if len(messages) == 1:
        return [Push(messages)]
    with contextlib.suppress(ValueError):
        if len(msgspec.json.encode(messages)) <= PUSH_BYTES:
            return [Push(messages)]
    pushes, first, total = [], 0, 0
    for position, message in enumerate(messages):
        try:
            size = len(msgspec.json.encode(message))
        except ValueError:  # isolate the message; its failure is reported when it is sent
            size = MAXIMUM_BODY_BYTES
        total += size
        if total > PUSH_BYTES and position > first:
            pushes.append(Push(messages[first:position]))
            first, total = position, size
    return [*pushes, Push(messages[first:])]


def unpack(body: bytes) -> object:
    """Decode the record in a frame body. Raises FrameError."""
    try:
        return wire.decode(body)
    except wire.WireError as error:
        raise FrameError(f"invalid message: {error}") from None


def plain_frame(record: object) -> bytes:
    """Encode `record` as a handshake frame, which has a length and a body but no MAC."""
    body = pack(record)
    return _LENGTH.pack(len(body)) + body


def plain_record[Handshake](body: bytes, kind: type[Handshake], own: Versions) -> Handshake:
    """Decode the handshake record of class `kind` in `body`. Its message versions are checked
    first, because an unsupported version may have different fields. Raises FrameError, also if the
    record is `Rejected`."""
    _check_version(body, own)
    record = unpack(body)
    if isinstance(record, Rejected):
        raise FrameError(f"rejected: {record.reason[:200]}")
    if not isinstance(record, kind):
        raise FrameError(f"expected {kind.__name__}, got {type(record).__name__}")
    return record


def body_length(prefix: bytes | bytearray, bound: int = MAXIMUM_BODY_BYTES) -> int:
    """Read the body length from a frame's first 4 bytes. Raises FrameError above `bound`."""
    length: int = _LENGTH.unpack_from(prefix)[0]
    if length > bound:
        raise FrameError(f"a frame of {length} bytes exceeds the limit of {bound}")
    return length


def _check_version(body: bytes, own: Versions) -> None:
    try:
        plain = json.loads(body)
    except ValueError, RecursionError:
        raise FrameError("the handshake is not valid JSON") from None
    match plain:
        case ["Challenge", int(newest), int(oldest), *_]:
            choose_version(own, Versions(newest, oldest))
        case ["Introduction", int(version), *_] if not own.oldest <= version <= own.newest:
            shown = str(version)[:20]
            raise FrameError(f"unsupported message version {shown}; this process supports {own}")


def choose_version(own: Versions, offered: Versions) -> int:
    """The newest message version that both sides speak. Raises FrameError when there is none."""
    version = min(own.newest, offered.newest)
    if version < max(own.oldest, offered.oldest):
        older = "the peer" if offered.newest < own.newest else "this process"
        raise FrameError(
            f"no common message version: the peer supports {offered}, this process supports {own};"
            f" the release of {older} is too old (see docs/operating/upgrading.md)"
        )
    return version


# --- proofs and MACs ---


def _proof(secret: bytes, label: str, challenge: Challenge, introduction: Introduction) -> str:
    text = json.dumps(
        [
            label,
            *(f"{challenge.role}-{challenge.replica}", challenge.nonce),
            *(f"{introduction.role}-{introduction.replica}", introduction.nonce),
            *(challenge.newest, challenge.oldest, introduction.version),
        ]
    )
    return hmac.digest(secret, text.encode(), hashlib.sha256).hex()


def challenge_of(own: Versions, acceptor: Peer, nonce: str) -> Challenge:
    """The acceptor's first frame."""
    return Challenge(own.newest, own.oldest, acceptor.role, acceptor.replica, nonce)


def introduce(
    secrets: Sequence[bytes], challenge: Challenge, own: Versions, connector: Peer, nonce: str
) -> Introduction:
    """The connector's response to a challenge. Raises FrameError without a common version."""
    version = choose_version(own, Versions(challenge.newest, challenge.oldest))
    plain = Introduction(version, connector.role, connector.replica, nonce, ())
    proofs = tuple(_proof(secret, "connector", challenge, plain) for secret in secrets)
    return replace(plain, proofs=proofs)


def choose_secret(
    secrets: Sequence[bytes], challenge: Challenge, introduction: Introduction
) -> bytes:
    """The acceptor's newest secret that matches a proof. Raises FrameError if none matches."""
    for secret in secrets:
        expected = _proof(secret, "connector", challenge, introduction)
        if any(_same(expected, proof) for proof in introduction.proofs[:2]):
            return secret
    raise FrameError("wrong secret: the connecting peer failed authentication")


def welcome(secret: bytes, challenge: Challenge, introduction: Introduction) -> Welcome:
    """The acceptor's proof that it knows the secret too."""
    return Welcome(_proof(secret, "acceptor", challenge, introduction))


def confirm_secret(
    secrets: Sequence[bytes], challenge: Challenge, introduction: Introduction, answer: Welcome
) -> bytes:
    """The connector's secret that matches the acceptor's proof. Raises FrameError if none
    matches."""
    for secret in secrets:
        if _same(_proof(secret, "acceptor", challenge, introduction), answer.proof):
            return secret
    raise FrameError("wrong secret: the accepting peer failed authentication")


def _same(left: str, right: str) -> bool:
    return hmac.compare_digest(left.encode(), right.encode())


def session_key(secret: bytes, challenge: Challenge, introduction: Introduction) -> bytes:
    """Derive the key for one connection's MACs from the secret and both handshake records."""
    return bytes.fromhex(_proof(secret, "session", challenge, introduction))


FROM_CONNECTOR, FROM_ACCEPTOR = b"d", b"a"
_BLOCK = hashlib.sha256().block_size
_INNER, _OUTER = (bytes(byte ^ pad for byte in range(256)) for pad in (0x36, 0x5C))


class MessageAuthenticator:
    """Computes and checks the MACs for one direction of a connection. Not thread-safe.

    It computes HMAC-SHA256 (RFC 2104) from two hash states that already contain the key. This takes
    half the time of `hmac.digest`, which also releases the GIL and would make the driver queue
    behind every other thread whenever it sends a frame.
    """

    __slots__ = ("_direction", "_inner", "_outer", "key", "number")

    def __init__(self, key: bytes, direction: bytes, number: int = 0) -> None:
        """`direction` is FROM_CONNECTOR or FROM_ACCEPTOR. `number` is the next sequence number."""
        self.key = key
        self.number = number
        self._direction = direction
        padded = (key if len(key) <= _BLOCK else hashlib.sha256(key).digest()).ljust(_BLOCK, b"\0")
        self._inner = hashlib.sha256(padded.translate(_INNER))
        self._outer = hashlib.sha256(padded.translate(_OUTER))

    def close(self, body: bytes) -> bytes:
        """Seal `body` as the next frame, by prefixing its length and MAC."""
        return _HEADER.pack(len(body), self._code(body)) + body

    def check(self, code: bytes, body: bytes) -> None:
        """Raise FrameError unless this is the very next frame of the direction, unaltered."""
        number = self.number
        if not hmac.compare_digest(self._code(body), code):
            raise FrameError(f"frame {number} is altered, replayed or out of order")

    def _code(self, body: bytes) -> bytes:
        inner, outer = self._inner.copy(), self._outer.copy()
        inner.update(_NUMBER.pack(self._direction, self.number))
        inner.update(body)
        self.number += 1
        outer.update(inner.digest())
        return outer.digest()


class FrameReader:
    """Splits bytes into authenticated frame bodies. Call `feed`, then `next_body` until None."""

    def __init__(self, authenticator: MessageAuthenticator) -> None:
        """`authenticator` checks the incoming direction."""
        self._authenticator = authenticator
        self._buffer = bytearray()

    def feed(self, data: bytes) -> None:
        """Add received bytes."""
        self._buffer += data

    def next_body(self) -> bytes | None:
        """The next complete body, or None if more bytes are needed. Raises FrameError."""
        buffer = self._buffer
        if len(buffer) < _LENGTH.size:
            return None
        end = _HEADER.size + body_length(buffer)
        if len(buffer) < end:
            return None
        _, code = _HEADER.unpack_from(buffer)
        body = bytes(buffer[_HEADER.size : end])
        self._authenticator.check(code, body)
        del buffer[:end]  # a bytearray drops a prefix without moving the rest
        return body
