"""Loads and watches certificate files, and knows when the certificates in use expire."""

import base64
import re
import ssl
import weakref
from collections.abc import Callable, Mapping
from datetime import datetime
from pathlib import Path
from typing import Any, Final

from emporium.core.ops import watched_files
from emporium.core.ops.clock import SYSTEM

_Periods = list[tuple[float, float]]  # the validity of each certificate in a file, in Unix time
_PEM: Final = re.compile(rb"-----BEGIN [A-Z0-9 ]*CERTIFICATE-----([^-]*)-----END")
_VALIDITY: Final = re.compile(rb"\x30[\x1e\x20\x22]" + rb"(?:\x17\x0d|\x18\x0f)(\d{12,14}Z)" * 2)
"""Matches a certificate's notBefore and notAfter times in DER (RFC 5280, 4.1.2.5). They are parsed
here, because `ssl` decodes only the certificates of peers and CAs, not a process's own."""
_in_use: weakref.WeakValueDictionary[str, CertificateFiles[Any]] = weakref.WeakValueDictionary()


class CertificateFiles[T](watched_files.WatchedFiles[T]):
    """Certificate files that are reloaded when they change. A certificate outside its validity
    period is reported in `problem`, and never replaces a loaded certificate. At startup it is
    loaded anyway, because the process's ports that do not use it may still work."""

    def __init__(
        self, what: str, certificates: Mapping[str, str], key: str, load: Callable[[], T]
    ) -> None:
        """`certificates` maps names to paths. A CA bundle's name ends in `-ca`. Raises OSError."""
        paths = [*certificates.values(), key]
        self._certificates = certificates
        self.periods = in_use = dict[str, _Periods]()

        def load_all() -> T:
            try:
                periods = {name: _periods(path) for name, path in certificates.items()}
                value = load()
            except (OSError, ValueError) as error:
                raise ssl.SSLError(0, f"cannot use {', '.join(paths)}: {error}") from error
            if in_use and (problem := _invalid_now(certificates, periods, in_use)):
                raise ValueError(problem)
            in_use.update(periods)
            return value

        super().__init__(what, paths, load_all)
        _in_use[what] = self

    def refresh(self) -> T:
        """Reload changed files, and detect the expiry of a certificate in use."""
        if not self.problem and _invalid_now(self._certificates, self.periods, self.periods):
            # Setting `problem` forces a reload, which fails and logs the details.
            self.problem = "a certificate is not valid now"
        return super().refresh()


def load_pair(context: ssl.SSLContext, certificate: str, key: str) -> None:
    """Configure `context` with a certificate and its key. Raises OSError, and ValueError for an
    encrypted key, for which OpenSSL would otherwise prompt for a password."""

    def password() -> str:
        raise ValueError("the key must not be encrypted")

    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.set_ciphers("ECDHE+AESGCM:ECDHE+CHACHA20")  # TLS 1.3 has only AEAD suites anyway
    context.load_cert_chain(certificate, key, password)


def refresh() -> dict[str, float]:
    """Reload what has changed, and return the earliest expiry in each file that is in use."""
    found: dict[str, float] = {}
    for files in list(_in_use.values()):
        files.refresh()
        found |= {name: min(end for _, end in each) for name, each in files.periods.items()}
    return found


def _invalid_now(
    paths: Mapping[str, str], periods: Mapping[str, _Periods], in_use: Mapping[str, _Periods]
) -> str:
    """Describe the first certificate that is not valid now; empty if there is none.

    A CA bundle needs only one valid certificate. In a chain, all certificates must be valid, with
    one exception: the last of three or more is not checked if it is already `in_use`. It is assumed
    to be a cross-signed root, whose expiry clients ignore.
    """
    now = SYSTEM.stamp_ms() / 1000
    for name, found in periods.items():
        if name.endswith("-ca") and any(start <= now <= end for start, end in found):
            continue
        needed = found[:-1] if found[2:] and found[-1] in in_use[name] else found
        for number, (start, end) in enumerate(needed, 1):
            if not start <= now <= end:
                fault = "has expired" if now > end else "is not valid yet"
                return f"certificate {number} of {paths[name]} {fault}"
    return ""


def _periods(path: str) -> _Periods:
    blocks = _PEM.findall(Path(path).read_bytes())
    matches = (_VALIDITY.search(base64.b64decode(block)) for block in blocks)
    if found := [(_unix_time(each[1]), _unix_time(each[2])) for each in matches if each]:
        return found
    raise ValueError(f"{path} has no PEM certificate")


def _unix_time(text: bytes) -> float:
    if len(text) == len("YYMMDDHHMMSSZ"):
        text = (b"20" if text < b"50" else b"19") + text
    return datetime.strptime(text.decode(), "%Y%m%d%H%M%S%z").timestamp()
