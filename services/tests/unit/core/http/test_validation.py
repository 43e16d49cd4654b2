"""Request validation and schemas from structs, with a nested request as the example."""

from typing import Annotated, Literal

import pytest
from jsonschema import Draft202012Validator
from msgspec import UNSET, Meta, Struct, UnsetType, defstruct

from emporium.core.http.web import web
from emporium.core.http.web.validation import convert
from emporium.core.ops.errors import BadRequest
from emporium.roles.frontend.api.bodies import fields
from emporium.roles.frontend.api.openapi import json_schemas


class Cart(Struct, forbid_unknown_fields=True):
    """Several purchases."""

    lines: Annotated[list[fields.Purchase], Meta(min_length=1)] | UnsetType = UNSET


LINE = {"item": "a", "quantity": 1}
SCHEMAS = json_schemas.components(Cart, fields.ItemId)
SCHEMA = Draft202012Validator(SCHEMAS["Cart"] | {"components": {"schemas": SCHEMAS}})


@pytest.mark.parametrize("quantity", [2, 2.0])
def test_an_integer_may_have_a_zero_fraction(quantity):
    """The schema agrees, and the result is an int."""
    document = {"lines": [LINE | {"quantity": quantity}]}
    assert SCHEMA.is_valid(document)
    assert repr(convert(document, Cart).lines[0].quantity) == "2"


@pytest.mark.parametrize(
    ("lines", "field"),
    [
        ("none", "lines"),
        ([], "lines"),
        ([LINE, 1], "lines[1]"),
        ([LINE | {"\ud800": 1}], "lines[0].\ud800"),
        ([{"item": "-"}], "lines[0].quantity"),
        ([{"quantity": 0, "item": "-"}], "lines[0].item"),
        *(([LINE | {"quantity": bad}], "lines[0].quantity") for bad in (True, "1", 1.5, 1e300)),
    ],
)
def test_the_error_names_the_first_invalid_field(lines, field):
    """Unknown fields come first, then missing fields, then values in declaration order."""
    assert not SCHEMA.is_valid({"lines": lines})
    with pytest.raises(BadRequest) as raised:
        convert({"lines": lines}, Cart)
    assert raised.value.field == field


@pytest.mark.parametrize("text", ["a\n", "a\ud800", "", None])
@pytest.mark.parametrize("parameter", [fields.ITEM, fields.TOPIC, fields.READ, fields.ITEM_LIMIT])
def test_a_parameter_must_match_completely(parameter, text):
    """A trailing newline or a lone surrogate is rejected."""
    with pytest.raises(BadRequest) as raised:
        parameter.parse(text)
    assert raised.value.field == parameter.name


def test_only_listed_types_are_named_and_patterns_are_portable():
    """Other languages do not know Python's anchors."""
    assert SCHEMAS.keys() == {"Cart", "ItemId"}
    assert SCHEMAS["ItemId"] == {"type": "string", "pattern": "^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$"}


@pytest.mark.parametrize(
    ("annotation", "shape"),
    [
        (dict[str, int], lambda n: {"a": n}),
        (Annotated[dict[str, int], Meta(title="t")] | None, lambda n: {"a": n}),
        (list[dict[str, int | None]] | None, lambda n: [{"a": n}]),
        (tuple[Literal[1, 2], ...], lambda n: [n]),
        (dict[str, fields.Purchase], lambda n: {"a": LINE | {"quantity": n}}),
    ],
)
def test_a_zero_fraction_is_accepted_in_any_container(annotation, shape):
    """Other fractions and booleans are not."""
    struct = defstruct("Body", [("value", annotation)])
    assert len({repr(convert({"value": shape(n)}, struct)) for n in (1, 1.0)}) == 1
    for bad in (1.5, True, float("inf")):
        with pytest.raises(BadRequest):
            convert({"value": shape(bad)}, struct)


NOT_STRINGS = [(4, "number"), (4.5, "number"), (True, "boolean"), (["a"], "list"), ({}, "object")]


@pytest.mark.parametrize(("value", "kind"), NOT_STRINGS)
@pytest.mark.parametrize(
    ("struct", "valid", "field"),
    [
        (fields.Purchase, LINE, "item"),
        (fields.Purchase, LINE, "side"),
        (fields.SingleItemCart, LINE, "customer"),
        (fields.NewItem, {"item": "a", "price": 1}, "title"),
        (fields.ItemChange, {}, "topic"),
        (fields.ItemChange, {}, "sale_starts_at"),
        (fields.FaultRequest, {"action": "kill"}, "from"),
    ],
)
def test_a_string_field_names_the_wrong_type(struct, valid, field, value, kind):
    """The number 4 seems to satisfy a rule about characters."""
    with pytest.raises(BadRequest, match=f"{field} must be a string.*{kind}"):
        convert(valid | {field: value}, struct)


@pytest.mark.parametrize(("value", "kind"), NOT_STRINGS)
@pytest.mark.parametrize("check", [fields.item, lambda value: web.words("item", value, 9)])
def test_the_routes_of_the_editions_name_the_wrong_type(check, value, kind):
    """A missing or malformed string still gets the rule."""
    with pytest.raises(BadRequest, match=f"item must be a string.*{kind}"):
        check(value)
    for malformed in (None, ""):
        with pytest.raises(BadRequest, match="characters"):
            check(malformed)
