"""Joins the sections of a snapshot in as little memory as possible.

Python stores every character of a string in the width of its widest character. A single emoji in a
title would make a snapshot of 100 MB take 400 MB, so rare wide characters become JSON escapes.
"""

import json
import re
from collections.abc import Sequence
from typing import Final

from emporium.core.replication.feature_levels import levels

_FIRST_LEVEL: Final = 6  # lower feature levels must keep the exact text of earlier releases
LARGE_CHARACTERS: Final = 1 << 20
# Wide characters are escaped only if the text has fewer UTF-8 continuation bytes per character than
# this. The escapes then lengthen the text by at most a quarter.
_RARE: Final = 0.05
_ASTRAL: Final = re.compile("[\U00010000-\U0010ffff]+")


def joined(texts: Sequence[str]) -> str:
    """Concatenate a snapshot's sections, and escape rare wide characters if the result is large."""
    size = sum(map(len, texts))
    wide = (text for text in texts if not text.isascii())
    extra = sum(len(text.encode("utf-8", "surrogatepass")) - len(text) for text in wide)
    if (
        size >= LARGE_CHARACTERS
        and extra < _RARE * size
        and levels.of_snapshot(texts[0]) >= _FIRST_LEVEL
    ):
        texts = [text if text.isascii() else _narrow(text) for text in texts]
    return "".join(texts)


def _narrow(text: str) -> str:
    """Escape the characters outside Latin-1.

    Python's escapes are valid JSON, except that JSON needs surrogate pairs above U+FFFF.
    """
    text = _ASTRAL.sub(lambda found: json.dumps(found[0])[1:-1], text)
    return text.encode("latin-1", "backslashreplace").decode("latin-1")
