"""TLS verification for clients. With a CA file, they trust no other CA and send no plain HTTP."""

from __future__ import annotations

import contextlib
import os
import ssl
from collections.abc import Iterator

_NAME_MISMATCH = (62, 64)  # OpenSSL's X509_V_ERR_HOSTNAME_MISMATCH and _IP_ADDRESS_MISMATCH
_OUT_OF_DATE = (9, 10)  # _CERT_NOT_YET_VALID and _CERT_HAS_EXPIRED
_defaults = [""]


class Unverified(ssl.SSLError):
    """TLS setup failed before any request was sent, and a retry would not help."""


def verifying_context(ca_file: str | os.PathLike[str]) -> ssl.SSLContext:
    """Create a TLS context that trusts only `ca_file`, and checks host names. Raises ValueError."""
    try:
        context = ssl.create_default_context(cafile=ca_file)
    except ssl.SSLError:
        raise ValueError(f"the CA file {ca_file} must contain PEM certificates") from None
    except OSError as error:
        raise ValueError(f"cannot read the CA file {ca_file}: {error.strerror}") from None
    # Use the same flags on every Python version. From 3.13, the default rejects the CAs that
    # `openssl req` makes.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    return context


def connection_context(ca_file: str | os.PathLike[str]) -> ssl.SSLContext:
    """Like `verifying_context`, for a new connection. Raises Unverified instead of ValueError, so
    that an unusable CA file counts as a TLS failure of the request."""
    try:
        return verifying_context(ca_file)
    except ValueError as error:
        raise Unverified(1, str(error)) from None


@contextlib.contextmanager
def trusting(ca_file: str) -> Iterator[None]:
    """Set the default CA file for all threads, so that every client of a CLI command uses it."""
    _defaults.append(ca_file)
    try:
        yield
    finally:
        _defaults.pop()


def chosen(ca_file: str | os.PathLike[str] | None = None) -> str:
    """The CA file to use: `ca_file`, or the default from `trusting` if that is None. An empty
    string means no CA file."""
    return _defaults[-1] if ca_file is None else os.fspath(ca_file)


def environment_bundle() -> str | None:
    """Return the path of the CA bundle that `requests` would take from the environment, or None."""
    return os.environ.get("REQUESTS_CA_BUNDLE") or os.environ.get("CURL_CA_BUNDLE")


@contextlib.contextmanager
def handshake() -> Iterator[None]:
    """Wrap a TLS handshake, and convert the errors that a retry cannot fix to Unverified."""
    try:
        yield
    except ssl.SSLError as error:
        raise lasting_failure(error) or error from None


def lasting_failure(error: BaseException) -> Unverified | None:
    """Convert a handshake error to an Unverified whose message says how to fix it. Returns None if
    a retry may help."""
    if isinstance(error, ssl.SSLCertVerificationError):
        remedy = "pass the CA that signed it with --ca-file, or ca_file= in Python"
        if error.verify_code in _NAME_MISMATCH:
            remedy = "use a host name that it lists, or reissue it"
        elif error.verify_code in _OUT_OF_DATE:
            remedy = "renew it, or correct this machine's clock"
        cause = error.verify_message.rstrip(".")
        return Unverified(1, f"cannot verify the certificate ({cause}); {remedy}")
    if getattr(error, "reason", "") in ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE"):
        return Unverified(1, "no HTTPS on this port; the default HTTPS port is 8443")
    return None
