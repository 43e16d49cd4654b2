"""The request id that a caller gives, as a header or as a parameter, and what it opens."""

from __future__ import annotations

import hmac
from collections.abc import Mapping

from emporium.http._web import access, logged_keys, web
from emporium.http._web.current import current_request, header
from emporium.http._web.web import KEY_HEADER
from emporium.ops import errors
from emporium.ops.random_ids import new_request_id


def given(fields: Mapping[str, object]) -> str:
    """The caller's request id; empty without one. Raises BadRequest, also for two that differ."""
    key, field = header(KEY_HEADER), fields.get("request_id")
    if key is not None and field is not None and key != field:
        raise errors.BadRequest("request_id", f"request_id and {KEY_HEADER} must be equal")
    if key is not None:
        return web.request_id(KEY_HEADER, key)
    return "" if field is None else web.request_id("request_id", field)


def of_purchase(fields: Mapping[str, object], limits: web.Limits) -> str:
    """The request id of a purchase, the caller's or a new one. Raises BadRequest, TooMany,
    Unauthorized."""
    access.require_buyer(limits)
    request_id = given(fields) or new_request_id()
    web.allow_purchase(limits, request_id)
    return request_id


def of_change(fields: Mapping[str, object], limits: web.Limits) -> str:
    """The caller's key or a new key, for a write whose key is not secret. Raises BadRequest."""
    logged_keys.mark_public(current_request().environ, limits)
    return given(fields) or new_request_id()


def may_read(limits: web.Limits, shown: str, own: str) -> bool:
    """Whether a caller who has `shown` this request id may read the order whose `own` it is: by its
    number alone unless orders are private, else with that id or any token."""
    if shown:
        return hmac.compare_digest(shown.encode(), own.encode())
    return not limits.orders_private or access.has(limits, access.READ)
