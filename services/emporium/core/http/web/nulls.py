"""Drops null fields from request bodies.

Null is treated as absent, because many JSON encoders write unset fields that way.
"""

from collections.abc import Container, Mapping
from typing import Any


def without_nulls(document: Mapping[str, Any], keep: Container[str] = ()) -> dict[str, Any]:
    """Return `document` without its null fields, except those in `keep`, where null has a
    meaning."""
    return {name: value for name, value in document.items() if value is not None or name in keep}
