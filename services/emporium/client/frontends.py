"""The base of `Client`: its connections, and single attempts."""

from __future__ import annotations

from collections.abc import Mapping
from contextvars import ContextVar
from typing import Any, Self

from emporium.client._base_client import BaseClient
from emporium.client._blocking_transport import BlockingTransport
from emporium.client._calls import (
    ANSWER_TIMEOUT_S,
    CONNECT_TIMEOUT_S,
    DEADLINE_S,
    KEEP_METHOD,
    MARGIN_S,
    MAX_ANSWER_TIMEOUT_S,
    MAX_REDIRECTS,
    MAX_RETRY_AFTER_S,
    PAUSE_S,
    Call,
    Taken,
)
from emporium.client._operations import Operations, blocking, run
from emporium.client.responses import HttpAnswer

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

_fetching: ContextVar[Call] = ContextVar("fetching")
"""Carries the call through an override of `_call`."""


class FrontendPool(BaseClient[BlockingTransport]):
    """Stays with one frontend until it fails."""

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

    def _new_transport(self, ca_file: str) -> BlockingTransport:
        return BlockingTransport(ca_file)

    def _new_call(self) -> Operations:
        async def fetch(call: Call, *request: Any) -> HttpAnswer:
            before = _fetching.set(call)
            try:
                return self._call(*request)
            finally:
                _fetching.reset(before)

        return Operations(self._shared, self._transport, fetch)

    def _call(
        self,
        method: str,
        url: str,
        headers: Mapping[str, str] | None = None,
        body: Mapping[str, Any] | None = None,
    ) -> HttpAnswer:
        """Every attempt passes here, for a subclass to observe. Raises RequestException."""
        return run((_fetching.get(None) or self._new_call()).fetch(method, url, headers, body))
