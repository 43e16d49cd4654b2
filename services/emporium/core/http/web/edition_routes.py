"""Adds an edition's routes and error format to an app."""

import json
import re
from functools import partial
from typing import Any, Final

from flask import Blueprint, Flask, Response, request

from emporium.contracts.edition import Edition
from emporium.core.http.web import documents
from emporium.core.http.web.replies import Reply, encoded_reply
from emporium.core.http.web.web import KEY_HEADER

PROBLEM: Final = "application/problem+json"
OWN_PATHS: Final = re.compile("/|/page/.*|/v1/.*", re.DOTALL)
"""Errors on these paths are problem documents in every edition."""
IN_THREADS: Final = "emporium.in_threads"
"""The key in Flask's `app.extensions` of the endpoints that must not run on the event loop."""


def add_edition(app: Flask, edition: Edition, role: str, dependencies: Any) -> None:
    """Register the edition's routes for `role`, which are built from that role's `dependencies`."""
    routes = edition.routes(role, dependencies)
    if routes is not None:
        _register(app, routes)
    app.after_request(partial(_in_form, edition))
    app.extensions[documents.ERROR_FORM] = partial(_error_at, edition)


def _register(app: Flask, routes: Blueprint) -> None:
    """Register an edition's blueprint. An edition that extends a built-in edition can add Flask
    hooks to its routes, such as an access check. The event loop would skip those hooks, so the
    routes of such an edition run in threads."""
    hooks, endpoints = _hooks(app), set(app.view_functions)
    app.register_blueprint(routes)
    if _hooks(app) != hooks:
        app.extensions[IN_THREADS] = app.view_functions.keys() - endpoints


def _hooks(app: Flask) -> list[object]:
    """The functions that Flask calls before or after a view, and its error handlers."""
    tables = (
        app.url_value_preprocessors,
        app.before_request_funcs,
        app.after_request_funcs,
        app.teardown_request_funcs,
    )
    found: list[object] = [hook for table in tables for each in table.values() for hook in each]
    for by_status in app.error_handler_spec.values():
        found += [handler for by_class in by_status.values() for handler in by_class.values()]
    return found


def reply_in_form(app: Flask, path: str, reply: Reply) -> Reply:
    """Like `_in_form`, for a problem document that the event loop has produced."""
    form = app.extensions.get(documents.ERROR_FORM)
    path = "/" + path.lstrip("/")  # as Flask routes it
    if form is None or OWN_PATHS.fullmatch(path):
        return reply
    problem, headers = json.loads(reply.body), dict(reply.headers)
    if "request_id" in problem:
        headers[KEY_HEADER] = problem["request_id"]
    status, value = form(path, problem)
    if value is problem:
        return Reply(reply.status, list(headers.items()), reply.body)
    del headers["Content-Type"]
    return encoded_reply(documents.encode(value), headers, status)


def _error_at(edition: Edition, path: str, problem: dict[str, Any]) -> tuple[int, Any]:
    """Convert a problem document to the status and body of the edition's error format, unless
    `path` matches `OWN_PATHS`."""
    return (problem["status"], problem) if OWN_PATHS.fullmatch(path) else edition.error(problem)


def _in_form(edition: Edition, response: Response) -> Response:
    """Convert an error response to the edition's format. Other responses are unchanged."""
    if response.mimetype != PROBLEM or OWN_PATHS.fullmatch(request.path):
        return response
    problem = response.get_json()
    if "request_id" in problem:
        response.headers[KEY_HEADER] = problem["request_id"]
    status, value = edition.error(problem)
    if value is not problem:
        response.status_code = status
        response.data = documents.encode(value)
        response.mimetype = "application/json"
    return response
