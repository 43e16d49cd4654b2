"""JSON documents in answers, and the form of every problem (RFC 9457): for the app, for the worker,
which answers requests that don't reach the app, and for the health port."""

from __future__ import annotations

import json
import math
from typing import Final

import msgspec

from emporium.contracts._messages.failures import RETRY_AFTER_MS

PROBLEM_TYPE: Final = "urn:emporium:problem:"
SCOPE: Final = "this request"
"""What `definite` is about: an earlier request under the same request id may still be open."""
ERROR_FORM: Final = "emporium.error_form"
"""Names an app's extension that makes the status and the body of an error from its path and its
problem document."""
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
    """A line of compact JSON. Half a surrogate pair, which UTF-8 can't encode, stays escaped."""
    return f"{_dump(value)}\n".encode(errors="backslashreplace")


def encode_struct(value: msgspec.Struct) -> bytes:
    """Like `encode`, but faster. The struct must have no floats and only validated text."""
    return msgspec.json.encode(value) + b"\n"


def slug_of(status: int) -> str:
    """The slug of the problem type of a bare HTTP status."""
    return _SLUGS.get(status, "request")


def retry_after(milliseconds: float = RETRY_AFTER_MS) -> str:
    """The value of the header `Retry-After`: whole seconds, 1 at least."""
    return str(max(1, math.ceil(milliseconds / 1000)))


def problem_document(
    status: int, slug: str, title: str, detail: str, *, definite: bool
) -> dict[str, object]:
    """The members that every problem document has."""
    return {
        "type": PROBLEM_TYPE + slug,
        "title": title,
        "status": status,
        "detail": detail,
        "definite": definite,
        "scope": SCOPE,
    }
