"""Drops null fields from request bodies.

Null is treated as absent, because many JSON encoders write unset fields that way. The exception
is a change of an item, where null removes a rule: see `frontend/api/routes/unset_fields.py`.
"""

from collections.abc import Container, Mapping
from typing import Any


def without_nulls(document: Mapping[str, Any], keep: Container[str] = ()) -> dict[str, Any]:
    """Return `document` without its null fields, except those in `keep`, where null has a
    meaning."""
    return {name: value for name, value in document.items() if value is not None or name in keep}
