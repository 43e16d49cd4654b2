"""Stored records and internal messages keep the encoding of their release."""

import re

import pytest

from emporium.core.contracts.rules.attribute_kinds import declared
from emporium.core.contracts.rules.attributes import ItemAttributes, OrderAttributes
from tests.fixtures.record_layouts import layouts
from tests.support.old_data import FIXTURES

NEWEST_LEVELS = {
    "92a41824": 4,
    "5968580d": 5,
    "5ca4d97d": 6,
    "a25a3e3a": 7,
    "583c7883": 7,
    "7f5e88bf": 8,
    "dc1c415c": 8,
}
# Messages that are never stored, and that the previous release does not send.
RETIRED = {"ArchiveGauges", "AskDigest", "AskOrderDigest", "ExportItems", "FaultsInForce"}


def layouts_of(release):
    """The layouts of a release's records, by class name."""
    text = (FIXTURES / f"{release}-layouts.txt").read_text()
    # Up to 0.8.0, some class names began with an underscore. Only the tag before "(" is encoded.
    text = re.sub(r"\b_([A-Z]\w+)\b(?!\()", r"\1", text)
    union = r"(?<=[:\[ ])\w+(\|\w+)+(?![\w|])"
    lines = re.sub(union, lambda found: "|".join(sorted(found[0].split("|"))), text).splitlines()
    return dict(line.split(" ", 1) for line in lines)


@pytest.mark.parametrize("release", NEWEST_LEVELS)
def test_no_released_record_has_changed(release):
    """Even a field with a default changes the hashes of stored rows. Add a new record instead."""
    released, current = layouts_of(release), layouts()
    assert "ItemState" in released
    released = {name: layout for name, layout in released.items() if name not in RETIRED}
    for name in released.keys() & {"ItemAttributes", "OrderAttributes"}:
        # Attributes at their default are not encoded, so further ones may be appended.
        fields, _, options = released.pop(name).rpartition(")")
        assert re.fullmatch(rf"{re.escape(fields)}(, [^,]+=[^,]+)*\){options}", current[name])
    added = "|".join(current.keys() - released.keys())
    # A field may accept further classes, which changes the encoding of no released value.
    widened = re.compile(rf"\|(?:{added})\b|\b(?:{added})\|")
    assert {name: widened.sub("", current.get(name, "")) for name in released} == released


@pytest.mark.parametrize("record", [ItemAttributes, OrderAttributes])
@pytest.mark.parametrize("release", [each for each, level in NEWEST_LEVELS.items() if level >= 5])
def test_a_new_attribute_needs_a_level_that_no_release_without_it_supports(release, record):
    """A replica of that release would otherwise receive the attribute, and stop at its entry."""
    released = re.findall(r"(\w+):", layouts_of(release)[record.__name__])
    levels = {each.name: each.level for each in declared(record)}
    added = [name for name in record.__struct_fields__ if name not in released]
    too_low = [name for name in added if levels.get(name, 0) <= NEWEST_LEVELS[release]]
    assert not too_low, f"give these a feature level above {NEWEST_LEVELS[release]}"
