"""The transport under `Client`: attempts, time limits, and failover between frontends."""

from __future__ import annotations

import contextlib
import math
import os
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, wait
from datetime import UTC
from email.utils import parsedate_to_datetime
from http import HTTPStatus
from pathlib import Path
from typing import Any, Self, TypeVar
from urllib.parse import urljoin, urlsplit

import requests
from requests.sessions import SessionRedirectMixin

from emporium.client import _start_frontend, _tls, addresses, connection_errors, responses
from emporium.client.errors import CertificateError
from emporium.client.http_session import AbortableSession
from emporium.client.responses import KEY_HEADER, HttpAnswer
from emporium.ops.clock import SYSTEM

CONNECT_TIMEOUT_S = 1.0
ANSWER_TIMEOUT_S = 6.0
"""Above the frontends' default limit of 5 s, so that their "unknown" arrives."""
MARGIN_S = 1.0
"""Added to the limit that a frontend reports, for the same reason."""
MAX_ANSWER_TIMEOUT_S = 600.0
DEADLINE_S = 30.0
PAUSE_S = 0.02
"""Between two rounds over all frontends, to spare a store that is down."""
MAX_RETRY_AFTER_S = 1.0
MAX_REDIRECTS = 5
KEEP_METHOD = (HTTPStatus.TEMPORARY_REDIRECT, HTTPStatus.PERMANENT_REDIRECT)

Taken = TypeVar("Taken")


class FrontendPool:
    """Stays with one frontend until it fails. Not safe for several threads."""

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
        self._ca_file = trusted and str(Path(trusted).absolute())
        given = [frontends] if isinstance(frontends, str) else frontends
        if not given:
            raise ValueError("frontends must contain at least one address")
        self._frontends = [addresses.base_url(frontend, trusted) for frontend in given]
        if first is None:
            first = _start_frontend.PROCESS.choose(self._frontends)
        self._current = first % len(self._frontends)
        token = token and token.lstrip("\ufeff").strip()  # it may be the text of a file
        self._authorization = f"Bearer {token}" if token else ""
        self._direct = direct
        self._had_no_effect = False  # whether that is certain of the latest attempt
        self._deadline_s, self._retry_s = deadline_s, retry_s
        self._answer_timeout_s = answer_timeout_s
        self._extra_s = 0.0  # how much longer than usual the store may take
        self._poll_s = 0.0  # how long the current request asks the frontend to wait
        self._call_ends = math.inf  # by `deadline_s`
        self._request_ends = math.inf  # by `retry_s`, before `_extra_s` is added
        self._has_deadline = self._single_attempt = False
        self._session = AbortableSession(self._ca_file)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the kept connections."""
        self._session.close()

    def attempt(
        self, method: str, path: str, request_id: str = "", body: Mapping[str, Any] | None = None
    ) -> tuple[HttpAnswer | None, str]:
        """Send one request to the current frontend and never repeat it. Returns the response,
        whoever sent it, or None, and a text that begins with the status or the kind of failure."""
        with self._within(None):
            return self._attempt(method, path, request_id, body)

    def next_frontend(self, answer: HttpAnswer | None) -> None:
        """Go on to the next frontend, with a pause after a whole round or where the answer asks for
        one. A pause that would outlast the deadline is skipped."""
        self._current = (self._current + 1) % len(self._frontends)
        if self._asks_too_much(answer):
            return
        asked = answer is not None and "Retry-After" in answer.headers
        if (self._current == 0 or asked) and not self._single_attempt:
            time.sleep(min(_pause_s(answer), self._left_s()))

    @contextlib.contextmanager
    def _within(self, deadline_s: float | None) -> Iterator[None]:
        """One public call: all requests in the block share the deadline."""
        limit_s = self._deadline_s if deadline_s is None else deadline_s
        if limit_s is not None and limit_s > 0:
            self._call_ends = time.monotonic() + limit_s
        self._single_attempt = limit_s is not None and not limit_s > 0
        self._has_deadline = limit_s is not None
        try:
            yield
        finally:
            self._call_ends = self._request_ends = math.inf
            self._single_attempt = False

    def _left_s(self) -> float:
        ends = min(self._call_ends, self._request_ends + self._extra_s)
        return max(0.0, ends - time.monotonic())

    def _asks_too_much(self, answer: HttpAnswer | None) -> bool:
        return (_retry_after_s(answer) or 0.0) > self._left_s()

    def _repeat(
        self,
        take: Callable[[HttpAnswer | None], Taken | None],
        method: str,
        path: str,
        request_id: str = "",
        body: Mapping[str, Any] | None = None,
    ) -> tuple[Taken | None, str]:
        """Ask one frontend after the other until `take` makes something of an answer, or the time
        is over. Returns that, or None and the last failure in words.

        A frontend whose `Retry-After` exceeds the remaining time is not asked again. Queues and
        rate limits are per frontend, so the others are still asked, but from then on only a
        `Retry-After` that fits is a reason to repeat an attempt.

        Nor is a frontend that fails verification asked again. With a CA file, raises
        CertificateError if no other has responded, unless an attempt may have taken effect."""
        if not self._has_deadline:
            self._request_ends = time.monotonic() + self._retry_s
        failure = ""
        given_up: set[int] = set()
        unverified: dict[int, str] = {}
        reached = False
        while self._left_s() and len(skipped := {*given_up, *unverified}) < len(self._frontends):
            while self._current in skipped:
                self._current = (self._current + 1) % len(self._frontends)
            answer, reason = self._attempt(method, path, request_id, body)
            if (taken := take(answer)) is not None:
                return taken, reason
            reached = reached or answer is not None or not self._had_no_effect
            if reason.startswith(connection_errors.TLS_FAILED):
                unverified[self._current] = reason
            elif self._asks_too_much(answer):
                given_up.add(self._current)
                failure = f"{reason} (Retry-After exceeds the remaining time)"
            elif given_up and _retry_after_s(answer) is None:
                given_up.add(self._current)
            elif answer is not None or self._left_s() or not failure:
                failure = reason  # an attempt that the deadline cut short explains nothing
            self.next_frontend(answer)
            if self._single_attempt:
                break
        failure = "; ".join(filter(None, (failure, *list(unverified.values())[:1])))
        if unverified and not reached and self._ca_file:
            raise CertificateError(failure)
        return None, failure or connection_errors.TIME_OUT

    def _long_poll(self, path: str, wait_s: float) -> HttpAnswer | None:
        """One GET that the frontend may hold for `wait_s`, which extends the time limits."""
        self._poll_s = max(0.0, wait_s)
        self._call_ends += self._poll_s
        try:
            return self._attempt("GET", path, "", None)[0]
        finally:
            self._poll_s = 0.0

    def _attempt(
        self, method: str, path: str, request_id: str, body: Mapping[str, Any] | None
    ) -> tuple[HttpAnswer | None, str]:
        headers = {KEY_HEADER: request_id} if request_id else {}
        frontend = self._frontends[self._current]
        try:
            answer = self._call(method, frontend + path, headers, body)
        except requests.RequestException as error:
            _start_frontend.PROCESS.record(frontend, responded=False)
            self._had_no_effect = connection_errors.never_sent(error)
            return None, connection_errors.describe(error)
        _start_frontend.PROCESS.record(frontend, responded=True)
        self._had_no_effect = responses.did_nothing(answer)
        return answer, responses.describe(answer)

    def _call(
        self,
        method: str,
        url: str,
        headers: Mapping[str, str] | None = None,
        body: Mapping[str, Any] | None = None,
    ) -> HttpAnswer:
        """Follows the redirects that keep the method and HTTPS. Raises RequestException."""
        authorization, redirect = self._authorization, None
        for _ in range(1 + MAX_REDIRECTS):
            try:
                response = self._send(method, url, body, self._options(url, authorization, headers))
                if not response.is_redirect or (
                    method != "GET" and response.status_code not in KEEP_METHOD
                ):
                    break
                url = urljoin(response.url, response.headers["Location"])
                if urlsplit(response.url).scheme == "https" != urlsplit(url).scheme:
                    break
                elsewhere = SessionRedirectMixin().should_strip_auth(response.url, url)  # type: ignore[no-untyped-call]
            except requests.RequestException as error:
                error.response = redirect  # whoever redirected has seen the request
                raise
            except ValueError as error:  # a malformed Location
                raise requests.exceptions.InvalidURL(error) from error
            sent = str(response.request.headers.get("Authorization", ""))
            authorization, redirect = "" if elsewhere else sent, response
        try:
            content = response.json()
        except (ValueError, RecursionError):
            content = {}
        return HttpAnswer(response.status_code, content, response.headers)

    def _send(
        self, method: str, url: str, body: object, options: Mapping[str, Any]
    ) -> requests.Response:
        pending = self._session.start(method, url, json=body, **options)
        try:
            if not self._await(pending):
                raise requests.Timeout(request=requests.Request(method, url))
        finally:
            if not pending.done():
                self._session.close()
        return pending.result()

    def _options(
        self, url: str, authorization: str, headers: Mapping[str, str] | None = None
    ) -> dict[str, Any]:
        token = {"Authorization": authorization} if authorization else {}
        direct = self._direct or addresses.is_local(url)
        return addresses.request_options(direct=direct, has_token=bool(token)) | {
            "headers": {**(headers or {}), **token},
            "timeout": (CONNECT_TIMEOUT_S, None),  # `_await` limits the rest
        }

    def _await(self, pending: Future[requests.Response]) -> bool:
        """Wait until the request is done or its time is over. Returns whether it is done."""
        began = time.monotonic()

        def done_within(seconds: float) -> bool:
            left_s = min(began + self._poll_s + seconds - time.monotonic(), self._left_s())
            return bool(wait([pending], max(0.0, left_s)).done)

        if self._answer_timeout_s is not None:
            return done_within(self._answer_timeout_s)
        if done_within(ANSWER_TIMEOUT_S / 2):
            return True
        self._read_request_timeout(pending, min(ANSWER_TIMEOUT_S / 2, self._left_s()))
        return done_within(ANSWER_TIMEOUT_S + self._extra_s)

    def _read_request_timeout(self, pending: Future[requests.Response], seconds: float) -> None:
        """While a slow request is pending, ask the frontend how long it may take. A store with a
        simulated delay responds to this at once; a frozen frontend does not."""
        if not seconds:
            return
        url = f"{self._frontends[self._current]}/v1/cluster"
        with (
            contextlib.closing(AbortableSession(self._ca_file)) as session,
            contextlib.suppress(OSError, ValueError, LookupError, TypeError),
        ):
            query = session.start("GET", url, **self._options(url, self._authorization))
            wait([query, pending], seconds, FIRST_COMPLETED)
            limit_s = query.result(0).json()["request_timeout_ms"] / 1000 + MARGIN_S
            self._extra_s = max(0.0, min(limit_s, MAX_ANSWER_TIMEOUT_S) - ANSWER_TIMEOUT_S)


def _retry_after_s(answer: HttpAnswer | None) -> float | None:
    """None without a valid `Retry-After`. A proxy may send a date instead of seconds."""
    text = "" if answer is None else answer.headers.get("Retry-After", "")
    with contextlib.suppress(ValueError):
        return seconds if math.isfinite(seconds := float(text)) else None
    with contextlib.suppress(ValueError, OverflowError):
        date = parsedate_to_datetime(text)
        return date.replace(tzinfo=date.tzinfo or UTC).timestamp() - SYSTEM.stamp_ms() / 1000
    return None


def _pause_s(answer: HttpAnswer | None) -> float:
    return max(PAUSE_S, min(_retry_after_s(answer) or 0.0, MAX_RETRY_AFTER_S))
