"""HTTPS: a client connection whose bytes pass through `ssl.SSLObject` on the event loop.

uvloop's TLS transport wraps the same object, but takes several times the memory: its buffers grow
with the largest request, and another 256 KiB become resident as clients reconnect.
In an echo server, uvloop's transport kept 688 KiB per connection after a body of 1 MB, and over 168
KiB when it received the data in small slices. `SSLObject` alone kept a steady 56 KiB.
"""

import contextlib
import ssl
import time
from typing import Final

from emporium.core.http.overload.lanes import REST_MS, Lane
from emporium.core.http.server.connection import ClientConnection, Dispatching
from emporium.core.ops.certificate_files import CertificateFiles, load_pair
from emporium.core.ops.config.settings import Settings
from emporium.core.ops.telemetry import logs

SLICE_BYTES: Final = 4 * 1024
"""The most data passed to OpenSSL at a time. It is small, because a memory BIO never shrinks."""
RECORD_BYTES: Final = 16 * 1024
"""The largest TLS record, and the most input that may wait for a queued handshake."""
_log = logs.logger("worker")


def certificate_of(settings: Settings) -> CertificateFiles[ssl.SSLContext]:
    """Load the HTTPS certificate into a TLS context, which is rebuilt when the files change. Raises
    OSError."""

    def load() -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        # Renegotiation would let a client start handshakes that bypass the throttling.
        context.options |= ssl.OP_NO_RENEGOTIATION
        context.set_alpn_protocols(["http/1.1"])
        load_pair(context, settings.https_cert_file, settings.https_key_file)
        return context

    files = {"https": settings.https_cert_file}
    if settings.https_ca_file:  # the CA certificate is listed only to monitor its expiry
        files["https-ca"] = settings.https_ca_file
    return CertificateFiles("https", files, settings.https_key_file, load)


class HttpsConnection(ClientConnection):
    """A client connection over TLS. Timeouts and memory budgets apply from the TCP connect onward,
    and count the encrypted output."""

    secure = True
    _established = False
    _ended = False  # the client has sent `close_notify`
    _tls: ssl.SSLObject | None = None  # created when the first input is processed

    def __init__(
        self,
        dispatcher: Dispatching,
        certificate: CertificateFiles[ssl.SSLContext],
        handshakes: Lane[HttpsConnection],
    ) -> None:
        """`handshakes` is the queue that throttles TLS handshakes. It must call `shake_hands`."""
        super().__init__(dispatcher)
        self._certificate, self._handshakes = certificate, handshakes
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._waiting = b""
        self._greeted = False  # the costly part of the handshake is over

    def data_received(self, data: bytes) -> None:
        """Decrypt the data, or queue the start of a handshake."""
        if self.closed:
            super().data_received(data)
        elif self._greeted:
            self._decrypt(data)
        elif len(self._waiting) + len(data) > RECORD_BYTES:
            self.abort()
        else:
            queued, self._waiting = bool(self._waiting), self._waiting + data
            if not queued:
                self._handshakes.add(self, 0)

    def shake_hands(self, _expected_cost: int) -> int:
        """Process the queued handshake input, and return its CPU time in units of `REST_MS`. The
        handshake queue uses this cost to decide how long to pause. The time is measured rather than
        assumed, because it depends on the certificate's key."""
        started, data, self._waiting = time.thread_time(), self._waiting, b""
        if not self.closed:
            self._decrypt(data)
        return 1 + int(1_000 * (time.thread_time() - started) / REST_MS)

    def _decrypt(self, data: bytes) -> None:
        incoming, parts = self._incoming, []
        tls = self._tls = self._tls or self._certificate.value.wrap_bio(
            incoming, self._outgoing, server_side=True
        )
        try:
            for start in range(0, len(data), SLICE_BYTES):
                if self._ended:
                    break
                incoming.write(data[start : start + SLICE_BYTES])
                try:
                    if not self._established:
                        tls.do_handshake()
                        self._established = True
                    while incoming.pending and not self._ended:
                        parts.append(tls.read(RECORD_BYTES))
                        self._ended = not parts[-1]
                except ssl.SSLWantReadError:
                    continue
        except ssl.SSLError as error:
            _log.debug("TLS failed: %s", error, extra=logs.fields(of=str(self.client)))
            self._flush()  # send the TLS alert
            self.abort()
            return
        self._flush()
        if plain := b"".join(parts):
            super().data_received(plain)
        if self._ended and not self.eof_received():
            self.abort()

    def _flush(self) -> None:
        if self._outgoing.pending:
            self._greeted = True
            super().write(self._outgoing.read())

    def write(self, data: bytes) -> None:
        """Encrypt and send the data, unless the connection is closing."""
        if self._tls is not None and not self.closed:
            records = []
            for start in range(0, len(data), SLICE_BYTES):
                self._tls.write(data[start : start + SLICE_BYTES])
                records.append(self._outgoing.read())
            super().write(b"".join(records))

    def end_output(self) -> None:
        """Send `close_notify`, without which a client must assume truncation."""
        if alert := self._close_notify():
            super().write(alert)

    def abort(self) -> None:
        """Close immediately. If no response is in progress, first send `close_notify`, which tells
        the client that nothing was truncated. That write bypasses `OutputBudget`, because the
        budget itself may be calling this method to drop the connection."""
        if self._receiving and not self._transport.is_closing():
            self._transport.write(self._close_notify())
        super().abort()

    def _close_notify(self) -> bytes:
        if self._tls is not None:
            with contextlib.suppress(ssl.SSLError):
                self._tls.unwrap()
        return self._outgoing.read()
