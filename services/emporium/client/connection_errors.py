"""Classifies and describes the errors of requests that got no response."""

from urllib.parse import urlsplit

import requests
from urllib3.exceptions import ConnectTimeoutError, NewConnectionError, ProxyError

from emporium.client._transports.tls import Unverified

TIME_OUT, BROKEN = "time-out", "broken connection"
TLS_FAILED = "TLS failed"


class NotConnected(requests.ConnectionError):
    """A transport other than urllib3 could not connect."""


def describe(error: requests.RequestException) -> str:
    """Describe an error as "KIND: ADDRESS: REASON", omitting unknown parts. KIND is TIME_OUT,
    BROKEN or TLS_FAILED."""
    kind = TIME_OUT if isinstance(error, requests.Timeout) else BROKEN
    if isinstance(cause := _cause(error), Unverified):
        kind = TLS_FAILED
    place = urlsplit(str(error.request.url)).netloc if error.request is not None else ""
    place = place.rpartition("@")[2]  # without a login
    return ": ".join(filter(None, (kind, place, cause.strerror if cause else "")))


def never_sent(error: requests.RequestException) -> bool:
    """Whether no connection was made, so that nobody has seen the request."""
    cause = getattr(error.args[0], "reason", None) if error.args else None
    if isinstance(cause, ProxyError):
        cause = cause.original_error
    unreached = isinstance(cause, ConnectTimeoutError | NewConnectionError)
    unreached |= isinstance(error, NotConnected | requests.ConnectTimeout)
    return error.response is None and (unreached or isinstance(_cause(error), Unverified))


def _cause(error: BaseException) -> OSError | None:
    """Find the operating system's error that an error of the HTTP client wraps, if any. It ignores
    `__context__`, which may be an exception that the caller is handling."""
    cause: BaseException | None = error
    while cause is not None:
        if isinstance(cause, OSError) and cause.strerror:
            return cause
        wrapped = (each for each in cause.args if isinstance(each, BaseException))
        cause = cause.__cause__ or next(wrapped, None)
    return None
