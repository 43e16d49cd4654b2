"""Builds error responses for requests that never reach a route, such as malformed requests."""

import secrets
from collections.abc import Callable
from http import HTTPStatus
from typing import Any, Final

from emporium.core.contracts.messages.failures import RETRY_AFTER_MS
from emporium.core.http.web import documents

LONGEST_DETAIL: Final = 200
_SLUGS: Final = {
    HTTPStatus.REQUEST_ENTITY_TOO_LARGE: "too-large",
    HTTPStatus.SERVICE_UNAVAILABLE: "overloaded",
    HTTPStatus.INTERNAL_SERVER_ERROR: "internal",
}

Form = Callable[[dict[str, Any]], tuple[int, Any]]
"""Converts a problem document to the status and body of an edition's error format."""


class RequestRefused(Exception):
    """The server rejects a request. `detail` tells the client why."""

    def __init__(self, status: int, detail: str, retry_after_ms: float = RETRY_AFTER_MS) -> None:
        super().__init__(detail)
        self.status = HTTPStatus(status)
        self.detail = detail
        self.retry_after_ms = retry_after_ms


def problem_parts(
    status: HTTPStatus,
    detail: str,
    *,
    definite: bool = True,
    retry_after_ms: float = RETRY_AFTER_MS,
    form: Form | None = None,
) -> tuple[int, list[tuple[str, str]], bytes]:
    """Build the status, headers and body of an error response. The body is a problem document (RFC
    9457), unless `form` converts it to an edition's format."""
    slug = _SLUGS.get(status, "malformed-request")
    fields = (status, slug, status.phrase, detail[:LONGEST_DETAIL] or status.phrase)
    document = documents.problem_document(*fields, definite=definite)
    code, value = (status, document) if form is None else form(document)
    kind = "application/problem+json" if value is document else "application/json"
    headers = [("Content-Type", kind), ("X-Request-Id", secrets.token_hex(8))]
    if status == HTTPStatus.SERVICE_UNAVAILABLE:
        headers.append(("Retry-After", documents.retry_after(retry_after_ms)))
    return int(code), headers, documents.encode(value)
