"""Certificates for tests, made by `openssl`."""

import shutil
import ssl
import subprocess
from pathlib import Path
from typing import Final

import pytest

needs_openssl: Final = pytest.mark.skipif(
    shutil.which("openssl") is None, reason="openssl makes the certificates"
)
KEY: Final = "-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"


class Authority:
    """Signs certificates; its own is `ca`."""

    def __init__(self, folder: Path, days: int = 2, *, strict: bool = False) -> None:
        """A new one, in a new folder. From Python 3.13, a CA in a bundle must be `strict`."""
        folder.mkdir()
        self._folder, self._request = folder, f"req -x509 {KEY} -days {days}"
        if strict:
            self._request += " -addext keyUsage=keyCertSign,digitalSignature"
        self.ca = folder / "ca.pem"
        _openssl(f"{self._request} -subj /CN=authority -keyout {folder}/ca.key -out {self.ca}")

    def certificate(self, name: str, *uris: str) -> tuple[Path, Path]:
        """A certificate for 127.0.0.1 and these URIs, and its key."""
        certificate, key = self._folder / f"{name}.pem", self._folder / f"{name}.key"
        names = ",".join(["IP:127.0.0.1", *(f"URI:{uri}" for uri in uris)])
        signed = f"-CA {self.ca} -CAkey {self._folder}/ca.key -addext subjectAltName={names}"
        _openssl(f"{self._request} {signed} -subj /CN={name} -keyout {key} -out {certificate}")
        return certificate, key

    def client_context(self) -> ssl.SSLContext:
        """Trusts only this authority."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.ca)
        return context

    def files(self, name: str, *uris: str) -> tuple[str, str, str]:
        """The three files that a process needs."""
        certificate, key = self.certificate(name, *uris)
        return str(certificate), str(key), str(self.ca)


def _openssl(words: str) -> None:
    subprocess.run(["openssl", *words.split()], check=True, capture_output=True)
