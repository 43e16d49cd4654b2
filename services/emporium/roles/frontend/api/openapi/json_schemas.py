"""Generates the schemas of the OpenAPI document from msgspec types.

Component names are public: client generators use them, and editions add theirs to the same
namespace. So only the structs passed to `components`, and types annotated with `Meta(title=...)`,
become named components. A component's name omits the leading underscore of an internal class.
"""

from collections.abc import Mapping
from typing import Any, Final

import msgspec

from emporium.core.http.web.validation import PORTABLE_PATTERN

Schema = dict[str, Any]
_PREFIX: Final = "#/components/schemas/"


def components(*types: Any) -> dict[str, Schema]:
    """The schemas of structs and titled types, by name. Other structs in them are inlined."""
    roots, structs = msgspec.json.schema_components(types, ref_template="{name}")
    named = [structs.pop(root["$ref"]) if "$ref" in root else root for root in roots]
    return {schema["title"]: _definition(schema, structs) for schema in named}


def schema_of(annotation: Any) -> Schema:
    """The schema of a parameter's type."""
    return _use(msgspec.json.schema(annotation), {})


def _use(schema: Schema, inlined: Mapping[str, Schema]) -> Schema:
    name = schema.get("$ref") or schema.get("title", "")
    if name in inlined:
        return _definition(inlined[name], inlined)
    return {"$ref": _PREFIX + name} if name else _definition(schema, inlined)


def _definition(generated: Schema, inlined: Mapping[str, Schema]) -> Schema:
    schema = {key: value for key, value in generated.items() if key != "title"}
    if "description" in schema:
        schema["description"] = " ".join(schema["description"].split())
    if PORTABLE_PATTERN in schema:
        schema["pattern"] = schema.pop(PORTABLE_PATTERN)
    match schema:
        case {"properties": properties}:
            schema["properties"] = {name: _use(each, inlined) for name, each in properties.items()}
        case {"items": items}:
            schema["items"] = _use(items, inlined)
        case {"enum": [str(), *_]}:
            schema["type"] = "string"
        case {"enum": [bool(), *_]}:
            schema["type"] = "boolean"
        case {"propertyNames": names}:
            schema["propertyNames"] = _use(names, inlined)
        case {"additionalProperties": {"$ref": _} as values}:
            schema["additionalProperties"] = _use(values, inlined)
        case {"type": "object"}:  # otherwise openapi-typescript allows no fields
            schema.setdefault("additionalProperties", True)
        case {"anyOf": options}:
            del schema["anyOf"]
            return _union([_use(each, inlined) for each in options]) | schema
    return schema


def _union(options: list[Schema]) -> Schema:
    """Writes `X | None` as a list of types, which client generators map to a nullable `X`."""
    match options:
        case [{"type": str(kind)} as first, {"type": "null"}] if "enum" not in first:
            return first | {"type": [kind, "null"]}
        case _:
            return {"anyOf": options}
