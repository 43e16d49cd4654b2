"""Encodes JSON response bodies, and builds problem documents (RFC 9457).

It is shared by the app, the health port, and the worker, which responds to requests that never
reach the app.
"""

import json
import math
from typing import Final

import msgspec

from emporium.core.contracts.messages.failures import RETRY_AFTER_MS

PROBLEM_TYPE: Final = "urn:emporium:problem:"
SCOPE: Final = "this request"
"""The `scope` member of every problem document. It tells clients that `definite` (no effect)
describes only this attempt. An earlier attempt with the same idempotency key may still succeed."""
ERROR_FORM: Final = "emporium.error_form"
"""The key in Flask's `app.extensions` of the edition's error formatter. That function takes a
request path and a problem document, and returns the response's status and body."""
_SLUGS: Final = {
    400: "bad-request",
    403: "forbidden",
    404: "not-found",
    405: "method-not-allowed",
    413: "too-large",
    414: "too-large",
    415: "unsupported-media-type",
    431: "too-large",
    500: "internal",
}
_dump = json.JSONEncoder(
    separators=(",", ":"), ensure_ascii=False, allow_nan=False, default=msgspec.to_builtins
).encode


def encode(value: object) -> bytes:
    """Encode `value` as one line of compact JSON. Half a surrogate pair, which UTF-8 can't encode,
    stays escaped."""
    return f"{_dump(value)}\n".encode(errors="backslashreplace")


def encode_struct(value: msgspec.Struct) -> bytes:
    """Like `encode`, but faster. The struct must have no floats and only validated text."""
    return msgspec.json.encode(value) + b"\n"


def slug_of(status: int) -> str:
    """Return the last part of the problem `type` for an HTTP status, such as "not-found"."""
    return _SLUGS.get(status, "request")


def retry_after(milliseconds: float = RETRY_AFTER_MS) -> str:
    """The value of the `Retry-After` header: seconds, rounded up, and at least 1."""
    return str(max(1, math.ceil(milliseconds / 1000)))


def problem_document(
    status: int, slug: str, title: str, detail: str, *, definite: bool
) -> dict[str, object]:
    """Build a problem document with the fields that all errors have in common."""
    return {
        "type": PROBLEM_TYPE + slug,
        "title": title,
        "status": status,
        "detail": detail,
        "definite": definite,
        "scope": SCOPE,
    }
