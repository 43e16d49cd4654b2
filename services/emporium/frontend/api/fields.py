"""The fields of the public API, each with its rule. The OpenAPI document states the same rules."""

from __future__ import annotations

from typing import Final

from emporium.contracts.limits import ITEM_ID, LAST_NUMBER, LEVELS, LINEARIZABLE, LONGEST_TOPIC
from emporium.http import web

MOST_PIECES: Final = 1_000
MOST_LISTED: Final = 1_000  # items in a page; long texts may make it shorter
ITEM_PATTERN: Final = f"^{ITEM_ID.pattern}$"
REQUEST_ID_PATTERN: Final = "^[A-Za-z0-9._:-]{16,128}$"
_ITEM_RULE: Final = "needs 1 to 64 characters out of A-Z a-z 0-9 . _ -, a letter or digit first"


def item(value: object, field: str = "item") -> str:
    """An item's id. Raises BadRequest."""
    return web.formed(field, value, ITEM_ID, _ITEM_RULE)


def topic(value: object) -> str:
    """A topic's name. Raises BadRequest."""
    return web.words("topic", value, LONGEST_TOPIC)


def read_level(value: object) -> str:
    """A read level; None: linearizable. Raises BadRequest."""
    return LINEARIZABLE if value is None else web.choice("read", value, LEVELS)


def limit(text: str) -> int:
    """The most items of a page. Raises BadRequest."""
    return web.whole_number("limit", text, 1, MOST_LISTED)


def order_number(text: str) -> int:
    """An order's number. Raises BadRequest."""
    return web.whole_number("number", text, 1, LAST_NUMBER)
