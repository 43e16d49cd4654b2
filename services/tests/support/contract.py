"""Holds every answer of the frontend against its OpenAPI document, whichever test asked for it."""

import copy
import json
from functools import cache
from typing import Any

from flask.testing import FlaskClient
from jsonschema import Draft202012Validator
from werkzeug.exceptions import HTTPException
from werkzeug.test import TestResponse

from emporium.editions import find_edition
from emporium.roles.frontend.api.openapi import document as openapi

Document = dict[str, Any]
EVERYWHERE = {"Content-Type", "Content-Length", "Cache-Control", "Server-Timing", "Cache-Status"}
EVERYWHERE |= {"Idempotency-Key"}
"""Headers that http.md tells of for many routes; and those that a page for people has."""
OF_THE_PAGE = {"Content-Security-Policy", "X-Content-Type-Options", "Referrer-Policy"}
OF_THE_PAGE |= {"Content-Encoding", "Vary"}


@cache
def document(edition: str = "bookstore") -> Document:
    """An edition's document, with every record closed: what it doesn't name is a mistake."""
    closed = copy.deepcopy(openapi.document(find_edition(edition)))
    for schema in closed["components"]["schemas"].values():
        if "properties" in schema and "oneOf" not in schema:  # a union's options are closed
            schema["additionalProperties"] = False
    return closed


def resolved(node: Document, edition: str) -> Document:
    """What a reference stands for."""
    while "$ref" in node:
        found: Document = document(edition)
        for name in node["$ref"].removeprefix("#/").split("/"):
            found = found[name]
        node = found
    return node


def as_path(rule: str) -> str:
    """A rule as the document writes it."""
    return rule.replace("<rest:", "<").replace("<", "{").replace(">", "}")


class CheckedClient(FlaskClient):
    """Compares each answer with what the document says of its operation. `seen` has what came, by
    operation and status; `headers` the documented ones, by where the document promises them."""

    seen: set[tuple[str, int]] = set()  # noqa: RUF012 (of all clients of this run)
    headers: set[tuple[str, str]] = set()  # noqa: RUF012

    def open(self, *arguments: Any, **named: Any) -> TestResponse:
        """Ask, and compare."""
        answer = super().open(*arguments, **named)
        asked = answer.request
        router = self.application.url_map.bind("localhost")
        try:
            rule, _ = router.match(asked.path, method=asked.method, return_rule=True)
        except HTTPException:
            return answer
        edition = self.application.config["EDITION"]
        operation = document(edition)["paths"][as_path(rule.rule)].get(asked.method.lower())
        if operation is not None and answer.status_code != 500:
            compare(operation, answer, edition)
            self.seen.add((operation["operationId"], answer.status_code))
            told = promised_headers(operation, str(answer.status_code), edition)
            self.headers.update((place, name) for place, name in told if name in answer.headers)
        return answer


def promised_headers(operation: Document, status: str, edition: str) -> set[tuple[str, str]]:
    """The headers of an answer, each with its component, or with its operation and status."""
    response = operation["responses"][status]
    place = response.get("$ref", f"{operation['operationId']} {status}")
    return {(place, name) for name in resolved(response, edition)["headers"]}


def compare(operation: Document, answer: TestResponse, edition: str) -> None:
    """AssertionError where the document and the answer differ."""
    name, status = operation["operationId"], str(answer.status_code)
    assert status in operation["responses"], (name, status, answer.data)
    told = resolved(operation["responses"][status], edition)
    kind = answer.mimetype or ""
    assert kind in told.get("content", {"": None}), (name, status, kind)
    known = {key.lower() for key in (*told["headers"], *EVERYWHERE, *OF_THE_PAGE)}
    assert {key.lower() for key, _ in answer.headers} <= known, (name, status, answer.headers)
    if kind.endswith("json"):
        schema = told["content"][kind]["schema"]
        whole = {**schema, "components": document(edition)["components"]}
        Draft202012Validator(whole).validate(json.loads(answer.data))
