"""Validates request bodies and parameters against msgspec types.

msgspec decides what is valid. When it rejects a value, `_convert` repeats the check field by field,
for two reasons: the response names the first invalid field in declaration order, whatever the order
in the body; and `1.0` is an integer in JSON Schema but not in msgspec. A nested field is named by
its path, such as `lines[2].quantity`. That second pass also drops each null that its field's type
does not allow.

Strings need a `string` constraint for their error message to state the rule.
"""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cache, cached_property, reduce
from types import NoneType
from typing import Any, Final, Literal, get_args, get_origin

import msgspec
from msgspec import Meta, Struct, inspect

from emporium.core.http.web import web
from emporium.core.http.web.nulls import without_nulls
from emporium.core.ops.errors import BadRequest

PORTABLE_PATTERN: Final = "x-pattern"
"""The JSON Schema key that carries a string's pattern for the OpenAPI document. The standard key
`pattern` is unusable, because msgspec fills it with the Python regex used for validation."""
_INVALID: Final = (msgspec.ValidationError, UnicodeEncodeError)  # the latter: lone surrogates
_type_info: Final = cache(inspect.type_info)
_fields: Final = cache(msgspec.structs.fields)


def string(pattern: str, rule: str) -> Meta:
    """The constraint that a string matches `pattern`, a JSON Schema pattern of the form `^...$`.
    `rule` follows the field name in the error message."""
    # Validation uses a stricter pattern than the published one. It ends with `\Z`, because Python's
    # `$` accepts a trailing newline and JSON Schema's does not. It also rejects lone surrogates,
    # which a JSON Schema pattern cannot do without rejecting valid pairs.
    return Meta(
        pattern=rf"\A(?![\s\S]*[\ud800-\udfff])(?:{pattern})\Z",
        extra_json_schema={PORTABLE_PATTERN: pattern},
        extra={"rule": rule},
    )


def field_names(struct: type[Struct]) -> tuple[str, ...]:
    """The struct's field names in JSON."""
    return tuple(field.encode_name for field in _fields(struct))


def body[S: Struct](struct: type[S]) -> S:
    """Parse and validate the current request's JSON body as a `struct`. Raises BadRequest, and
    werkzeug's errors for HTTP 413 and 415."""
    return convert(web.json_body(*field_names(struct)), struct)


def convert[S: Struct](document: Mapping[str, object], struct: type[S]) -> S:
    """Validate a parsed JSON object, and convert it to a `struct`. Raises BadRequest."""
    try:
        return msgspec.convert(document, struct)
    except _INVALID:
        return _convert_fields(document, struct, "")


@dataclass(frozen=True)
class Parameter[T]:
    """A path, query or header parameter, for both its route and the OpenAPI document."""

    name: str
    location: Literal["path", "query", "header"]
    annotation: Any
    description: str
    default: T | None = None

    def parse(self, value: object) -> T:
        """Validate the parameter's text. Raises BadRequest."""
        if self._is_integer and isinstance(value, str) and web.INTEGER.fullmatch(value):
            value = int(value)
        parsed: T = convert({self.name: value}, self._holder).value
        return parsed

    def read(self, query: Mapping[str, str]) -> T:
        """Parse this parameter from `query`. If it is absent, return `default`, or 0 or "" if there
        is no default. Raises BadRequest."""
        if self.name in query:
            return self.parse(query[self.name])
        empty: Any = 0 if self._is_integer else ""
        return empty if self.default is None else self.default

    @cached_property
    def _is_integer(self) -> bool:
        return isinstance(_unwrapped(inspect.type_info(self.annotation)), inspect.IntType)

    @cached_property
    def _holder(self) -> type[Any]:
        """A struct type whose only field is this parameter. Validating through it is faster,
        because msgspec caches its analysis of a type only for structs."""
        return msgspec.defstruct(
            "Holder", [("value", self.annotation)], rename={"value": self.name}
        )


def _convert_fields[S: Struct](document: Mapping[str, object], struct: type[S], prefix: str) -> S:
    web.reject_unknown_fields(document, field_names(struct), prefix)
    document = without_nulls(document, keep=_nullable(struct))
    # Try msgspec again now that the nulls are gone. Otherwise a large cart with a null in every
    # line would be checked field by field, which is slow.
    with suppress(*_INVALID):
        return msgspec.convert(document, struct)
    for field in _fields(struct):
        if field.required and field.encode_name not in document:
            path = prefix + field.encode_name
            raise BadRequest(path, f"{path} is required")
    values = {
        field.name: _convert(document[field.encode_name], field.type, prefix + field.encode_name)
        for field in _fields(struct)
        if field.encode_name in document
    }
    return struct(**values)


@cache
def _nullable(struct: type[Struct]) -> set[str]:
    return {field.encode_name for field in _fields(struct) if NoneType in get_args(field.type)}


def _convert(value: object, annotation: Any, path: str) -> object:
    with suppress(*_INVALID):  # the valid elements of a long list skip the slow path
        return msgspec.convert(value, annotation)
    info = _type_info(annotation)
    if _is_string(info):
        web.reject_other_than_string(path, value)
    match _unwrapped(info), value:
        case inspect.StructType(cls=struct), dict() as document:
            return _convert_fields(document, struct, f"{path}.")
        case inspect.ListType(max_length=int(limit)), list() as elements if len(elements) > limit:
            raise BadRequest(path, f"{path} {_rule(info)}, not {len(elements)}")
        case inspect.ListType(), list() as elements:
            element = _element_type(annotation)
            value = [_convert(each, element, f"{path}[{at}]") for at, each in enumerate(elements)]
        case _:
            value = _with_integers(value, info)
    try:
        return msgspec.convert(value, annotation)
    except _INVALID as error:
        raise BadRequest(path, f"{path} {_rule(info) or f'is invalid: {error}'}") from None


def _with_integers(value: object, info: inspect.Type) -> object:
    """Convert floats such as `1.0` to integers wherever the type `info` expects an integer."""
    match _unwrapped(info), value:
        case inspect.IntType() | inspect.LiteralType(), float() as number if number.is_integer():
            return int(number)
        case inspect.UnionType(types=types), _:
            return reduce(_with_integers, types, value)
        case inspect.CollectionType(item_type=inner), list() as elements:
            return [_with_integers(each, inner) for each in elements]
        case inspect.DictType(value_type=inner), dict() as members:
            return {name: _with_integers(each, inner) for name, each in members.items()}
        case inspect.StructType(fields=fields), dict() as members:
            known = {each.encode_name: each.type for each in fields if each.encode_name in members}
            return members | {name: _with_integers(members[name], known[name]) for name in known}
    return value


def _element_type(annotation: Any) -> Any:
    """The `X` of a `list[X]`, which may be annotated or followed by `| UnsetType`."""
    first = get_args(annotation)[0]
    return first if get_origin(annotation) is list else _element_type(first)


def _unwrapped(info: inspect.Type) -> inspect.Type:
    return _unwrapped(info.type) if isinstance(info, inspect.Metadata) else info


def _is_string(info: inspect.Type) -> bool:
    """Whether the type is a string, which may be nullable."""
    match _unwrapped(info):
        case inspect.UnionType(types=(inner, inspect.NoneType())):
            return _is_string(inner)
        case plain:
            return isinstance(plain, inspect.StrType)


def _rule(info: inspect.Type) -> str:
    """The type's constraint as an error message, or "" to fall back to msgspec's message."""
    match info:
        case inspect.Metadata(type=inner, extra=extra):
            return str((extra or {}).get("rule") or _rule(inner))
        case inspect.IntType(ge=int(low), le=int(high)):
            return f"must be an integer from {low} to {high}"
        case inspect.ListType(min_length=int(low), max_length=int(high)):
            return f"must be a list of {low} to {high} elements"
        case inspect.UnionType(types=(inner, inspect.NoneType())) if _rule(inner):
            return f"{_rule(inner)}, or null"
        case inspect.BoolType():
            return "must be true or false"
        case inspect.LiteralType(values=values):
            return f"must be one of {', '.join(map(str, values))}"
        case inspect.StrType(pattern=None, min_length=None, max_length=None):
            return "must be a string"
        case _:
            return ""
