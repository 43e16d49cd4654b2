"""TLS for the internal port: loads this process's certificates, and checks each peer's role.

The shared secret proves that a peer belongs to the store. The certificate proves its role, with a
subject alternative name of `emporium:catalog` (any replica of the role) or `emporium:catalog-0`, as
a URI. A frontend's credentials therefore cannot be used to impersonate a voter.
"""

import socket
import ssl
from functools import partial

from emporium.core.net.frames import FrameError, Peer
from emporium.core.ops.certificate_files import CertificateFiles, load_pair

SHOWN = 200  # the maximum characters of a rejected certificate's names in an error message


class Certificates:
    """The certificate, key and CA, as PEM files. They may be replaced at run time: each handshake
    uses the current files, and established streams are unaffected."""

    def __init__(
        self,
        certificate: str,
        key: str,
        authority: str,
        mode: str = "require",
        wait_ms: float = 50.0,
    ) -> None:
        """`mode` is the setting TLS_MODE. Unless it requires TLS, a connecting peer that sends
        nothing for `wait_ms` is assumed not to use TLS, because a TLS client always sends first.
        Raises OSError for files that can't be used."""
        self.mode, self.wait_ms = mode, wait_ms
        named = {"internal": certificate, "internal-ca": authority}
        load = partial(self._load, certificate, key, authority)
        self._files = CertificateFiles("internal", named, key, load)

    def context(self, *, connecting: bool) -> ssl.SSLContext:
        """Return the TLS context for a new handshake, after reloading any changed files."""
        acceptor, connector = self._files.refresh()
        return connector if connecting else acceptor

    @staticmethod
    def _load(certificate: str, key: str, authority: str) -> tuple[ssl.SSLContext, ssl.SSLContext]:
        acceptor = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=authority)
        acceptor.verify_mode = ssl.CERT_REQUIRED
        connector = ssl.create_default_context(ssl.Purpose.SERVER_AUTH, cafile=authority)
        for context in (acceptor, connector):
            context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # Python 3.13 would reject older CAs
            load_pair(context, certificate, key)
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
