"""Converts errors to problem documents (RFC 9457).

Each document has a stable `type`, the error's own fields, and `definite`, which says whether the
request certainly had no effect. `scope` states that `definite` does not cover earlier attempts.
"""

from http import HTTPStatus
from typing import Any, Final

from werkzeug.exceptions import HTTPException, MethodNotAllowed

from emporium.core.http.web import audit, cross_site, documents
from emporium.core.http.web.current import current_request
from emporium.core.http.web.replies import Reply
from emporium.core.http.web.web import CHANGES
from emporium.core.ops import errors
from emporium.core.ops.telemetry import logs

PROBLEM: Final = "application/problem+json"
_log = logs.logger("web")


def reply_to(error: Exception) -> Reply:
    """Convert any exception of the current request to an error response, and note the outcome for
    the audit log. Internal errors are logged."""
    if isinstance(error, HTTPException):
        audit.note("rejected")
        return _http_problem(error)
    if not isinstance(error, errors.EmporiumError):
        _log.error("a request failed", exc_info=error)
        audit.note("unknown")
        return problem_reply(errors.EmporiumError("an internal error occurred; see the server log"))
    if error.status == HTTPStatus.INTERNAL_SERVER_ERROR:
        _log.error("a request failed", exc_info=error)
    elif error.status == HTTPStatus.UNAUTHORIZED:
        audit.denied()
    audit.note("rejected" if error.definite else "unknown", error=error.slug)
    return problem_reply(error)


def problem_reply(error: errors.EmporiumError) -> Reply:
    """Build the response to an `EmporiumError`, with `Retry-After` or `WWW-Authenticate` where they
    apply."""
    fields = (error.status, error.slug, error.title, error.detail)
    definite = error.definite or _read_only()
    reply = _reply(documents.problem_document(*fields, definite=definite) | error.members())
    if retry_after_ms := getattr(error, "retry_after_ms", 0):
        reply.headers.append(("Retry-After", documents.retry_after(retry_after_ms)))
    if isinstance(error, errors.Unauthorized):
        reply.headers.append(("WWW-Authenticate", 'Bearer realm="emporium"'))
    return reply


def _http_problem(error: HTTPException) -> Reply:
    status = error.code or HTTPStatus.INTERNAL_SERVER_ERROR
    fields = (status, documents.slug_of(status), error.name, error.description or error.name)
    definite = status < HTTPStatus.INTERNAL_SERVER_ERROR or _read_only()
    reply = _reply(documents.problem_document(*fields, definite=definite))
    if isinstance(error, MethodNotAllowed) and error.valid_methods:
        reply.headers.append(("Allow", ", ".join(sorted(error.valid_methods))))
    return reply


def _reply(document: dict[str, Any]) -> Reply:
    return Reply(document["status"], [("Content-Type", PROBLEM)], documents.encode(document))


def _read_only() -> bool:
    request = current_request()
    return request.method in cross_site.SAFE_METHODS and CHANGES not in request.environ
