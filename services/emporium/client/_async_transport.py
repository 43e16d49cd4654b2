"""The transport of `AsyncClient`.

aiohttp only moves the bytes. `requests` still prepares each request and reads the environment, so
both clients agree on quoting, credentials, proxies and trusted CAs.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import io
import math
import os
import ssl
from collections.abc import AsyncGenerator, AsyncIterator, Iterator, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

import aiohttp
import requests
from requests import utils

from emporium.client import _tls
from emporium.client._calls import Pending
from emporium.client.connection_errors import NotConnected
from emporium.client.http_session import new_session

MAX_CONNECTIONS: Final = 100
"""The maximum number of concurrent attempts per event loop. Further attempts queue, because a
process can often open only 1,024 files."""


class _LoopState(NamedTuple):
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
            owner, slots = self._own(loop), asyncio.Semaphore(MAX_CONNECTIONS)
            self._open[loop] = _LoopState(await anext(owner), owner, slots)
        return self._open[loop]

    async def _own(self, loop: object) -> AsyncGenerator[aiohttp.ClientSession]:
        """Create and own the loop's session. This is an async generator because `asyncio.run`
        finalizes those when its loop ends, which closes the session."""
        async with aiohttp.ClientSession(
            connector=aiohttp.TCPConnector(limit=0),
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
        self._preparer = new_session("")
        # Let aiohttp set its own default headers, such as the encodings that it can decode.
        self._preparer.headers.clear()

    async def wait(self, pending: Sequence[Any], seconds: float) -> None:
        await asyncio.wait(pending, timeout=seconds, return_when=asyncio.FIRST_COMPLETED)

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

    @contextlib.contextmanager
    def request(self, method: str, url: str, **options: Any) -> Iterator[Pending]:
        task = asyncio.create_task(self._send(method, url, options))
        # Retrieve the task's exception, so that asyncio does not log it if the request is
        # abandoned.
        task.add_done_callback(lambda done: done.cancelled() or done.exception())
        try:
            yield task
        finally:
            task.cancel()

    async def _send(self, method: str, url: str, options: dict[str, Any]) -> requests.Response:
        parts = {name: options.get(name) for name in ("headers", "json", "auth")}
        request = self._preparer.prepare_request(requests.Request(method, url, **parts))
        response = requests.Response()
        response.request, response.url = request, str(request.url)
        url = utils.urldefragauth(response.url)  # the URL's credentials are now in the headers
        proxy = utils.select_proxy(url, options.get("proxies") or utils.get_environ_proxies(url))
        try:
            async with (await self._pool.current()).session.request(
                method,
                url,
                data=request.body,
                headers=dict(request.headers),
                allow_redirects=False,
                proxy=utils.prepend_scheme_if_needed(proxy, "http") if proxy else None,  # type: ignore[no-untyped-call]
                ssl=self._context() if url.startswith("https:") else True,
                timeout=aiohttp.ClientTimeout(sock_connect=options["timeout"][0]),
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
        path = Path(self._ca_file or _tls.environment_bundle() or utils.DEFAULT_CA_BUNDLE_PATH)
        version = None
        with contextlib.suppress(OSError):  # `_load_context` reports an unreadable file
            status = path.stat()
            version = status.st_ino, status.st_size, status.st_ctime_ns
        return _load_context(path, version, is_bundle=not self._ca_file)


@functools.lru_cache(maxsize=16)
def _load_context(path: Path, _version: object, *, is_bundle: bool) -> ssl.SSLContext:
    """The TLS context for a CA file. It is cached, because aiohttp reuses a connection only for the
    same context object. `_version` is part of the cache key, so a changed file is read again."""
    if not is_bundle:
        return _tls.connection_context(path)
    if path.is_dir():
        return ssl.create_default_context(capath=path)
    return ssl.create_default_context(cafile=path)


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
        return _tls.lasting_failure(error.__cause__) or error.__cause__
    return error
