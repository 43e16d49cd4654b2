"""The access rule of a private store: every route needs a token, unless it is listed here."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from flask import Response

from emporium.contracts._messages.archive import ROWS_PATH
from emporium.http._web import access, cross_site
from emporium.http._web.current import current_request
from emporium.http._web.limits import Limits
from emporium.http._web.request_spans import ROUTE
from emporium.ops import errors

if TYPE_CHECKING:
    from _typeshed.wsgi import WSGIEnvironment

OPEN_ROUTES: Final = frozenset({"/", "/page/<rest:file>", "/v1/access", "/v1/openapi.json"})
NO_STORE: Final = ("Cache-Control", "no-store")
_TITLE: Final = "Private store"  # the web UI asks for a sign-in when it gets this title


def denies(limits: Limits, environ: WSGIEnvironment) -> bool:
    """Whether the store is private and the request has no valid token."""
    return limits.private and not access.caller_token(limits, environ)


def require_token(limits: Limits) -> None:
    """Raises Unauthorized unless the current request may reach its route's own checks."""
    environ = current_request().environ
    if environ.get(ROUTE) in OPEN_ROUTES:
        return
    if environ["PATH_INFO"] == ROWS_PATH:  # 404 tells the archiver that archiving is off
        access.require_archiver(limits)
    elif denies(limits, environ):
        error = errors.Unauthorized("this store is private and requires a valid bearer token")
        error.title = _TITLE  # type: ignore[misc]
        raise error
    elif environ["REQUEST_METHOD"] not in cross_site.SAFE_METHODS and not access.has(
        limits, access.SELL
    ):
        raise errors.Unauthorized("the read token cannot write to a private store")


def forbid_caching(response: Response) -> Response:
    """Add `no-store`, because a proxy can be configured to cache despite `Authorization`."""
    if current_request().environ.get(ROUTE) not in OPEN_ROUTES:
        response.headers.set(*NO_STORE)
    return response
