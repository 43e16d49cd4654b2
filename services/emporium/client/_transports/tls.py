"""TLS verification for clients. With a CA file, they trust no other CA and send no plain HTTP."""

import contextlib
import functools
import os
import ssl
import threading
from collections.abc import Iterator
from pathlib import Path

_NAME_MISMATCH = (62, 64)  # OpenSSL's X509_V_ERR_HOSTNAME_MISMATCH and _IP_ADDRESS_MISMATCH
_OUT_OF_DATE = (9, 10)  # _CERT_NOT_YET_VALID and _CERT_HAS_EXPIRED
_defaults = [""]
_loading: dict[int, threading.Lock] = {}  # by process id, because a fork can leave a lock held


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


def shared_context(ca_file: str, bundle: str, *, common_name: bool = False) -> ssl.SSLContext:
    """This process's context for `ca_file`, or else for the file or directory `bundle`, which is
    slow to parse. A changed file is read again. With a bundle, `common_name` accepts certificates
    without alternative names. Raises Unverified for an unusable CA file."""
    version = None
    with contextlib.suppress(OSError):  # `_load_context` reports an unreadable file
        status = Path(ca_file or bundle).stat()
        version = status.st_ino, status.st_size, status.st_ctime_ns
    with _loading.setdefault(os.getpid(), threading.Lock()):
        # The cache key includes `ssl.SSLContext`, because gevent's monkey-patching replaces that
        # class. A context from before the patch would block the whole gevent worker.
        return _load_context(ca_file, bundle, (version, ssl.SSLContext), common_name=common_name)


@functools.lru_cache(maxsize=16)
def _load_context(
    ca_file: str, bundle: str, _version: object, *, common_name: bool
) -> ssl.SSLContext:
    return new_context(ca_file, bundle, common_name=common_name)


def new_context(ca_file: str, bundle: str, *, common_name: bool = False) -> ssl.SSLContext:
    """Like `shared_context`, for a caller that changes the context."""
    if ca_file:
        try:
            return verifying_context(ca_file)
        except ValueError as error:
            raise Unverified(1, str(error)) from None
    if Path(bundle).is_dir():
        context = ssl.create_default_context(capath=bundle)
    else:
        context = ssl.create_default_context(cafile=bundle)
    context.hostname_checks_common_name = common_name
    return context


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
