"""Compares names without the characters that editors replace or hide."""

import re
import unicodedata
from typing import Final

_TYPED: Final = str.maketrans(
    dict.fromkeys("`\u00b4\u02b9\u02bb\u02bc\u2018\u2019\u201a\u201b\u2032\u2039\u203a", "'")
    | dict.fromkeys("\u00ab\u00bb\u02ba\u201c\u201d\u201e\u201f\u2033", '"')
    | dict.fromkeys("\u2010\u2011\u2012\u2013\u2014\u2015\u2043\u2212", "-")
    | {"©": "(c)", "®": "(r)", "™": "(tm)", "\u00d7": "x"}
)
# Soft hyphens, zero-width characters, direction marks, variation selectors and byte order marks.
_HIDDEN: Final = re.compile(
    "[\u00ad\u034f\u061c\u180e\u200b-\u200f\u202a-\u202e\u2060-\u206f\ufe00-\ufe0f\ufeff]"
)
_DASHES: Final = re.compile("--+")
_DASH_BETWEEN_WORDS: Final = re.compile(r"\b(?: - |-)\b")  # but not the sign in "Freezer -5"
_SPACE_AT_PUNCTUATION: Final = re.compile(r"\B | \B")


def as_typed(name: str) -> str:
    """The name with a keyboard's quotes, dashes and spaces, and without invisible characters."""
    text = unicodedata.normalize("NFKC", _HIDDEN.sub("", name).translate(_TYPED))
    return " ".join(text.replace("\u2044", "/").split())  # NFKC gives ½ a fraction slash


def comparable(name: str) -> str:
    """A form that is equal for names that differ only in typography, spacing or letter case.
    Accents and symbols still count, so "C++ Primer" and "C# Primer" differ."""
    text = _DASHES.sub("-", as_typed(name).casefold().replace("''", '"'))
    return _SPACE_AT_PUNCTUATION.sub("", _DASH_BETWEEN_WORDS.sub(" ", text))
