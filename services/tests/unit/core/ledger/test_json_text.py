"""JSON text under hashes: it never changes, whoever writes it."""

import json
import sys

import pytest

from emporium.core.ledger.json_text import dump


def plain(value: object) -> str:
    """The same by the standard library."""
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False)


def test_every_character_is_written_as_by_the_standard_library() -> None:
    """Each replica hashes the text, whatever its version is."""
    pairs = range(0xD800, 0xE000)
    text = "".join(chr(code) for code in range(sys.maxunicode + 1) if code not in pairs)
    assert dump(text) == plain(text)


@pytest.mark.parametrize(
    "value",
    [
        "\ud800",
        [1, "\udfff\ud800"],
        2**64,
        [-(2**70)],
        {"b": 1, "a": [None, True, {}]},
        (1, ("x",)),
    ],
    ids=ascii,
)
def test_what_is_rare_is_written_likewise(value: object) -> None:
    """`apply` must not raise for half a surrogate pair."""
    assert dump(value) == plain(value)
