"""A field has the same names in the item form, in a file and in the commands' options."""

import argparse
import re

import pytest

from emporium.cli.shared.attribute_options import add_options
from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES
from emporium.editions.item_files.columns.columns import checked_choices
from tests.unit.editions.test_item_accounting import CELLS, PACKAGE
from tests.unit.editions.test_item_decisions import parsed

BASIC = {"id": "a", "title": "A", "topic": "t", "price": "1", "stock": ""}
LABELS = {name: (name.capitalize(),) for name in BASIC} | {
    each.name: each.labels for each in ITEM_ATTRIBUTES
}
DECLARED = [(field, label) for field, labels in LABELS.items() for label in labels]
INPUTS = {"item": "id", "own_limit": "capacity", "room": "uses"}


def form_labels():
    """The pairs of a field and its label in the staff pages. A field is made by a function whose
    next string is the input's name, or is an object with a `label`."""
    made = re.compile(
        r'\b(?:simple|number|time|flag)\("([^"]+)"(?:(?:[^"\n]|"input")*[:,] "(\w+)")?'
    )
    for path in (PACKAGE / "roles/frontend/ui/page/staff").glob("*.js"):
        script = path.read_text("utf-8")
        for label, name in made.findall(script):
            field = name or label.lower()
            yield INPUTS.get(field, field), label
        if "field" in path.name:
            yield from ((x.lower(), x) for x in re.findall(r'\blabel: "([^"]+)"', script))


def test_the_form_has_only_declared_labels():
    """The labels are written in JavaScript, so each is compared with its field's declaration."""
    labels = set(form_labels())
    assert labels <= set(DECLARED)
    assert {field for field, _ in labels} >= {*BASIC, "uses", "capacity", "sale_starts_at"}
    assert ("capacity", "Own limit") in labels


@pytest.mark.parametrize(("field", "label"), DECLARED)
def test_a_file_reads_a_label_as_its_field(field, label):
    """The column gives the same items as under the field's name."""
    row = BASIC | {"stock": "3" * (field == "stock"), "capacity": "", "uses": "hall"}
    row |= {x.name: CELLS[x.kind.metavar] for x in ITEM_ATTRIBUTES if x.name == field}
    room = dict.fromkeys(row, "") | {"id": "hall", "title": "Hall", "capacity": "9"}
    rows = "\n".join(",".join(each.values()) for each in (row, room))
    header = ",".join(label if name == field else name for name in row)
    found = parsed(f"{header}\n{rows}")
    assert found.columns[field] == label
    assert found.items == parsed(f"{','.join(row)}\n{rows}").items
    assert checked_choices({label: "x"}) == {field: "x"}


@pytest.mark.parametrize("field", ITEM_ATTRIBUTES, ids=lambda each: each.name)
def test_an_option_has_every_label_of_its_field(field):
    """The label is in the option's name or help."""
    add_options(parser := argparse.ArgumentParser(), [field])
    text = " ".join(parser.format_help().replace("-", " ").split())
    assert all(label.lower() in text for label in field.labels)
