"""Sends the requests of archivers and jobs to a process's public port, over HTTP or HTTPS."""

from dataclasses import dataclass
from typing import Any, Final

import requests

from emporium.client._transports.tls import verifying_context
from emporium.client.addresses import direct_request
from emporium.core.ops.config.settings import Address, CommonSettings
from emporium.core.ops.errors import SettingsError


@dataclass(frozen=True, slots=True)
class PublicPorts:
    """Selects verified HTTPS at port + `offset` if there is a CA file, and plain HTTP otherwise."""

    ca_file: str = ""
    offset: int = 0

    @classmethod
    def of(cls, found: CommonSettings) -> PublicPorts:
        """Build from the settings. Raises SettingsError for an invalid CA file."""
        try:
            if found.https_ca_file:
                verifying_context(found.https_ca_file)
        except ValueError as error:
            raise SettingsError(str(error)) from None
        return cls(found.https_ca_file, found.https_offset)

    def url(self, address: Address | str) -> str:
        """The base URL of the process at HOST:PORT. A URL is returned as it is."""
        if "://" in str(address):
            return str(address)
        host, _, port = str(address).rpartition(":")
        return f"https://{host}:{int(port) + self.offset}" if self.ca_file else f"http://{address}"

    def request(
        self, method: str, address: Address | str, path: str, *, timeout: float, **more: Any
    ) -> requests.Response:
        """Send a request with `direct_request`, which reads the CA file each time. Raises OSError,
        or its subclass `requests.exceptions.SSLError` for a failed verification."""
        url = self.url(address) + path
        return direct_request(method, url, timeout=timeout, ca_file=self.ca_file, **more)


PLAIN: Final = PublicPorts()
