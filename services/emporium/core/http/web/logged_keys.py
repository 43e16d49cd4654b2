"""Decides how idempotency keys appear in logs.

A cart's key is secret, because anyone who knows it can cancel the order. A shop's
keys (`Limits.keys_private`) may contain its backend's own ids. Keys are therefore logged as digests
unless the route has marked the key as public.
"""

from http import HTTPStatus
from typing import TYPE_CHECKING, Final

from emporium.core.http.web.limits import Limits

if TYPE_CHECKING:
    from _typeshed.wsgi import WSGIEnvironment

_PUBLIC: Final = "emporium.public_key"
_SETTLING: Final = (HTTPStatus.OK, HTTPStatus.CREATED, HTTPStatus.NOT_FOUND, HTTPStatus.CONFLICT)


def mark_public(environ: WSGIEnvironment, limits: Limits) -> None:
    """Declare that the request is an item write or a plain purchase, whose key is not secret unless
    `limits.keys_private` is set."""
    environ[_PUBLIC] = not limits.keys_private


def is_public(environ: WSGIEnvironment, status: int) -> bool:
    """Whether the key may be logged in plain text. `mark_public` alone is not enough, because the
    request may reuse a cart's secret key. The store rejects a reused key with 422, but another
    error may occur before that check. Only a status in `_SETTLING` shows that the key has passed
    the check."""
    return status in _SETTLING and bool(environ.get(_PUBLIC))
