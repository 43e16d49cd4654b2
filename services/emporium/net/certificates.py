"""TLS of the internal port: the certificates of this process, and whose certificate a peer shows.

The secret proves that a peer belongs to the store, for all processes share it. The certificate
proves its role: it has a URI `emporium:catalog` (any replica of the role) or `emporium:catalog-0`
among the subject's alternative names. So what a frontend has makes nobody a voter.
"""

from __future__ import annotations

import socket
import ssl
import threading
from pathlib import Path

from emporium.net.frames import FrameError, Peer
from emporium.ops.telemetry import logs

SHOWN = 200  # characters of a stranger's names

_log = logs.logger("certificates")


class Certificates:
    """Certificate, key and authority as PEM files. They may be replaced while the process runs:
    each handshake uses them as they are then. Streams that are up stay."""

    def __init__(self, certificate: str, key: str, authority: str) -> None:
        """Raises OSError for files that can't be used."""
        self._files = (certificate, key, authority)
        self._lock = threading.Lock()
        self._seen = self._identities()
        self._acceptor, self._connector = self._load()

    def context(self, *, connecting: bool) -> ssl.SSLContext:
        """The context of the next handshake."""
        with self._lock:
            seen = self._identities()
            if seen != self._seen:
                self._seen = seen
                try:
                    self._acceptor, self._connector = self._load()
                except OSError as error:  # half replaced, perhaps: the rest is another change
                    _log.warning("cannot reload TLS certificates: %s", error)
                else:
                    _log.info("reloaded TLS certificates")
            return self._connector if connecting else self._acceptor

    def _identities(self) -> list[tuple[int, int]]:
        """Which files the names stand for now; shorter while one is missing."""
        stats = [Path(name).stat() for name in self._files if Path(name).exists()]
        return [(stat.st_ino, stat.st_mtime_ns) for stat in stats]

    def _load(self) -> tuple[ssl.SSLContext, ssl.SSLContext]:
        certificate, key, authority = self._files
        acceptor = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=authority)
        acceptor.verify_mode = ssl.CERT_REQUIRED
        connector = ssl.create_default_context(ssl.Purpose.SERVER_AUTH, cafile=authority)
        for context in (acceptor, connector):
            context.minimum_version = ssl.TLSVersion.TLSv1_2
            context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # Python 3.13 would reject older CAs
            context.load_cert_chain(certificate, key)
        return acceptor, connector


def check_certificate(connection: socket.socket, peer: Peer) -> None:
    """Check that the other side's certificate is for `peer`. Nothing to check without TLS. Raises
    FrameError."""
    if not isinstance(connection, ssl.SSLSocket):
        return
    shown = connection.getpeercert() or {}
    names = [name[1] for name in shown.get("subjectAltName", ()) if name[0] == "URI"]
    if not {f"emporium:{peer.role}", f"emporium:{peer}"} & set(names):
        found = ", ".join(map(str, names))[:SHOWN] or "no role"
        raise FrameError(f"the certificate is for {found}, not for emporium:{peer}")
