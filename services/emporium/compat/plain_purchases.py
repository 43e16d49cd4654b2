"""The fast path of release 0.1.1 that served plain purchases without going through Flask.

Deprecated: the HTTP worker now runs the order route directly on its event loop.
"""

from __future__ import annotations

import io
from typing import TYPE_CHECKING, Final

from emporium._core.http.web import access, cross_site, documents, web
from emporium._core.http.web.application import ReadyAnswer
from emporium._core.ops import errors
from emporium._roles.frontend.api.routes.orders import (
    FIELDS,
    PLACED,
    ROUTE,
    id_of,
    place,
    purchase_of,
)
from emporium._roles.frontend.dependencies import FrontendDependencies

if TYPE_CHECKING:
    from _typeshed.wsgi import WSGIEnvironment

_UNUSUAL: Final = ("HTTP_CONTENT_ENCODING", "HTTP_TRANSFER_ENCODING")


class PlainPurchases:
    """A request handler that runs before Flask, and serves plain purchases directly."""

    def __init__(self, dependencies: FrontendDependencies) -> None:
        self._dependencies = dependencies

    def __call__(self, environ: WSGIEnvironment) -> ReadyAnswer | None:
        """Place the order, or return None to leave the request to Flask. Raises the same errors as
        the Flask route for `POST /v1/orders`."""
        limits = self._dependencies.limits
        if (
            (environ["REQUEST_METHOD"], environ["PATH_INFO"]) != ("POST", ROUTE)
            or environ.get("QUERY_STRING")
            or environ.get("CONTENT_TYPE") != web.JSON
            or any(name in environ for name in _UNUSUAL)
            or limits.purchases.per_minute
            or self._dependencies.controls.stopping
            or cross_site.foreign_page(environ)
        ):
            return None
        access.require_to_order(limits, environ.get("HTTP_AUTHORIZATION"))
        body = environ["wsgi.input"]
        if not isinstance(body, io.BytesIO) or len(body.getbuffer()) > limits.max_body_bytes:
            return None
        started, sides = self._dependencies.clock.now_ms(), self._dependencies.edition.sides
        try:
            request_id = id_of(environ.get("HTTP_IDEMPOTENCY_KEY"))
            purchase = purchase_of(request_id, web.json_fields(body.getvalue(), *FIELDS), sides)
        except errors.BadRequest:
            return None
        document, repeated, headers = place(self._dependencies, purchase, started)
        return ReadyAnswer(ROUTE, documents.encode(document), headers, PLACED[repeated])
