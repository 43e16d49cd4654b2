"""The base class of `Client`: connection handling, and the methods for a custom retry loop."""

from __future__ import annotations

from typing import Self

from emporium.client._backoff import MAX_RETRY_AFTER_S, PAUSE_S
from emporium.client._base_client import BaseClient
from emporium.client._calls import (
    ANSWER_TIMEOUT_S,
    DEADLINE_S,
    KEEP_METHOD,
    MARGIN_S,
    MAX_ANSWER_TIMEOUT_S,
    MAX_REDIRECTS,
    Taken,
)
from emporium.client._operations import Operations, blocking
from emporium.client._transports.blocking_transport import BlockingTransport
from emporium.client._transports.transport import CONNECT_TIMEOUT_S

__all__ = [
    "ANSWER_TIMEOUT_S",
    "CONNECT_TIMEOUT_S",
    "DEADLINE_S",
    "KEEP_METHOD",
    "MARGIN_S",
    "MAX_ANSWER_TIMEOUT_S",
    "MAX_REDIRECTS",
    "MAX_RETRY_AFTER_S",
    "PAUSE_S",
    "FrontendPool",
    "Taken",
]


class FrontendPool(BaseClient[BlockingTransport]):
    """Sends requests to one frontend until that frontend fails, and then to the next."""

    attempt = blocking(Operations.attempt)
    next_frontend = blocking(Operations.next_frontend)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the idle connections, and the others after their requests. The client stays
        usable."""
        self._transport.close()

    def _new_call(self) -> Operations:
        return Operations(self._shared, self._transport, switch=self.next_frontend)

    def _new_transport(self, ca_file: str) -> BlockingTransport:
        return BlockingTransport(ca_file)
