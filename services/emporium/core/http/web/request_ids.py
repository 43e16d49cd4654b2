"""Reads a request's idempotency key (`request_id`), and checks whether it may read an order."""

import hmac
from collections.abc import Mapping

from emporium.core.http.web import access, logged_keys, web
from emporium.core.http.web.current import current_request, header
from emporium.core.http.web.web import KEY_HEADER
from emporium.core.ops import errors
from emporium.core.ops.random_ids import new_request_id


def given(fields: Mapping[str, object]) -> str:
    """Return the idempotency key from the `Idempotency-Key` header or `fields["request_id"]`, or ""
    if there is none. Raises BadRequest if it is malformed, or if the two differ."""
    key, field = header(KEY_HEADER), fields.get("request_id")
    if key is not None and field is not None and key != field:
        raise errors.BadRequest("request_id", f"request_id and {KEY_HEADER} must be equal")
    if key is not None:
        return web.request_id(KEY_HEADER, key)
    return "" if field is None else web.request_id("request_id", field)


def of_purchase(fields: Mapping[str, object], limits: web.Limits) -> str:
    """Authorize and rate-limit a purchase, and return the caller's key or a new key. Raises
    BadRequest, TooMany, Unauthorized."""
    access.require_buyer(limits)
    request_id = given(fields) or new_request_id()
    web.allow_purchase(limits, request_id)
    return request_id


def of_change(fields: Mapping[str, object], limits: web.Limits) -> str:
    """Return the request's idempotency key, or generate one, and mark it as safe to log unless
    `limits.keys_private` is set. Use this only for writes whose keys are not secret, such as item
    changes. Raises BadRequest."""
    logged_keys.mark_public(current_request().environ, limits)
    return given(fields) or new_request_id()


def may_read(limits: web.Limits, shown: str, own: str) -> bool:
    """Whether a caller who presents the key `shown` may read the order with the key `own`. A
    presented key must match. Without a key, the caller needs a token only if orders are private."""
    if shown:
        return hmac.compare_digest(shown.encode(), own.encode())
    return not limits.orders_private or access.has(limits, access.READ)
