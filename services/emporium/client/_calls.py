"""One call of a client: its attempts, time limits, redirects and failover.

The coroutines here await only their `Transport`. The transport of `AsyncClient` suspends them. The
transport of `Client` blocks instead, so they run to their end without an event loop.
"""

import contextlib
import logging
import math
import time
from collections.abc import Awaitable, Callable, Container, Mapping, Sequence
from contextvars import ContextVar
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any
from urllib.parse import urljoin, urlsplit
from uuid import UUID

import requests
from requests.sessions import SessionRedirectMixin
from requests.utils import get_environ_proxies, get_netrc_auth, select_proxy

from emporium.client import _start_frontend, addresses, connection_errors, responses
from emporium.client._backoff import MAX_RETRY_AFTER_S, PAUSE_S, pauses, retry_after_s
from emporium.client._keys import key_text
from emporium.client._transports.transport import Transport, origin_of
from emporium.client.errors import CertificateError
from emporium.client.responses import KEY_HEADER, HttpAnswer

ANSWER_TIMEOUT_S = 6.0
"""The default timeout of one attempt. It exceeds the frontends' default timeout of 5 s, so that
their "outcome unknown" response still arrives."""
MARGIN_S = 1.0
"""Added to the request timeout that a frontend reports, so that the frontend times out first."""
MAX_ANSWER_TIMEOUT_S = 600.0
DEADLINE_S = 30.0
RESTART_S = 5.0
"""Refused connections cause no backoff for this long. They put no load on the store, and a longer
pause would delay an order beyond the restart of a killed frontend."""
PROBE_INTERVAL_S = 0.5
MAX_REDIRECTS = 5
KEEP_METHOD = (HTTPStatus.TEMPORARY_REDIRECT, HTTPStatus.PERMANENT_REDIRECT)

LOGGER = logging.getLogger("emporium.client")
_FAILING: ContextVar[Call] = ContextVar("failing")
"""The call that is failing over. The public `next_frontend`, which a subclass may override, has no
argument for the call, and finds it here."""


@dataclass(slots=True, repr=False)
class Shared:
    """A client's settings, and the state that its calls share. It uses no lock, because a process
    forked while the lock was held would deadlock. A race between threads at worst wastes one
    attempt."""

    urls: Sequence[str]
    current: int  # the frontend at which a call starts
    authorization: str
    deadline_s: float | None
    answer_timeout_s: float | None
    retry_s: float
    direct: bool
    ca_file: str
    extra_s: float = 0.0  # added to the time limits if the store reports a long request timeout
    # The earliest time at which to ask each frontend for its request timeout again.
    next_probe: dict[int, float] = field(default_factory=dict)
    # Caches each origin's proxy URL, because reading the environment is slow. "" means no proxy.
    # None means a direct or local connection, which ignores both the proxy settings and `.netrc`.
    proxies: dict[str, str | None] = field(default_factory=dict)


class Call:
    """The state of one call, which no other thread or task sees."""

    def __init__(
        self,
        shared: Shared,
        transport: Transport,
        fetch: Callable[..., Awaitable[HttpAnswer]] | None = None,
        switch: Callable[[HttpAnswer | None], object] | None = None,
    ) -> None:
        """`fetch` replaces `Call.fetch` in each attempt. `switch` is the client's `next_frontend`,
        which a subclass may have overridden."""
        self._switch = switch
        self._shared, self._transport, self._fetch = shared, transport, fetch or Call.fetch
        self.current, self.frontend_count = shared.current, len(shared.urls)
        self.had_no_effect = False  # whether the latest attempt certainly had no effect
        self.has_started = False  # whether any attempt has got a `Transport.slot`
        self._is_queued = False  # whether the latest attempt is still without a slot
        self._poll_s = 0.0  # how long the current request asks the frontend to wait
        self._call_ends = math.inf  # set from `deadline_s`
        self._request_ends = math.inf  # set from `retry_s`, without `Shared.extra_s`
        self._has_deadline = self._single_attempt = False
        self._pauses, self._backs_off_at = pauses(), math.inf
        self._has_sent = False  # whether a server may have seen a request since the last pause
        self._logged: set[tuple[str, str]] = set()

    def limit(self, deadline_s: float | None) -> None:
        """Start the deadline that all requests of the call share. None uses the client's
        default."""
        limit_s = self._shared.deadline_s if deadline_s is None else deadline_s
        if limit_s is not None and limit_s > 0:
            self._call_ends = time.monotonic() + limit_s
        self._single_attempt = limit_s is not None and not limit_s > 0
        self._has_deadline = limit_s is not None

    async def attempt(
        self,
        method: str,
        path: str,
        request_id: str | UUID = "",
        body: Mapping[str, Any] | None = None,
    ) -> tuple[HttpAnswer | None, str]:
        """Send one request to the current frontend and never repeat it. Returns the response (None
        if there was none) and a description that begins with the status or the kind of failure. The
        response may come from a proxy instead of the store."""
        self.limit(None)
        answer, reason = await self._queue(method, path, key_text(request_id), body)
        return answer, responses.describe(answer) if answer else reason

    async def next_frontend(self, answer: HttpAnswer | None) -> None:
        """Switch to the next frontend after a failed `attempt`. It pauses when it wraps around to
        the first frontend, or if the response has `Retry-After`, but never beyond the deadline. The
        client calls it at each failover, so a subclass can extend it."""
        failing = _FAILING.get(self)
        await (failing if failing.belongs_to(self._shared) else self).move_on(answer)

    def belongs_to(self, shared: Shared) -> bool:
        """Whether this call was made by the client that owns `shared`."""
        return self._shared is shared

    async def fail_over(self, answer: HttpAnswer | None) -> None:
        """Run the client's `next_frontend` with this call's frontend and deadline."""
        if self._is_queued:  # the attempt timed out waiting for a slot, so no frontend has failed
            return
        token = _FAILING.set(self)
        try:
            if isinstance(result := (self._switch or self.move_on)(answer), Awaitable):
                await result
        finally:
            _FAILING.reset(token)

    async def move_on(self, answer: HttpAnswer | None) -> None:
        """Implements `next_frontend`: switch frontends, and pause if needed."""
        self._advance()
        if self._asks_too_much(answer):
            return
        asked = answer is not None and "Retry-After" in answer.headers
        if (self.current == 0 or asked) and not self._single_attempt:
            await self._transport.sleep(min(self._pause_s(answer), self._left_s()))

    def _pause_s(self, answer: HttpAnswer | None) -> float:
        now = time.monotonic()
        self._backs_off_at = min(self._backs_off_at, now + RESTART_S)
        backs_off, self._has_sent = self._has_sent or now >= self._backs_off_at, False
        pause_s = next(self._pauses if backs_off else pauses())
        if pause_s > PAUSE_S:  # leave time for an attempt before the deadline
            pause_s = min(pause_s, max(PAUSE_S, self._left_s() / 2))
        return max(pause_s, min(retry_after_s(answer) or 0.0, MAX_RETRY_AFTER_S))

    def log_failure(self, reason: str, request_id: str = "") -> None:
        """Log a failed attempt at the current frontend. A repeated failure has the level DEBUG."""
        place = urlsplit(self._shared.urls[self.current]).netloc.rpartition("@")[2]
        failure = place, reason.replace(request_id, "...") if request_id else reason
        level = logging.DEBUG if failure in self._logged else logging.INFO
        self._logged.add(failure)
        LOGGER.log(level, "an attempt at %s failed: %s", *failure)

    def _advance(self) -> None:
        """Select the next frontend. If concurrent calls fail at the same frontend, only the first
        changes the frontend at which the client's new calls start."""
        failed, self.current = self.current, (self.current + 1) % self.frontend_count
        if self._shared.current == failed:
            self._shared.current = self.current

    def _left_s(self) -> float:
        ends = min(self._call_ends, self._request_ends + self._shared.extra_s)
        return max(0.0, ends - time.monotonic())

    def _asks_too_much(self, answer: HttpAnswer | None) -> bool:
        """Whether the response's `Retry-After` exceeds the remaining time."""
        return (retry_after_s(answer) or 0.0) > self._left_s()

    async def repeat[Taken](
        self,
        take: Callable[[HttpAnswer | None], Taken | None],
        method: str,
        path: str,
        request_id: str = "",
        body: Mapping[str, Any] | None = None,
    ) -> tuple[Taken | None, str]:
        """Try the frontends in turn until `take` returns a result for a response, or time runs out.
        Returns that result, or None and a description of the last failure.

        A frontend whose `Retry-After` exceeds the remaining time is not tried again. Queues and
        rate limits are per frontend, so the others are still tried. Once one frontend has been
        dropped for this reason, any other frontend that fails is dropped too, unless its response
        has a `Retry-After` that fits in the remaining time.

        A frontend that fails TLS verification is not tried again either. With a CA file, raises
        CertificateError if no other frontend has responded, unless an attempt may have taken
        effect."""
        if not self._has_deadline:
            self._request_ends = time.monotonic() + self._shared.retry_s
        failure = ""
        given_up: set[int] = set()
        unverified: dict[int, str] = {}
        reached = self._has_sent = False
        while self._left_s() and len(skipped := {*given_up, *unverified}) < self.frontend_count:
            while self.current in skipped:
                self._advance()
            answer, reason = await self._queue(method, path, request_id, body, skipped)
            if (taken := take(answer)) is not None:
                self._pauses, self._backs_off_at = pauses(), math.inf  # for the call's next page
                return taken, ""
            reason = responses.describe(answer) if answer else reason
            self.log_failure(reason, request_id)
            self._has_sent |= answer is not None or not self.had_no_effect
            reached |= self._has_sent
            if reason.startswith(connection_errors.TLS_FAILED):
                unverified[self.current] = reason
            elif self._asks_too_much(answer):
                given_up.add(self.current)
                failure = f"{reason} (Retry-After exceeds the remaining time)"
            elif given_up and retry_after_s(answer) is None:
                given_up.add(self.current)
            elif answer is not None or self._left_s() or not failure:
                # If the deadline cut this attempt short, this branch is skipped and any earlier
                # failure is reported instead, because the timeout does not explain why the call
                # failed.
                failure = reason
            await self.fail_over(answer)
            if self._single_attempt:
                break
        failure = "; ".join(filter(None, (failure, *list(unverified.values())[:1])))
        if unverified and not reached and self._shared.ca_file:
            raise CertificateError(failure)
        return None, failure or connection_errors.TIME_OUT

    async def long_poll(self, path: str, wait_s: float) -> tuple[HttpAnswer | None, str]:
        """Send one GET that the frontend may hold for `wait_s`, and extend the time limits by that
        long. Returns the response, or None and the reason."""
        self._poll_s = max(0.0, wait_s)
        self._call_ends += self._poll_s
        try:
            return await self._attempt("GET", path, "", None)
        finally:
            self._poll_s = 0.0

    async def _queue(
        self,
        method: str,
        path: str,
        request_id: str,
        body: Mapping[str, Any] | None,
        skipped: Container[int] = (),
    ) -> tuple[HttpAnswer | None, str]:
        """Wait for a slot, then make an attempt, whose timeout starts only then. If another call
        has failed over during the wait, this attempt uses the new frontend too. Otherwise each
        batch of queued calls would time out at the same frozen frontend."""
        before, self._is_queued = self._shared.current, True
        async with self._transport.slot(self._left_s()) as admitted:
            if not admitted:
                self.had_no_effect = True
                return None, f"{connection_errors.TIME_OUT}: not sent, all connections were busy"
            self.has_started, self._is_queued = True, False
            if (current := self._shared.current) != before and current not in skipped:
                self.current = current
            return await self._attempt(method, path, request_id, body)

    async def _attempt(
        self, method: str, path: str, request_id: str, body: Mapping[str, Any] | None
    ) -> tuple[HttpAnswer | None, str]:
        if path[:1] not in ("", "/", "?"):  # appended to the URL, it would extend the host name
            raise ValueError(f"the path must start with /, not {path[0]!r}")
        headers = {KEY_HEADER: request_id} if request_id else {}
        frontend = self._shared.urls[self.current]
        try:
            answer = await self._fetch(self, method, frontend + path, headers, body)
        except requests.RequestException as error:
            _start_frontend.PROCESS.record(frontend, responded=False)
            self.had_no_effect = connection_errors.never_sent(error)
            return None, connection_errors.describe(error)
        _start_frontend.PROCESS.record(frontend, responded=True)
        self.had_no_effect = responses.did_nothing(answer)
        return answer, ""  # describing a response is slow, and a success needs no description

    async def fetch(
        self,
        method: str,
        url: str,
        headers: Mapping[str, str] | None = None,
        body: Mapping[str, Any] | None = None,
    ) -> HttpAnswer:
        """Send a request, following redirects that keep the method and do not leave HTTPS. Raises
        RequestException."""
        authorization, redirect = self._shared.authorization, None
        for _ in range(1 + MAX_REDIRECTS):
            try:
                response = await self._send(
                    *self._request(method, url, authorization, headers, body)
                )
                if not response.is_redirect or (
                    method != "GET" and response.status_code not in KEEP_METHOD
                ):
                    break
                url = urljoin(response.url, response.headers["Location"])
                if urlsplit(response.url).scheme == "https" != urlsplit(url).scheme:
                    break
                elsewhere = SessionRedirectMixin().should_strip_auth(response.url, url)  # type: ignore[no-untyped-call]
            except requests.RequestException as error:
                # After a redirect, a server has already seen the request. Attach that response, so
                # that `never_sent` is false for this error.
                error.response = redirect
                raise
            except ValueError as error:  # a malformed Location
                raise requests.exceptions.InvalidURL(error) from error
            sent = str(response.request.headers.get("Authorization", ""))
            authorization, redirect = "" if elsewhere else sent, response
        if response.headers.get("Content-Type", "").startswith("text/csv"):
            return HttpAnswer(response.status_code, {"csv": response.text}, response.headers)
        try:
            content = response.json()
        except ValueError, RecursionError:
            content = {}
        return HttpAnswer(response.status_code, content, response.headers)

    def _request(
        self,
        method: str,
        url: str,
        authorization: str,
        headers: Mapping[str, str] | None = None,
        body: object = None,
    ) -> tuple[requests.Request, str]:
        """Build a request, and return it with its proxy, which may be empty."""
        proxies, origin = self._shared.proxies, origin_of(url)
        if origin not in proxies:
            direct = self._shared.direct or addresses.is_local(url)
            proxies[origin] = None if direct else select_proxy(url, get_environ_proxies(url)) or ""
        token = {"Authorization": authorization} if authorization else {}
        login = None if token or proxies[origin] is None else get_netrc_auth(url)
        request = requests.Request(method, url, {**(headers or {}), **token}, auth=login, json=body)
        return request, proxies[origin] or ""

    async def _send(self, request: requests.Request, proxy: str) -> requests.Response:
        """Send one request within the time limits of the attempt and the call."""
        shared, began = self._shared, time.monotonic() + self._poll_s
        cancel_probe = None

        def time_left() -> float:
            nonlocal cancel_probe
            waited_s, limit_s = time.monotonic() - began, shared.answer_timeout_s
            if limit_s is None:
                limit_s = ANSWER_TIMEOUT_S + shared.extra_s
                if waited_s >= ANSWER_TIMEOUT_S / 2 and not cancel_probe:
                    cancel_probe = self._transport.start(self._read_request_timeout(self.current))
            return max(0.0, min(limit_s - waited_s, self._left_s(), MAX_ANSWER_TIMEOUT_S))

        try:
            return await self._transport.send(request, proxy, time_left)
        finally:
            if cancel_probe:
                cancel_probe()

    async def _read_request_timeout(self, frontend: int) -> None:
        """While a slow request is pending, ask the frontend for its request timeout, and set
        `extra_s` from it. A store that is slow because of a simulated delay responds at once, and
        gets more time. A frozen frontend does not respond, so the attempt times out as usual.
        Concurrent calls share one query, so that they do not double the load of a slow store."""
        shared, now = self._shared, time.monotonic()
        if not self._left_s() or now < shared.next_probe.get(frontend, now):
            return
        shared.next_probe[frontend] = now + PROBE_INTERVAL_S
        ends = now + min(ANSWER_TIMEOUT_S / 2, self._left_s())
        query = self._request("GET", f"{shared.urls[frontend]}/v1/cluster", shared.authorization)
        with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
            response = await self._transport.send(*query, lambda: max(0.0, ends - time.monotonic()))
            limit_s = response.json()["request_timeout_ms"] / 1000 + MARGIN_S
            shared.extra_s = max(0.0, min(limit_s, MAX_ANSWER_TIMEOUT_S) - ANSWER_TIMEOUT_S)
