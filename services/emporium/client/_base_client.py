"""The constructor of both clients."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Generic, TypeVar

from emporium.client import _start_frontend, _tls, addresses
from emporium.client._calls import DEADLINE_S, Shared, Transport
from emporium.client._operations import Operations

T = TypeVar("T", bound=Transport)


class BaseClient(Generic[T]):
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
        """`frontends` are base URLs or HOST:PORT, `token` is the operator, manage, sell or read
        token. `first` is the index of the frontend to start with; by default it is random, but
        avoids frontends that recently gave this process no response. Raises ValueError.

        `deadline_s` bounds each whole call; 0 means a single attempt. Without it, each request of
        a call is retried for `retry_s`. `answer_timeout_s` bounds each attempt. Without it, an
        attempt has 6 s; if the store reports a longer request timeout, this limit and `retry_s`
        grow to match. `direct` ignores proxy variables and .netrc even for a remote address.

        `ca_file` has the only CAs to trust, as PEM, and is read for each new connection. With it,
        HOST:PORT means HTTPS, and an http:// URL is an error."""
        if trusted := _tls.chosen(ca_file):
            _tls.verifying_context(trusted)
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

    def _new_call(self) -> Operations:
        return Operations(self._shared, self._transport)

    def _new_transport(self, ca_file: str) -> T:
        raise NotImplementedError


def _authorization(token: str) -> str:
    token = token and token.lstrip("\ufeff").strip()  # it may be the text of a file
    if not token:
        return ""
    if unusable := re.search(r"[\r\n]|[^\x01-\xff]", token):
        raise ValueError(f"the token contains {unusable[0]!r}; pass one line of a token file")
    return f"Bearer {token}"
