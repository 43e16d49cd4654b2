"""Extracts the fields of an audit log line from a request that has not been validated yet."""

import io
import json
import re
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import parse_qsl

from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES
from emporium.core.contracts.rules.shop_limits import MAX_CREATED_ITEMS
from emporium.core.http.web.request_spans import ROUTE
from emporium.core.ops.config.named_tokens import Holder

if TYPE_CHECKING:
    from _typeshed.wsgi import WSGIEnvironment

_ITEM: Final = ("item", "item_number", "name", "stock_name")
SHOWN: Final = frozenset(
    (
        *(*_ITEM, *(each.name for each in ITEM_ATTRIBUTES), "if_revision"),
        *("price", "cost", "stock", "restock", "title", "topic"),
        *("lines", "quantity", "side", "type", "trade_type", "hold_seconds", "replaces"),
        *("require_on_sale", "keep_deadline"),
        *("if_state", "id", "leader_id", "clients", "action", "target", "from", "to", "ms"),
        *("loss", "delay_ms", "duplicate", "cut", "disk_delay_ms", "disk_fails", "crash"),
    )
)
"""The fields that may be logged. Any other field, even a misspelled one, may hold a token, an
idempotency key or a customer id."""
_MAX_VALUE: Final = 16_000
_ADDRESSES: Final = re.compile(r"(([0-9a-fA-F]{0,5}[\[\].:, ])+[0-9a-fA-F]{0,5})")
# An order number that is safe to log. A longer string could be a secret idempotency key, which has
# at least 16 characters.
_NUMBER: Final = re.compile(r"[0-9]{1,15}")


def origin(environ: WSGIEnvironment, holder: Holder) -> dict[str, object]:
    """Return the audit log fields that say who sent the request, from where, and to which route."""
    forwarded = environ.get("HTTP_X_FORWARDED_FOR", "").rpartition(",")[2].strip()[:64]
    return {
        "name": holder.name,
        "rank": holder.role or "-",
        "address": environ.get("REMOTE_ADDR") or "-",
        **({"forwarded_for": forwarded} if _ADDRESSES.fullmatch(forwarded) else {}),
        "method": environ["REQUEST_METHOD"],
        "route": environ.get(ROUTE, "other"),
    }


def subjects(environ: WSGIEnvironment, *, with_fields: bool) -> list[dict[str, object]]:
    """Return the audit log fields that name the item, order or other target of a write. With
    `with_fields`, they include the submitted values. A batch has one entry per item."""
    in_path = _in_path(environ[ROUTE], "/" + environ["PATH_INFO"].lstrip("/"))
    given = _form(environ.get("QUERY_STRING", "")) | _body(environ) if with_fields else {}
    batch = given.pop("items", None)
    parts = [each for each in batch if isinstance(each, dict)] if isinstance(batch, list) else []
    return [_shown(each) | in_path for each in parts[:MAX_CREATED_ITEMS] or [given]]


def _in_path(route: str, path: str) -> dict[str, object]:
    for part, text in zip(route.split("/"), path.split("/"), strict=False):
        if part.startswith("<"):
            if route.startswith("/v1/orders/"):
                number = text.lstrip("0")
                return {"order": number if _NUMBER.fullmatch(number) else "invalid"}
            is_item = part == "<item>" or not route.startswith("/v1/")
            return {
                "item" if is_item else "target": text.encode("latin-1").decode(errors="replace")
            }
    return {}


def _body(environ: WSGIEnvironment) -> dict[str, Any]:
    stream = environ["wsgi.input"]
    content = stream.getvalue() if isinstance(stream, io.BytesIO) else b""
    try:
        document = json.loads(content)
    except ValueError, RecursionError:
        return _form(content[:_MAX_VALUE].decode(errors="replace"))
    return document if isinstance(document, dict) else {}


def _form(text: str) -> dict[str, Any]:
    return dict(parse_qsl(text))


def _shown(given: dict[str, Any]) -> dict[str, object]:
    return {
        "item" if name in _ITEM else f"field.{name}": _text(value, name)[:_MAX_VALUE]
        for name, value in given.items()
        if name in SHOWN and not (name in _ITEM and value is None)
    }


def _text(value: object, name: str) -> str:
    try:
        return (
            value
            if isinstance(value, str)
            else json.dumps(_allowed(value, name), separators=(",", ":"))
        )
    except RecursionError:
        return "invalid"


def _allowed(value: object, name: str) -> object:
    if isinstance(value, list):
        return [_allowed(each, "") for each in value]
    if not isinstance(value, dict):
        return value
    if name == "uses":  # its keys are item ids rather than field names, so `SHOWN` does not apply
        return {item: units for item, units in value.items() if isinstance(units, int | float)}
    return {key: _allowed(each, key) for key, each in value.items() if key in SHOWN}
