"""The building blocks of the OpenAPI document."""

from __future__ import annotations

from typing import Any, Final

from emporium.frontend.api._openapi.json_schemas import schema_of
from emporium.http._web.validation import Parameter

Document = dict[str, Any]
_ANY: Final = (400, 403, 413, 414, 431, 503)
"""Any route may answer these: to a malformed request, a foreign `Host`, without a free thread."""
_KIND_OF_PROBLEM: Final = {401: "Unauthorized", 429: "Busy", 503: "Busy"}
OPERATOR: Final[list[dict[str, list[str]]]] = [{"operator": []}]
MANAGER: Final[list[dict[str, list[str]]]] = [*OPERATOR, {"manage": []}]
SELLER: Final[list[dict[str, list[str]]]] = [*MANAGER, {"sell": []}]
READER: Final[list[dict[str, list[str]]]] = [*SELLER, {"read": []}]


def ref(kind: str, name: str) -> Document:
    """A reference to a component."""
    return {"$ref": f"#/components/{kind}/{name}"}


def content(schema: str, subtype: str = "json") -> Document:
    """Content of one schema, as JSON or another kind of it."""
    return {f"application/{subtype}": {"schema": ref("schemas", schema)}}


def body(text: str, schema: str, subtype: str = "json", *headers: str) -> Document:
    """A response with one schema, and with further headers."""
    found = {"description": text, "content": content(schema, subtype)}
    return found | with_headers(*headers)


def with_headers(*names: str) -> Document:
    """The headers that every response has, and these."""
    return {"headers": {name: ref("headers", name) for name in ("X-Request-Id", *names)}}


def answers(good: dict[int, Document], *bad: int) -> Document:
    """The responses of an operation: the good ones, those that any route may give, and `bad`."""
    found = {str(status): answer for status, answer in good.items()}
    for status in sorted({*_ANY, *bad} - {*good}):
        found[str(status)] = ref("responses", _KIND_OF_PROBLEM.get(status, "Problem"))
    return found


def operation(name: str, text: str, responses: Document, *parameters: str, **more: Any) -> Document:
    """An operation with its parameters, which are components."""
    found: Document = {"operationId": name, "summary": text, "responses": responses, **more}
    if parameters:
        found["parameters"] = [ref("parameters", each) for each in parameters]
    return found


def json_request(schema: str) -> Document:
    """A request body of one schema."""
    return {"required": True, "content": content(schema)}


def declared(source: Parameter[Any]) -> Document:
    """A parameter of `fields.py`."""
    default = {} if source.default is None else {"default": source.default}
    schema = schema_of(source.annotation) | default
    return parameter(source.name, source.location, schema, source.description)


def parameter(name: str, where: str, schema: Document, text: str) -> Document:
    """A parameter; one in the path is required."""
    return {
        "name": name,
        "in": where,
        "required": where == "path",
        "schema": schema,
        "description": text,
    }
