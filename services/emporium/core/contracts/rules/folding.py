"""Makes text comparable for searches, which ignore case and accents."""

import re
import unicodedata
from typing import Final

# The accents that a search ignores. Other combining marks distinguish letters, as in Cyrillic,
# kana, Thai and Indic scripts.
_ACCENTS: Final = re.compile(
    r"[\u0300-\u036f\u0591-\u05c7\u064b-\u0652](?:"  # starting with the mark is faster
    r"(?<=[a-z\u00e0-\u02af\u03b1-\u03c9].)[\u0300-\u036f]*"  # on Latin and Greek letters
    r"|(?<=\u0435\u0308)"  # the dots of Cyrillic "yo", which Russian text usually omits
    r"|(?<=[\u05d0-\u05ea\u0621-\u064a].)[\u0591-\u05c7\u064b-\u0652]*)"  # Hebrew, Arabic vowels
)
_PLAIN: Final = dict(zip("øłđðħ\u0131æœþ", [*"olddhi", "ae", "oe", "th"], strict=True))
"""ASCII replacements for the letters that Unicode does not decompose."""


def folded(text: str) -> str:
    """The text case-folded and without accents."""
    text = text.casefold()
    if text.isascii():
        return text
    text = _ACCENTS.sub("", unicodedata.normalize("NFD", text))
    for letter, plain in _PLAIN.items():
        if letter in text:
            text = text.replace(letter, plain)
    return unicodedata.normalize("NFC", text)
