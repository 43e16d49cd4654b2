"""The Flask app of every role: trace ids, counts, ready answers, and errors in one form.

Errors are problem documents (RFC 9457) with a stable `type`, `definite` (did this request surely do
nothing?), its `scope`, and the members of the error. Every answer has an `X-Request-Id`: that of
the request, when it has the allowed form, or a new one. It is the trace id in the logs and has
nothing to do with the request id of a purchase.
"""

from __future__ import annotations

import itertools
import logging
import re
import secrets
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, Final

from flask import Flask, Response, current_app, request
from werkzeug.exceptions import HTTPException, MethodNotAllowed
from werkzeug.routing import BaseConverter
from werkzeug.wsgi import ClosingIterator

from emporium.http import cross_site, documents, logged_keys
from emporium.http.request_spans import ROUTE, TRACEPARENT, RequestSpans
from emporium.http.web import CHANGES, KEY_HEADER, LONGEST_ID, Counted, Limits, refuse_foreign_pages
from emporium.ops import errors
from emporium.ops.clock import SYSTEM
from emporium.ops.telemetry import logs, tracing

if TYPE_CHECKING:
    from _typeshed.wsgi import StartResponse, WSGIApplication, WSGIEnvironment

TRACE_HEADER: Final = "X-Request-Id"
TRACE_FORM: Final = re.compile(r"[A-Za-z0-9._:-]{1,128}")
_log = logs.logger("web")


@dataclass(frozen=True, slots=True)
class ReadyAnswer:
    """An answer that is given without Flask: a JSON document."""

    route: str
    body: bytes
    headers: Mapping[str, str]
    status: str = "200 OK"


ReadyAnswers = Callable[["WSGIEnvironment"], ReadyAnswer | None]
"""Returns the answer to a frequent request, before Flask reads it; None for all others. An error
that it raises is answered by Flask, as if the request's route had raised it."""
_FAILED: Final = "emporium.failed"


def make_app(
    name: str,
    limits: Limits,
    metrics: Counted | None = None,
    ready_answers: ReadyAnswers = lambda _: None,
) -> Flask:
    """An app without routes that answers every error with a problem document."""
    app = Flask(name, static_folder=None)
    app.config["MAX_CONTENT_LENGTH"] = limits.max_body_bytes
    app.config["MAX_FORM_MEMORY_SIZE"] = limits.max_body_bytes
    app.config["PROVIDE_AUTOMATIC_OPTIONS"] = False  # only the documented methods are answered
    app.url_map.merge_slashes = False  # a topic may begin with a slash, or have two
    app.url_map.converters["rest"] = RestOfPath
    app.register_error_handler(Exception, _answer_error)
    app.url_value_preprocessor(_name_route)
    app.before_request(partial(_refuse_foreign, limits.hosts))
    app.before_request(_raise_failed)

    def ready(environ: WSGIEnvironment) -> ReadyAnswer | None:
        return None if cross_site.foreign_host(environ, limits.hosts) else ready_answers(environ)

    app.wsgi_app = Traced(app.wsgi_app, metrics, ready)  # type: ignore[method-assign]
    if (tracer := tracing.tracer()) is not None:
        app.wsgi_app = RequestSpans(app.wsgi_app, tracer)  # type: ignore[method-assign]
    return app


def _name_route(_endpoint: str | None, _values: dict[str, Any] | None) -> None:
    if request.url_rule is not None:
        request.environ[ROUTE] = request.url_rule.rule


def _refuse_foreign(hosts: frozenset[str] | None) -> None:
    """Raises Forbidden for another host name, and for a request of another site's page."""
    if cross_site.foreign_host(request.environ, hosts):
        raise errors.Forbidden(cross_site.FOREIGN_HOST)
    if request.method not in cross_site.SAFE_METHODS:
        refuse_foreign_pages()


def _raise_failed() -> None:
    """Raise the error of a request that has failed already."""
    error = request.environ.get(_FAILED)
    if error is not None:
        raise error


class RestOfPath(BaseConverter):
    """`<rest:name>` in a rule: all that is left of the path."""

    part_isolating = False
    regex = r"[\s\S]+"


class Traced:
    """Gives every request its trace id, in the log lines and in the answer, and counts it."""

    def __init__(
        self, app: WSGIApplication, metrics: Counted | None, ready_answers: ReadyAnswers
    ) -> None:
        """Wrap `app`."""
        self._app = app
        self._metrics = metrics
        self._ready_answers = ready_answers
        self._prefix = secrets.token_hex(6)
        self._numbers = itertools.count(1)

    def __call__(self, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        """Answer one request."""
        trace_id, context = self.identify(environ)
        started = SYSTEM.now_ms()
        status, purchase = 0, environ.get("HTTP_IDEMPOTENCY_KEY", "")[:LONGEST_ID]

        def start(line: str, headers: list[tuple[str, str]], *rest: Any) -> Any:
            nonlocal status, purchase
            status = int(line[:3])
            purchase = next((v for name, v in headers if name == KEY_HEADER), purchase)
            headers.append((TRACE_HEADER, trace_id))
            return start_response(line, headers, *rest)

        with logs.traced(context):
            ready = self._ready(environ)
            if ready is None:
                answer = self._app(environ, start)
            else:
                environ[ROUTE], length = ready.route, str(len(ready.body))
                given = [("Content-Type", "application/json"), ("Content-Length", length)]
                start(ready.status, [*given, *ready.headers.items()])
                answer = (ready.body,)
        self._count(environ.get(ROUTE, "other"), status, started)
        method = environ.get("REQUEST_METHOD", "")
        matters = status >= HTTPStatus.INTERNAL_SERVER_ERROR or purchase or method != "GET"
        level = logging.INFO if matters else logging.DEBUG
        if not _log.isEnabledFor(level):
            return answer
        took = round(SYSTEM.now_ms() - started, 1)
        told = {"method": method, "route": environ.get(ROUTE, "other"), "status": status}
        purchase = logged_keys.loggable(environ, purchase, status)
        line = partial(self._log, context, level, **told, ms=took, purchase=purchase)
        return ClosingIterator(answer, line)  # the client needn't wait for it

    def identify(self, environ: WSGIEnvironment) -> tuple[str, str]:
        """The trace id of a request, and the context of what is done for it: its `traceparent`, or
        the trace id."""
        trace_id, traceparent = environ.get("HTTP_X_REQUEST_ID", ""), environ.get(TRACEPARENT, "")
        of_caller = logs.id_in(traceparent)
        if not TRACE_FORM.fullmatch(trace_id):
            trace_id = of_caller or f"{self._prefix}-{next(self._numbers)}"
        return trace_id, traceparent if of_caller else trace_id

    def _ready(self, environ: WSGIEnvironment) -> ReadyAnswer | None:
        try:
            return self._ready_answers(environ)
        except Exception as error:  # noqa: BLE001 (Flask answers it)
            environ[_FAILED] = error
            return None

    @staticmethod
    def _log(context: str, level: int, **told: object) -> None:
        """Log each write and each failure; reads only at level debug."""
        with logs.traced(context):
            _log.log(level, "answered", extra=logs.fields(**told))

    def _count(self, route: str, status: int, started: float) -> None:
        if self._metrics is not None:
            self._metrics.request(route, status, (SYSTEM.now_ms() - started) / 1000)


# --- errors ---


def problem(error: errors.EmporiumError) -> Response:
    """The error as a problem document."""
    told = (error.status, error.slug, error.title, error.detail)
    definite = error.definite or _only_looks()
    document = documents.problem_document(*told, definite=definite) | error.members()
    reply = Response(
        documents.encode(document), error.status, content_type="application/problem+json"
    )
    retry_after_ms = getattr(error, "retry_after_ms", 0)
    if retry_after_ms:
        reply.headers["Retry-After"] = documents.retry_after(retry_after_ms)
    if isinstance(error, errors.Unauthorized):
        reply.headers["WWW-Authenticate"] = 'Bearer realm="emporium"'
    return reply


def _only_looks() -> bool:
    """Whether this request can't have changed anything, with any outcome."""
    return request.method in cross_site.SAFE_METHODS and CHANGES not in request.environ


def _answer_error(error: Exception) -> Response:
    if isinstance(error, errors.EmporiumError):
        if error.status == HTTPStatus.INTERNAL_SERVER_ERROR:
            _log.error("a request failed", exc_info=error)
        return problem(error)
    if isinstance(error, HTTPException):
        return _http_problem(error)
    _log.error("a request failed", exc_info=error)
    return problem(errors.EmporiumError("an internal error occurred; see the server log"))


def _paths() -> str:
    """The beginnings of all paths: who asks for those of another edition or role sees it."""
    first = {rule.rule.split("/")[1] for rule in current_app.url_map.iter_rules()}
    known = sorted(f"/{each}" for each in first if each and "<" not in each)
    return f"no such path; available paths: {', '.join(known)}"


def _http_problem(error: HTTPException) -> Response:
    """The problem document of an error that Flask has raised."""
    status = error.code or HTTPStatus.INTERNAL_SERVER_ERROR
    detail = _paths() if request.url_rule is None and status == HTTPStatus.NOT_FOUND else ""
    detail = detail or error.description or error.name
    told = (status, documents.slug_of(status), error.name, detail)
    document = documents.problem_document(
        *told, definite=status < HTTPStatus.INTERNAL_SERVER_ERROR or _only_looks()
    )
    reply = Response(documents.encode(document), status, content_type="application/problem+json")
    if isinstance(error, MethodNotAllowed) and error.valid_methods:
        reply.headers["Allow"] = ", ".join(sorted(error.valid_methods))
    return reply
