"""The transport of `Client`, which sends in the caller's thread."""

import contextlib
import os
import time
from collections.abc import Callable, Coroutine
from typing import Any

import requests

from emporium.client import connection_errors
from emporium.client._operations import run
from emporium.client._transports import tls
from emporium.client._transports.connections import TIME_LEFT, Adapter, CallerError
from emporium.client._transports.transport import CONNECT_TIMEOUT_S, TimeLeft, in_thread, prepared


class _Session(requests.Session):
    """A session that leaves the environment and redirects to the call, which saves CPU time."""

    def __init__(self, ca_file: str) -> None:
        super().__init__()
        self.adapter = Adapter(ca_file)
        self.adapters.update(dict.fromkeys(self.adapters, self.adapter))

    def prepare_request(self, request: requests.Request) -> requests.PreparedRequest:
        request.headers.update(self.headers)
        ready = prepared(request)
        if self.cookies:
            ready.prepare_cookies(self.cookies)
        return ready

    def merge_environment_settings(self, _url: Any, proxies: Any, *_: Any) -> Any:
        return {"proxies": proxies, "verify": tls.environment_bundle() or True}

    def resolve_redirects(self, *_: Any, **__: Any) -> Any:
        return iter(())


class BlockingTransport:
    """A `Transport` whose coroutines never suspend."""

    def __init__(self, ca_file: str) -> None:
        self._ca_file = ca_file
        # One session per process id. uWSGI forks without running Python's fork hooks.
        self._sessions: dict[int, _Session] = {}

    async def send(
        self, request: requests.Request, proxy: str, time_left: TimeLeft
    ) -> requests.Response:
        if (session := self._sessions.get(pid := os.getpid())) is None:
            session = self._sessions.setdefault(pid, _Session(self._ca_file))
        token = TIME_LEFT.set(time_left)
        try:
            return session.request(
                request.method,
                request.url,
                headers=request.headers,
                json=request.json,
                auth=request.auth,
                proxies={"all": proxy} if proxy else {},
                timeout=(CONNECT_TIMEOUT_S, None),
                allow_redirects=False,
            )
        except BaseException as error:  # includes a caller's `gevent.Timeout`
            session.cookies.clear()  # a load balancer's cookie may lead to the same dead machine
            session.adapter.drop_idle(request.url)
            if isinstance(error, CallerError):
                raise error.args[0] from None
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
