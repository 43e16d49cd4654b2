"""Decides how idempotency keys appear in logs.

A secret key authorizes cancelling its order, so keys are logged as digests unless the route has
marked the key as public.
"""

from __future__ import annotations

from http import HTTPStatus
from typing import TYPE_CHECKING, Final

from emporium.http._web.limits import Limits
from emporium.ops.telemetry._key_digests import key_digest

if TYPE_CHECKING:
    from _typeshed.wsgi import WSGIEnvironment

_PUBLIC: Final = "emporium.public_key"
_SETTLING: Final = (HTTPStatus.OK, HTTPStatus.CREATED, HTTPStatus.NOT_FOUND, HTTPStatus.CONFLICT)


def mark_public(environ: WSGIEnvironment, limits: Limits) -> None:
    """Declare that the request's key belongs to an item write or a single-item purchase."""
    environ[_PUBLIC] = not limits.keys_private


def is_public(environ: WSGIEnvironment, status: int) -> bool:
    """Whether the key may be logged. The status must be a final outcome for the key, because the
    key could otherwise belong to a cart, and be secret."""
    return status in _SETTLING and bool(environ.get(_PUBLIC))


def loggable(environ: WSGIEnvironment, key: str, status: int) -> str:
    """The key, or its digest."""
    return key if is_public(environ, status) else key_digest(key)
