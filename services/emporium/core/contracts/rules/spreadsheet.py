"""Escapes CSV text with apostrophes, so that spreadsheets neither evaluate nor convert it.

Quotation marks are not enough. A spreadsheet that splits cells at semicolons ignores the quotation
marks in `1,"a;=1+1;b"`, because they do not start a cell, and evaluates `=1+1`. So an apostrophe is
also inserted inside the text, between any possible separator and a formula. Text that already looks
escaped gets another apostrophe, so that `unescaped` restores every text.
"""

import re
from typing import Final

MONTHS: Final = (
    "jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?"
    "|sep(?:t|tember)?|oct(?:ober)?|nov(?:ember)?|dec(?:ember)?"
)
# `_STARTS` pairs each place where a cell can start with the text that begins a formula there. A
# space can be a separator too, but ordinary text such as "a - b", "a = b" or "a -20%" should not be
# escaped. After a space, "=" therefore counts only if no space follows, and "+", "-" or "@" counts
# only if the same word has a "(" (a function call) or a "|" (an external command).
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
    """Like `without_formulas`, but also escapes text that a spreadsheet would convert to a number,
    date or truth value. Use it for cells that will be imported again."""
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
