"""Adjusts the links in responses for a reverse proxy that serves the store under a sub-path.

The proxy strips the sub-path and names it in `X-Forwarded-Prefix`. A forged header is harmless: it
has no effect on routing, and only a plain path is accepted, so no link can lead to another host.
"""

import re
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from _typeshed.wsgi import StartResponse, WSGIApplication, WSGIEnvironment

_PATH: Final = re.compile(r"(/[A-Za-z0-9._~%@:+=-]+)+")


def prefix_of(environ: WSGIEnvironment) -> str:
    """Return the request's `X-Forwarded-Prefix` without a trailing slash; empty if the header is
    missing or not a plain path."""
    prefix: str = environ.get("HTTP_X_FORWARDED_PREFIX", "").rstrip("/")
    return prefix if prefix and _PATH.fullmatch(prefix) else ""


class PrefixedLinks:
    """WSGI middleware that adds the sub-path to `Location` and `Link` headers."""

    def __init__(self, app: WSGIApplication) -> None:
        self._app = app

    def __call__(self, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        """Handle one request."""
        prefix = prefix_of(environ)
        if not prefix:
            return self._app(environ, start_response)

        def start(status: str, headers: list[tuple[str, str]], *rest: Any) -> Any:
            return start_response(status, with_prefix(headers, prefix), *rest)

        return self._app(environ, start)


def with_prefix(headers: Iterable[tuple[str, str]], prefix: str) -> list[tuple[str, str]]:
    """Return `headers` with `prefix` prepended to the paths in `Location` and `Link`."""
    return [(name, _prefixed(name, value, prefix)) for name, value in headers]


def _prefixed(name: str, value: str, prefix: str) -> str:
    if name == "Location" and value.startswith("/"):
        return prefix + value
    return value.replace("</", f"<{prefix}/") if name == "Link" else value
