"""Adds an edition's routes and error format to an app."""

from __future__ import annotations

import re
from functools import partial
from typing import Any, Final

from flask import Flask, Response, request

from emporium.contracts.edition import Edition
from emporium.http._web import documents
from emporium.http._web.web import KEY_HEADER

PROBLEM: Final = "application/problem+json"
OWN_PATHS: Final = re.compile("/|/page/.*|/v1/.*", re.DOTALL)
"""Errors on these paths are problem documents in every edition."""


def add_edition(app: Flask, edition: Edition, role: str, dependencies: Any) -> None:
    """Register the edition's routes for `role`, which are built from that role's `dependencies`."""
    routes = edition.routes(role, dependencies)
    if routes is not None:
        app.register_blueprint(routes)
    app.after_request(partial(_in_form, edition))
    app.extensions[documents.ERROR_FORM] = partial(_error_at, edition)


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
