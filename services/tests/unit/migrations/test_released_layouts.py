"""Stored records and internal messages keep the encoding of their release."""

import re

import pytest

from tests.fixtures.record_layouts import layouts
from tests.support.old_data import FIXTURES


@pytest.mark.parametrize("release", ["92a41824", "5968580d", "5ca4d97d", "a25a3e3a", "583c7883"])
def test_no_released_record_has_changed(release):
    """Even a field with a default changes the hashes of stored rows. Add a new record instead."""
    lines = (FIXTURES / f"{release}-layouts.txt").read_text().splitlines()
    released, current = dict(line.split(" ", 1) for line in lines), layouts()
    assert "ItemState" in released
    for name in released.keys() & {"ItemAttributes", "OrderAttributes"}:
        # Attributes at their default are not encoded, so further ones may be appended.
        fields, _, options = released.pop(name).rpartition(")")
        assert re.fullmatch(rf"{re.escape(fields)}(, [^,]+=[^,]+)*\){options}", current[name])
    added = "|".join(current.keys() - released.keys())
    # A field may accept further classes, which changes the encoding of no released value.
    widened = re.compile(rf"\|(?:{added})\b|\b(?:{added})\|")
    assert {name: widened.sub("", current.get(name, "")) for name in released} == released
