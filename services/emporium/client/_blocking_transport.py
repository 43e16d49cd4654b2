"""The transport of `Client`, which sends in the caller's thread."""

from __future__ import annotations

import contextlib
import os
import time
from collections.abc import Callable, Coroutine
from typing import Any

import requests

from emporium.client import _tls, connection_errors
from emporium.client._connections import TIME_LEFT, Adapter
from emporium.client._operations import run
from emporium.client._transport import CONNECT_TIMEOUT_S, TimeLeft, in_thread
from emporium.client.http_session import new_session


class BlockingTransport:
    """A `Transport` whose coroutines never suspend."""

    def __init__(self, ca_file: str) -> None:
        self._ca_file = ca_file
        # One session per process id. uWSGI forks without running Python's fork hooks.
        self._sessions: dict[int, requests.Session] = {}

    async def send(
        self, request: requests.PreparedRequest, proxy: str, time_left: TimeLeft
    ) -> requests.Response:
        if (session := self._sessions.get(pid := os.getpid())) is None:
            session = new_session(self._ca_file)
            vars(session)["resolve_redirects"] = lambda *_, **__: iter(())  # the call does that
            session = self._sessions.setdefault(pid, session)
        request.headers.update(session.headers)  # type: ignore[arg-type]
        if session.cookies:
            request.prepare_cookies(session.cookies)
        if not (seconds := time_left()):
            raise requests.ConnectTimeout(request=request)
        token = TIME_LEFT.set(time_left)
        try:
            return session.send(
                request,
                allow_redirects=False,
                proxies={"all": proxy} if proxy else {},
                timeout=(min(CONNECT_TIMEOUT_S, seconds), None),
                verify=_tls.environment_bundle() or True,
            )
        except BaseException as error:  # includes a caller's `gevent.Timeout`
            session.cookies.clear()  # a load balancer's cookie may lead to the same dead machine
            if isinstance(adapter := session.adapters["http://"], Adapter):
                adapter.drop_idle(str(request.url))
            # `requests` reports a timeout within a body as a broken connection.
            is_late = isinstance(error, requests.ConnectionError) and not time_left()
            if is_late and not connection_errors.never_sent(error):  # type: ignore[arg-type]
                raise requests.Timeout(request=request) from error
            raise
        finally:
            TIME_LEFT.reset(token)

    def start(self, job: Coroutine[Any, Any, None]) -> Callable[[], object]:
        return in_thread(run, job).cancel

    def slot(self, _seconds: float) -> contextlib.nullcontext[bool]:
        """Always grants a slot, because the caller's threads already limit concurrency."""
        return contextlib.nullcontext(enter_result=True)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251 (there is no event loop)

    def close(self) -> None:
        if session := self._sessions.pop(os.getpid(), None):
            session.close()
