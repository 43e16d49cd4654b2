"""The interface between a call and the transport of its client, and helpers for both."""

import contextlib
import contextvars
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from typing import Any, Final, Protocol

import requests

CONNECT_TIMEOUT_S = 1.0
POLL_S: Final = 0.25
TimeLeft = Callable[[], float]
"""Returns the seconds that a request has left, or 0. The limit can change, so a transport asks
again at least every `POLL_S` while it waits for a response."""


class Transport(Protocol):
    """Sends single requests, with the responses and errors of `requests`."""

    async def send(
        self, request: requests.Request, proxy: str, time_left: TimeLeft
    ) -> requests.Response:
        """Send a request and read its whole response. If there is none, stop using the server's
        idle connections: after a machine has died, each of them would cost a timeout."""

    def start(self, job: Coroutine[Any, Any, None]) -> Callable[[], object]:
        """Run a job concurrently. Returns a function that cancels it, if that is possible."""

    def slot(self, seconds: float, /) -> contextlib.AbstractAsyncContextManager[bool]:
        """Hold one of the slots that limit concurrent attempts, or give False after `seconds`. Long
        polls and queries for a frontend's request timeout need no slot."""

    async def sleep(self, seconds: float) -> None: ...


def prepared(request: requests.Request) -> requests.PreparedRequest:
    """Like `request.prepare()`, without the slow steps that the client does not need."""
    ready = requests.PreparedRequest()
    ready.prepare_method(request.method)
    ready.prepare_url(request.url, None)
    ready.prepare_headers(request.headers)
    ready.prepare_body(None, None, request.json)
    ready.prepare_auth(request.auth)
    return ready


def origin_of(url: str) -> str:
    """The URL without its path."""
    return "/".join(url.split("/", 3)[:3])


def in_thread(job: Callable[..., Any], *arguments: object) -> Future[Any]:
    """Run a job in a daemon thread. Unlike an executor's threads, it never delays the exit."""
    future: Future[Any] = Future()
    future.set_running_or_notify_cancel()

    def run() -> None:
        try:
            future.set_result(job(*arguments))
        except Exception as error:  # noqa: BLE001 (the future raises it in the caller)
            future.set_exception(error)

    try:
        threading.Thread(target=contextvars.copy_context().run, args=(run,), daemon=True).start()
    except RuntimeError:  # Python 3.12 starts no thread in an exit handler
        run()
    return future
