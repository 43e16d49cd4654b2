"""The building blocks of the OpenAPI document."""

from typing import Any, Final

from emporium.core.http.web.validation import Parameter
from emporium.roles.frontend.api.openapi.json_schemas import schema_of

Document = dict[str, Any]
_ANY: Final = (400, 403, 413, 414, 431, 503)
"""The statuses that any route can return: for a malformed or oversized request, a disallowed
`Host`, or overload."""
_KIND_OF_PROBLEM: Final = {401: "Unauthorized", 429: "Busy", 503: "Busy"}
OPERATOR: Final[list[dict[str, list[str]]]] = [{"operator": []}]
MANAGER: Final[list[dict[str, list[str]]]] = [*OPERATOR, {"manage": []}]
SELLER: Final[list[dict[str, list[str]]]] = [*MANAGER, {"sell": []}]
READER: Final[list[dict[str, list[str]]]] = [*SELLER, {"read": []}]


def ref(kind: str, name: str) -> Document:
    """Build a `$ref` to `#/components/<kind>/<name>`."""
    return {"$ref": f"#/components/{kind}/{name}"}


def content(schema: str, subtype: str = "json") -> Document:
    """A `content` object with the named schema and the media type `application/<subtype>`."""
    return {f"application/{subtype}": {"schema": ref("schemas", schema)}}


def body(text: str, schema: str, subtype: str = "json", *headers: str) -> Document:
    """A response object with the named schema and additional `headers`."""
    found = {"description": text, "content": content(schema, subtype)}
    return found | with_headers(*headers)


def with_headers(*names: str) -> Document:
    """The `headers` of a response: `names`, and `X-Request-Id`, which every response has."""
    return {"headers": {name: ref("headers", name) for name in ("X-Request-Id", *names)}}


def answers(good: dict[int, Document], *bad: int) -> Document:
    """The responses of an operation: its successes (`good`), its own error statuses (`bad`), and
    the errors that any route can return."""
    found = {str(status): answer for status, answer in good.items()}
    for status in sorted({*_ANY, *bad} - {*good}):
        found[str(status)] = ref("responses", _KIND_OF_PROBLEM.get(status, "Problem"))
    return found


def operation(name: str, text: str, responses: Document, *parameters: str, **more: Any) -> Document:
    """Build an OpenAPI Operation Object with the id `name` and the summary `text`. `parameters` are
    the names of parameter components."""
    found: Document = {"operationId": name, "summary": text, "responses": responses, **more}
    if parameters:
        found["parameters"] = [ref("parameters", each) for each in parameters]
    return found


def json_request(schema: str) -> Document:
    """A required JSON request body with the named schema."""
    return {"required": True, "content": content(schema)}


def declared(source: Parameter[Any]) -> Document:
    """The parameter object for a `Parameter` that a route declares."""
    default = {} if source.default is None else {"default": source.default}
    schema = schema_of(source.annotation) | default
    return parameter(source.name, source.location, schema, source.description)


def parameter(name: str, where: str, schema: Document, text: str) -> Document:
    """Build an OpenAPI Parameter Object. Only path parameters are required."""
    return {
        "name": name,
        "in": where,
        "required": where == "path",
        "schema": schema,
        "description": text,
    }
