"""The base class of `Client` and `AsyncClient`, with their shared constructor."""

import os
import re
from collections.abc import Sequence
from pathlib import Path

from emporium.client import _start_frontend, addresses
from emporium.client._calls import DEADLINE_S, Shared
from emporium.client._transports import tls
from emporium.client._transports.transport import Transport


class BaseClient[T: Transport]:
    """A client's settings and connections."""

    def __init__(
        self,
        frontends: str | Sequence[str],
        *,
        first: int | None = None,
        token: str = "",
        deadline_s: float | None = None,
        answer_timeout_s: float | None = None,
        retry_s: float = DEADLINE_S,
        direct: bool = False,
        ca_file: str | os.PathLike[str] | None = None,
    ) -> None:
        """The constructor raises ValueError for an invalid address, token or CA file.

        - `frontends` is an address or a list of addresses: `HOST:PORT`, `[::1]:8000`, or a URL with
          an optional path.
        - `first` is the index of the frontend to start with. By default it is random, but avoids
          frontends that gave this process no response in the last 30 s.
        - `token` is the operator, manage, sell or read token. Each token includes the permissions
          of those after it in this list.
        - `deadline_s` limits each whole call, including DNS, retries and pagination. 0 means a
          single attempt. A call can pass its own value.
        - `retry_s` limits all attempts of one request if there is no deadline.
        - `answer_timeout_s` limits each attempt. Keep it below the deadline to allow failover. By
          default it is 6 s, and both it and `retry_s` grow if the store reports a longer request
          timeout.
        - `direct` ignores proxy variables and `.netrc`. They are always ignored for loopback,
          `localhost`, `*.localhost`, the machine's host name, `*.svc`, `*.cluster.local` and, in a
          pod, `*.svc.*`. Other addresses use the proxy, subject to `no_proxy`, and use `.netrc` if
          there is no token. The client reads the proxy variables once for each address.
        - `ca_file` is a PEM file with the only CAs to trust, and is read again if it changes.
          With it, `HOST:PORT` means HTTPS, and an `http://` URL is an error. Without it, the client
          trusts the public CAs, or `REQUESTS_CA_BUNDLE` or `CURL_CA_BUNDLE`."""
        if trusted := tls.chosen(ca_file):
            tls.verifying_context(trusted)
        given = [frontends] if isinstance(frontends, str) else frontends
        if not given:
            raise ValueError("frontends must contain at least one address")
        urls = [addresses.base_url(frontend, trusted) for frontend in given]
        if first is None:
            first = _start_frontend.PROCESS.choose(urls)
        trusted = trusted and str(Path(trusted).absolute())
        self._shared = Shared(
            urls,
            first % len(urls),
            _authorization(token),
            deadline_s,
            answer_timeout_s,
            retry_s,
            direct,
            trusted,
        )
        self._transport = self._new_transport(trusted)

    def _new_transport(self, ca_file: str) -> T:
        raise NotImplementedError


def _authorization(token: str) -> str:
    token = token and token.lstrip("\ufeff").strip()  # text from a file may have a BOM or newline
    if not token:
        return ""
    if unusable := re.search(r"[\r\n]|[^\x01-\xff]", token):
        raise ValueError(f"the token contains {unusable[0]!r}; pass one line of a token file")
    return f"Bearer {token}"
