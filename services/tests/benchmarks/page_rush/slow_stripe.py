"""Gives the example's fake of Stripe a delay, webhook retries and a live account's rate limits.

The limits are those of https://docs.stripe.com/rate-limits, counted over a sliding second.
"""

import importlib
import re
import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Iterable
from functools import partial
from http import HTTPStatus
from typing import Any, Final
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from werkzeug import Response

DELAY_S: Final = 0.4
WEBHOOK_ATTEMPTS, WEBHOOK_RETRY_S = 3, 5
ACCOUNT_PER_S, ENDPOINT_PER_S = 100, 25
THROTTLED: Final = '{"error": {"type": "invalid_request_error", "message": "Too many requests."}}'


class RateLimits:
    """The API requests of the last second."""

    def __init__(self) -> None:
        self._admitted: deque[tuple[float, str]] = deque()

    def admit(self, method: str, path: str, now: float) -> bool:
        """Count a request, unless it exceeds a limit. All ids share their endpoint's limit."""
        while self._admitted and self._admitted[0][0] <= now - 1:
            self._admitted.popleft()
        endpoint = method + re.sub(r"/cs_\w+", "/ID", path)
        used = sum(each == endpoint for _, each in self._admitted)
        if used >= ENDPOINT_PER_S or len(self._admitted) >= ACCOUNT_PER_S:
            return False
        self._admitted.append((now, endpoint))
        return True


def _deliver_until_accepted(deliver: Callable[[object], int], event: object) -> None:
    for _ in range(WEBHOOK_ATTEMPTS):
        if (status := deliver(event)) == HTTPStatus.OK:
            return
        print(f"  a webhook failed with status {status}", file=sys.stderr)
        time.sleep(WEBHOOK_RETRY_S)


def create_app() -> WSGIApplication:
    """Wrap `fake_stripe`, which must be importable. Its payment pages have no rate limit."""
    module: Any = importlib.import_module("fake_stripe")
    module.deliver = partial(_deliver_until_accepted, module.deliver)
    fake: WSGIApplication = module.app
    limits, lock = RateLimits(), threading.Lock()
    reject = Response(THROTTLED, HTTPStatus.TOO_MANY_REQUESTS, mimetype="application/json")

    def app(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        method, path = environ["REQUEST_METHOD"], environ["PATH_INFO"]
        with lock:
            admitted = not path.startswith("/v1/") or limits.admit(method, path, time.monotonic())
        time.sleep(DELAY_S)
        return (fake if admitted else reject)(environ, start_response)

    return app
