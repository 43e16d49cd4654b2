"""Escapes CSV text with apostrophes, so that spreadsheets neither evaluate nor convert it.

Quotation marks are not enough. A spreadsheet that assumes semicolons ignores those in
`1,"a;=1+1;b"`, because they do not start a cell. So an apostrophe also follows each other separator
that precedes a formula. Text that already looks escaped gets another apostrophe, so that
`unescaped` restores every text.
"""

from __future__ import annotations

import re
from typing import Final

MONTHS: Final = (
    "jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?"
    "|sep(?:t|tember)?|oct(?:ober)?|nov(?:ember)?|dec(?:ember)?"
)
# Where a cell can start, and what makes it a formula. Spaces are too common to escape "a - b",
# "a = b" or "a -20%", so after a space a sign counts only before a function or a command.
_AFTER_SEPARATOR: Final = r"""['"\s]*[=+@-]"""
_STARTS: Final = (
    ("^", r"['\s]*[=+@-]"),
    (r"(?<=[;\t|])", _AFTER_SEPARATOR),
    ("(?<= )", r"""['"]*(?:=(?! )|[+@-]\S*[(|])"""),
)
_SIGN: Final = re.compile("[=+@-]")
_FORMULA: Final = re.compile("|".join(f"{start}(?={formula})" for start, formula in _STARTS))
_LINE_FORMULA: Final = re.compile(f"{_FORMULA.pattern}|(?<=,)(?={_AFTER_SEPARATOR})")
_ESCAPE: Final = re.compile("|".join(f"{start}'(?={formula})" for start, formula in _STARTS))
_VALUE: Final = re.compile(
    r"0\d+|\d{12,}"  # Excel shows 12 digits as 1.23457E+11, and saves what it shows
    r"|[$€£]?\d+(?:[.,:/-]\d+){1,2}%?|[$€£.]\d+|\d+[.%]|\d+(?:\.\d*)?e[+-]?\d+"
    rf"|(?:\d+[ ./-]?)?(?:{MONTHS})[ ./-]?\d+(?:,?[ ./-]\d+)?|\d+[ ./-]?(?:{MONTHS})"
    r"|true|false",
    re.ASCII | re.IGNORECASE,
)


def is_converted(text: str) -> bool:
    """Whether a spreadsheet may read the text as a number, date or truth value, and save it in
    another form."""
    return _VALUE.fullmatch(text) is not None


def without_formulas(text: str) -> str:
    """The text, with an apostrophe wherever a formula could start."""
    if text.startswith("'") and is_converted(text.lstrip("'")):
        return f"'{text}"
    return _FORMULA.sub("'", text) if _SIGN.search(text) else text


def as_text(text: str) -> str:
    """Like `without_formulas`, and also safe from conversion, for text that is imported again."""
    return f"'{text}" if is_converted(text) else without_formulas(text)


def unescaped(cell: str) -> str:
    """The inverse of `without_formulas` and `as_text`."""
    if "'" not in cell:
        return cell
    if cell.startswith("'") and is_converted(cell.lstrip("'")):
        return cell[1:]
    return _ESCAPE.sub("", cell)


def line_without_formulas(line: str) -> str:
    """Like `without_formulas`, for comma-separated text without reliable quoting."""
    return _LINE_FORMULA.sub("'", line)


def has_formula(line: str) -> bool:
    """Whether comma-separated text without reliable quoting has a cell that could be a formula."""
    return _LINE_FORMULA.search(line) is not None
