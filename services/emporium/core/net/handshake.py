"""Runs the handshake that authenticates both peers before any message is read (see `frames`).

`Handshake.advance` never blocks, and is called when the socket is ready. The accepting thread
advances all incoming handshakes, so an unauthenticated peer costs no thread, and only the memory of
a short frame. A connector waits in its own thread, with one deadline for the whole handshake.
"""

import math
import secrets as random_secrets
import selectors
import socket
import ssl
from collections.abc import Generator

from emporium.core.net import frames
from emporium.core.net.certificates import Certificates, check_certificate
from emporium.core.net.decimals_proof import proven_secret, secrets_for
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import FrameError, Peer
from emporium.core.net.streams import Credentials, FrameSocket, Stream
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.telemetry import logs

PREFIX_BYTES = 4
_log = logs.logger("streams")


class Handshake:
    """One side of one handshake. The caller polls `connection` for `events`, then calls `advance`.
    On the accepting side, the caller must also call `advance` at the time `plain_at`. If the peer
    has sent nothing by then, the handshake continues without TLS."""

    def __init__(
        self,
        connection: socket.socket,
        own: Peer,
        credentials: Credentials,
        faults: FaultTable,
        expected: Peer | None = None,
        host: str = "",
        *,
        fallback: bool = False,
    ) -> None:
        """Act as the connector if a peer is `expected` at `host`, and otherwise as the acceptor.

        A connector normally uses plain TCP in TLS mode `accept`, and TLS in mode `prefer`.
        `fallback` reverses that choice, for the attempt after a failure. Mode `require` always uses
        TLS. Raises OSError.
        """
        connection.settimeout(0)
        connecting = expected is not None
        self.connection = connection
        self.plain_at = math.inf
        if certificates := credentials.certificates:
            if not connecting and certificates.mode != "require":
                self.plain_at = SYSTEM.now_ms() + certificates.wait_ms
            elif certificates.mode != ("prefer" if fallback else "accept"):
                self._wrap(certificates, host if connecting else None)
        self.events = selectors.EVENT_READ
        self._own = own
        self._credentials = credentials
        self._faults = faults
        # The error to raise if the peer disconnects. A FrameError is logged as a warning. An
        # acceptor must not warn, because peers' probes routinely connect and disconnect.
        self._left = FrameError if connecting else ConnectionResetError
        self._steps = self._accept() if expected is None else self._connect(expected)

    def advance(self) -> Stream | None:
        """Process the received bytes. Returns the stream, or None if more bytes are needed.

        Raises OSError, and FrameError if either side rejects the other. An acceptor first sends its
        reason to the connector.
        """
        try:
            self.events = next(self._steps)
        except StopIteration as end:
            stream: Stream = end.value
            return stream
        return None

    def finish(self, until: float) -> Stream:
        """Block until the stream is established. The deadline `until` (monotonic ms) is fixed, so a
        peer cannot extend it by trickling bytes. Raises TimeoutError and the errors of
        `advance`."""
        with selectors.PollSelector() as selector:
            selector.register(self.connection, self.events)
            while (stream := self.advance()) is None:
                left_ms = until - SYSTEM.now_ms()
                if left_ms <= 0:
                    raise TimeoutError("the handshake timed out")
                selector.modify(self.connection, self.events)
                selector.select(left_ms / 1000)
        return stream

    def _wrap(self, certificates: Certificates, host: str | None = None) -> None:
        self.connection = certificates.context(connecting=host is not None).wrap_socket(
            self.connection,
            server_side=host is None,
            server_hostname=host,
            do_handshake_on_connect=False,
        )

    def _detect_tls(self) -> Generator[int]:
        """Detect whether the connecting peer uses TLS. A TLS peer sends first, while a plain peer
        waits for the challenge. If a TLS peer sends nothing before `plain_at`, its handshake fails
        and it connects again."""
        while (certificates := self._credentials.certificates) and self.plain_at < math.inf:
            late = SYSTEM.now_ms() >= self.plain_at
            try:
                if self.connection.recv(1, socket.MSG_PEEK):
                    self._wrap(certificates)
            except BlockingIOError:
                if not late:
                    yield selectors.EVENT_READ
                    continue
            self.plain_at = math.inf

    def _accept(self) -> Generator[int, None, Stream]:
        yield from self._detect_tls()
        yield from self._encrypt()
        versions = self._credentials.allowed_versions()
        nonce = random_secrets.token_hex(frames.NONCE_BYTES)
        challenge = frames.challenge_of(versions, self._own, nonce)
        self._send(challenge)
        body = yield from self._receive()
        try:
            introduction = frames.plain_record(body, frames.Introduction, versions)
            secret = proven_secret(self._credentials, challenge, introduction)
            peer = Peer(introduction.role, introduction.replica)
            check_certificate(self.connection, peer)
        except FrameError as error:
            self._send(frames.Rejected(str(error)))
            raise
        self._send(frames.welcome(secret, challenge, introduction))
        key = frames.session_key(secret, challenge, introduction)
        directions = (frames.FROM_CONNECTOR, frames.FROM_ACCEPTOR)
        return self._stream(peer, introduction.version, key, directions)

    def _connect(self, expected: Peer) -> Generator[int, None, Stream]:
        yield from self._encrypt()
        versions = self._credentials.allowed_versions()
        body = yield from self._receive()
        challenge = frames.plain_record(body, frames.Challenge, versions)
        if (challenge.role, challenge.replica) != (expected.role, expected.replica):
            raise FrameError(
                f"expected peer {expected}, got {challenge.role[:20]}-{challenge.replica}"
            )
        check_certificate(self.connection, expected)
        nonce = random_secrets.token_hex(frames.NONCE_BYTES)
        secrets = secrets_for(self._credentials)
        introduction = frames.introduce(secrets, challenge, versions, self._own, nonce)
        self._send(introduction)
        body = yield from self._receive()
        answer = frames.plain_record(body, frames.Welcome, versions)
        secret = frames.confirm_secret(secrets, challenge, introduction, answer)
        key = frames.session_key(secret, challenge, introduction)
        directions = (frames.FROM_ACCEPTOR, frames.FROM_CONNECTOR)
        return self._stream(expected, introduction.version, key, directions)

    def _stream(
        self, peer: Peer, version: int, key: bytes, directions: tuple[bytes, bytes]
    ) -> Stream:
        _log.debug("connected to %s: message version %d", peer, version)
        sock = FrameSocket(self.connection)
        sock.start()
        incoming, outgoing = (frames.MessageAuthenticator(key, each) for each in directions)
        return Stream(
            sock, peer, version, (incoming, outgoing), self._faults, self._credentials.min_version
        )

    def _encrypt(self) -> Generator[int]:
        while isinstance(self.connection, ssl.SSLSocket):
            try:
                self.connection.do_handshake()
            except ssl.SSLWantReadError:
                yield selectors.EVENT_READ
            except ssl.SSLWantWriteError:
                yield selectors.EVENT_WRITE
            else:
                return

    def _send(self, record: object) -> None:
        """Send a handshake frame. It fits in the socket buffer unless the peer is not reading."""
        frame = frames.plain_frame(record)
        if self.connection.send(frame) < len(frame):
            raise BlockingIOError("the peer is not reading")

    def _receive(self) -> Generator[int, None, bytes]:
        """Read the body of the next frame, without consuming any later bytes."""
        prefix = yield from self._exactly(PREFIX_BYTES)
        length = frames.body_length(prefix, frames.HANDSHAKE_BODY_BYTES)
        return (yield from self._exactly(length))

    def _exactly(self, count: int) -> Generator[int, None, bytes]:
        data = b""
        while len(data) < count:
            try:
                part = self.connection.recv(count - len(data))
            except BlockingIOError, ssl.SSLWantReadError:
                yield selectors.EVENT_READ
                continue
            except ssl.SSLWantWriteError:
                yield selectors.EVENT_WRITE
                continue
            if not part:
                raise self._left("the peer disconnected during the handshake")
            data += part
        return data
