"""The transport of `AsyncClient`.

aiohttp only moves the bytes. `requests` still prepares each request and reads the environment, so
both clients agree on quoting, credentials, proxies and trusted CAs.
"""

import asyncio
import contextlib
import io
import math
import os
import ssl
import time
import weakref
from collections import Counter
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Coroutine
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

import aiohttp
import requests
from requests import utils

from emporium.client._transports import tls
from emporium.client._transports.transport import CONNECT_TIMEOUT_S, POLL_S, TimeLeft, prepared
from emporium.client.connection_errors import NotConnected

MAX_CONNECTIONS: Final = 100
"""The maximum number of concurrent attempts per event loop. Further attempts queue, because a
process can often open only 1,024 files."""


class _Connector(aiohttp.TCPConnector):
    """A connection pool that can discard one server's connections without aborting requests."""

    def __init__(self) -> None:
        super().__init__(limit=0)
        self._drops: Counter[object] = Counter()  # by server
        self._drops_at_opening: weakref.WeakKeyDictionary[Any, int] = weakref.WeakKeyDictionary()

    def drop_open(self, url: str) -> None:
        """Never reuse the connections that are now open to the server of `url`."""
        self._drops[_server_of(url)] += 1

    async def connect(self, req: Any, traces: Any, timeout: Any) -> Any:  # noqa: ASYNC109
        while True:
            connection = await super().connect(req, traces, timeout)
            drops = self._drops[_server_of(str(req.url))]
            if self._drops_at_opening.setdefault(connection.protocol, drops) == drops:
                return connection
            connection.close()


def _server_of(url: str) -> tuple[str | None, int]:
    parts = urlsplit(url)
    return parts.hostname, parts.port or utils.DEFAULT_PORTS.get(parts.scheme, 0)


class _LoopState(NamedTuple):
    connector: _Connector
    session: aiohttp.ClientSession
    owner: AsyncGenerator[object]
    slots: asyncio.Semaphore


class _Pool:
    """Keeps an aiohttp session for each event loop, because a connection belongs to its loop."""

    def __init__(self) -> None:
        self._open: dict[Any, _LoopState] = {}

    async def current(self) -> _LoopState:
        if (loop := asyncio.get_running_loop()) not in self._open:
            for other in list(self._open):
                if other.is_closed():  # the loop ended without finalizing its generators
                    self._open.pop(other, None)
            connector = _Connector()
            owner, slots = self._own(loop, connector), asyncio.Semaphore(MAX_CONNECTIONS)
            self._open[loop] = _LoopState(connector, await anext(owner), owner, slots)
        return self._open[loop]

    async def _own(
        self, loop: object, connector: _Connector
    ) -> AsyncGenerator[aiohttp.ClientSession]:
        """Create and own the loop's session. This is an async generator because `asyncio.run`
        finalizes those when its loop ends, which closes the session."""
        async with aiohttp.ClientSession(
            connector=connector,
            # `unsafe` accepts cookies from IP addresses too, as `requests` does.
            cookie_jar=aiohttp.CookieJar(unsafe=True),
            middlewares=[_send_once],
        ) as session:
            try:
                yield session
            finally:
                del self._open[loop]

    async def close(self) -> None:
        if found := self._open.get(asyncio.get_running_loop()):
            await found.owner.aclose()


class AsyncTransport:
    """A `Transport` that runs each request as a task."""

    def __init__(self, ca_file: str) -> None:
        self._ca_file, self._pool = ca_file, _Pool()

    def start(self, job: Coroutine[Any, Any, None]) -> Callable[[], object]:
        return asyncio.create_task(job).cancel

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def close(self) -> None:
        await self._pool.close()

    @contextlib.asynccontextmanager
    async def slot(self, seconds: float) -> AsyncIterator[bool]:
        slots, admitted = (await self._pool.current()).slots, False
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds if math.isfinite(seconds) else None):
                admitted = await slots.acquire()
        try:
            yield admitted
        finally:
            if admitted:
                slots.release()

    async def send(
        self, request: requests.Request, proxy: str, time_left: TimeLeft
    ) -> requests.Response:
        state, began = await self._pool.current(), time.monotonic()
        task = asyncio.create_task(self._send(prepared(request), proxy))
        # Retrieve the task's exception, so that asyncio does not log it if the request is
        # abandoned.
        task.add_done_callback(lambda done: done.cancelled() or done.exception())
        try:
            return await _result(task, request, time_left)
        except BaseException as error:
            task.cancel()
            # A late cancellation may be the caller's own timeout. An early one proves nothing.
            if isinstance(error, Exception) or time.monotonic() - began > POLL_S:
                state.session.cookie_jar.clear()  # as in the blocking transport
                state.connector.drop_open(request.url)
            raise

    async def _send(self, request: requests.PreparedRequest, proxy: str) -> requests.Response:
        response = requests.Response()
        response.request, response.url = request, str(request.url)
        url = utils.urldefragauth(response.url)  # the URL's credentials are now in the headers
        try:
            async with (await self._pool.current()).session.request(
                str(request.method),
                url,
                data=request.body,
                headers=dict(request.headers),
                allow_redirects=False,
                proxy=utils.prepend_scheme_if_needed(proxy, "http") if proxy else None,  # type: ignore[no-untyped-call]
                ssl=self._context() if url.startswith("https:") else True,
                timeout=aiohttp.ClientTimeout(sock_connect=CONNECT_TIMEOUT_S),
            ) as received:
                response.status_code, response.raw = (
                    received.status,
                    io.BytesIO(await received.read()),
                )
        except (aiohttp.ClientError, OSError) as error:
            raise _error_type(error)(request=request) from _reason(error)
        headers = received.headers
        response.headers.update({name: ", ".join(headers.getall(name)) for name in headers})
        return response

    def _context(self) -> ssl.SSLContext:
        bundle = tls.environment_bundle() or utils.DEFAULT_CA_BUNDLE_PATH
        return tls.shared_context(self._ca_file, bundle, common_name=True)


async def _result(
    task: asyncio.Task[requests.Response], request: requests.Request, time_left: TimeLeft
) -> requests.Response:
    while not task.done() and (seconds := time_left()):
        await asyncio.wait([task], timeout=min(seconds, POLL_S))
    if not task.done():
        raise requests.Timeout(request=request)
    if task.cancelled():  # the transport was closed
        raise requests.ConnectionError(request=request)
    return task.result()


async def _send_once(
    request: aiohttp.ClientRequest, send: aiohttp.ClientHandlerType
) -> aiohttp.ClientResponse:
    """A middleware that stops aiohttp from retrying a GET or a PUT, by changing the error's type.
    If such a retry failed to connect, the client would conclude that the request was never sent,
    although the first attempt may have delivered it."""
    try:
        return await send(request)
    except aiohttp.ClientConnectorError:
        raise
    except (aiohttp.ClientOSError, aiohttp.ServerDisconnectedError) as error:
        raise aiohttp.ClientError from error


def _error_type(error: Exception) -> type[requests.RequestException]:
    if isinstance(error, aiohttp.ConnectionTimeoutError):
        return requests.ConnectTimeout
    unreached = isinstance(error, aiohttp.ClientConnectorError)
    return NotConnected if unreached else requests.ConnectionError


def _reason(error: Exception) -> BaseException:
    """Return the underlying OS or TLS error of a failed connect, or else `error` itself."""
    if isinstance(error, aiohttp.ClientConnectorError) and error.__cause__:
        if isinstance(error.__cause__, ConnectionError) and error.errno:
            # The message from asyncio omits the cause.
            return OSError(error.errno, os.strerror(error.errno))
        return tls.lasting_failure(error.__cause__) or error.__cause__
    return error
