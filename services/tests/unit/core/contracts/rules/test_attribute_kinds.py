"""Each declared attribute can be converted, and a declaration that cannot is rejected."""

from typing import Annotated

import pytest

from emporium.core.contracts.rules.attribute_kinds import About, Attributes, Count, declared
from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES, ORDER_ATTRIBUTES


@pytest.mark.parametrize("each", ITEM_ATTRIBUTES + ORDER_ATTRIBUTES, ids=lambda each: each.name)
def test_a_default_survives_json_and_a_cell(each):
    """The importer reads an empty cell as the default."""
    kind, cell = each.kind, each.kind.cell(each.default)
    assert kind.from_json(kind.to_json(each.default)) == each.default
    assert not cell or kind.parse(cell) == each.default


def test_a_value_that_can_be_null_has_no_other_default():
    """Null in a new item would mean both "none" and "the default"."""

    class Wrong(Attributes, frozen=True):
        count: Annotated[Count, About("a limit", level=5)] = 1

    with pytest.raises(TypeError, match="count"):
        declared(Wrong)


@pytest.mark.parametrize(
    ("name", "typed", "full"),
    [
        ("uses", "hall: 1, lunch :2", "hall:1 lunch:2"),
        ("sale_ends_at", "2030-05-04T10:00+02:00", "2030-05-04T08:00:00Z"),
    ],
)
def test_values_are_read_as_people_type_them(name, typed, full):
    """Cells and options need no seconds, and may have spaces around a colon."""
    (kind,) = [each.kind for each in ITEM_ATTRIBUTES if each.name == name]
    assert kind.parse(typed) == kind.parse(full)
