"""What went wrong with a request that got no answer, in words for people."""

from __future__ import annotations

from urllib.parse import urlsplit

import requests
from urllib3.exceptions import ConnectTimeoutError, NewConnectionError

TIME_OUT, BROKEN = "time-out", "broken connection"


def describe(error: requests.RequestException) -> str:
    """TIME_OUT or BROKEN, then the address and the operating system's reason where there is one."""
    kind = TIME_OUT if isinstance(error, requests.Timeout) else BROKEN
    place = urlsplit(str(error.request.url)).netloc if error.request is not None else ""
    return ": ".join(filter(None, (kind, place, _reason(error))))


def never_sent(error: requests.RequestException) -> bool:
    """Whether no connection was made, so that nobody has seen the request."""
    cause = getattr(error.args[0], "reason", None) if error.args else None
    return error.response is None and isinstance(cause, ConnectTimeoutError | NewConnectionError)


def _reason(error: BaseException) -> str:
    """The text of the system call's error below an error of the HTTP client."""
    cause: BaseException | None = error
    while cause is not None:
        if isinstance(cause, OSError) and cause.strerror:
            return cause.strerror
        cause = cause.__cause__ or cause.__context__
    return ""
