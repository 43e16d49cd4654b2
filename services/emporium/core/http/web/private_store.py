"""The access rule of a private store: every route needs a token, unless it is listed here."""

from typing import TYPE_CHECKING, Final

from flask import Response

from emporium.core.contracts.messages.archive import ROWS_PATH
from emporium.core.http.web import access, cross_site
from emporium.core.http.web.current import current_request
from emporium.core.http.web.limits import Limits
from emporium.core.http.web.request_spans import ROUTE
from emporium.core.ops import errors

if TYPE_CHECKING:
    from _typeshed.wsgi import WSGIEnvironment

OPEN_ROUTES: Final = frozenset({"/", "/page/<rest:file>", "/v1/access", "/v1/openapi.json"})
NO_STORE: Final = ("Cache-Control", "no-store")


class SignInRequired(errors.Unauthorized):
    """The request has no valid token. The web UI recognizes this error by its `reason`, and asks
    for a token."""

    title = "Private store"

    def members(self) -> dict[str, str | int]:
        """Return the extra field of the error response, by which the web UI recognizes it."""
        return {"reason": "private_store"}


def denies(limits: Limits, environ: WSGIEnvironment) -> bool:
    """Whether the store is private and the request has no valid token."""
    return limits.private and not access.caller_token(limits, environ)


def is_write(environ: WSGIEnvironment) -> bool:
    """Whether the request's method marks a write. The preview uses POST only for its body."""
    is_safe = environ["REQUEST_METHOD"] in cross_site.SAFE_METHODS
    return not is_safe and environ.get(ROUTE) != "/v1/item-preview"


def require_token(limits: Limits) -> None:
    """Enforce a private store's token requirement on the current request. Outside `OPEN_ROUTES`, a
    read needs any valid token, and a write at least the sell token. The route may require more.
    Raises Unauthorized."""
    environ = current_request().environ
    if environ.get(ROUTE) in OPEN_ROUTES:
        return
    # The archiver has its own token. Match the path rather than the route: if archiving is off, the
    # route does not exist, and the archiver must get the 404 that tells it so.
    if environ["PATH_INFO"] == ROWS_PATH:
        access.require_archiver(limits)
    elif denies(limits, environ):
        raise SignInRequired(
            "this store is private and requires a valid bearer token; its operator can make items"
            " public with --no-private or private=false"
        )
    elif is_write(environ) and not access.has(limits, access.SELL):
        raise errors.Unauthorized("the read token cannot write to a private store")


def forbid_caching(response: Response) -> Response:
    """Add `Cache-Control: no-store` to a response that requires a token, because a proxy can be
    configured to cache despite `Authorization`."""
    if current_request().environ.get(ROUTE) not in OPEN_ROUTES:
        response.headers.set(*NO_STORE)
    return response
