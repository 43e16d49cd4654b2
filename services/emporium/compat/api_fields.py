"""The frontend's field validators and schema helpers from earlier releases.

The validators delegate to `frontend.api.bodies.fields`.
"""

from __future__ import annotations

from typing import Any

from emporium._core.contracts.rules.limits import LINEARIZABLE
from emporium._roles.frontend.api.bodies import fields


def topic(value: object) -> str:
    """Validate a topic name. Raises BadRequest."""
    return fields.TOPIC.parse(value)


def read_level(value: object) -> str:
    """Validate a read's consistency level; None means linearizable. Raises BadRequest."""
    return LINEARIZABLE if value is None else fields.READ.parse(value)


def limit(text: str) -> int:
    """Parse the maximum number of items in a page. Raises BadRequest."""
    return fields.ITEM_LIMIT.parse(text)


def order_number(text: str) -> int:
    """Parse an order number. Raises BadRequest."""
    return fields.ORDER_NUMBER.parse(text)


def record(properties: dict[str, Any], *optional: str) -> dict[str, Any]:
    """Build the JSON schema of an object that requires all `properties` not named in `optional`."""
    required = [name for name in properties if name not in optional]
    return {"type": "object", "properties": properties, "required": required}
