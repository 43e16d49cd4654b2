"""`client.http_session.AbortableSession`, the transport of the client up to release 0.5.0."""

from __future__ import annotations

import os
from concurrent import futures
from typing import Any, Final

import requests

from emporium.client._transports.connections import TIME_LEFT
from emporium.client._transports.transport import in_thread
from emporium.client.http_session import new_session

_UNLIMITED_S: Final = 86_400.0


class AbortableSession:
    """Runs requests in order in the background, and keeps its connections between them. It can be
    used again after `close`."""

    def __init__(self, ca_file: str = "") -> None:
        self._ca_file = ca_file
        self._pid = 0  # of the process that has opened the session, or 0
        self._session = new_session(ca_file)
        self._latest: list[futures.Future[requests.Response]] = []

    def start(self, method: str, url: str, **options: Any) -> futures.Future[requests.Response]:
        """Begin `requests.request`. The future is done when the whole body has arrived."""
        if self._pid != os.getpid():
            self._pid, self._session, self._latest = os.getpid(), new_session(self._ca_file), []
        session, earlier = self._session, self._latest

        def send() -> requests.Response:
            futures.wait(earlier)
            TIME_LEFT.set(lambda: _UNLIMITED_S if self._pid and self._session is session else 0)
            return session.request(method, url, **options)

        self._latest = [in_thread(send)]
        return self._latest[0]

    def close(self) -> None:
        """Abandon the request in flight, if any, and close all connections."""
        self._pid = 0
        self._session.close()
