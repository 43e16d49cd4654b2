"""Stored records and internal messages keep the encoding of their release."""

import re

from tests.fixtures.record_layouts import layouts
from tests.support.old_data import FIXTURES


def test_no_released_record_has_changed():
    """Even a field with a default changes the hashes of stored rows. Add a new record instead."""
    lines = (FIXTURES / "92a41824-layouts.txt").read_text().splitlines()
    released, current = dict(line.split(" ", 1) for line in lines), layouts()
    assert "ItemState" in released
    added = "|".join(current.keys() - released.keys())
    # A field may accept further classes, which changes the encoding of no released value.
    widened = re.compile(rf"\|(?:{added})\b|\b(?:{added})\|")
    assert {name: widened.sub("", current.get(name, "")) for name in released} == released
