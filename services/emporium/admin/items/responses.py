"""Checks the documents that `Client.get` returns, which may describe an error."""

from collections.abc import Mapping
from typing import Any

from emporium.client.errors import StoreError


def require_field(document: Mapping[str, Any], name: str, context: str) -> None:
    """Raise StoreError unless `document` has the field `name`. The message is `context`, followed
    by the store's error detail."""
    if name not in document:
        raise StoreError(f"{context}: {document.get('detail')}", status=document.get("status", 0))
