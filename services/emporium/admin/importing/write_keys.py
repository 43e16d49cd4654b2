"""Lets the store remember what an import has done, because the ledger keeps a write's idempotency
key forever. A *marker* is a restock of 0 units, which is sent only for its key."""

import hashlib
import json
from math import inf
from typing import Final

from emporium.admin.items.responses import require_field
from emporium.client._paths import path_to
from emporium.client.http_client import Client

# Each item write takes one of a frontend's threads. More writes would queue, and be rejected as
# overload.
MAX_WRITES: Final = 8


def key_of(kind: str, *parts: object) -> str:
    """The key that every release derives from these values."""
    return f"{kind}-{hashlib.sha256(json.dumps(parts).encode()).hexdigest()[:32]}"


def position_of(client: Client, key: str) -> float:
    """The ledger position of the write with this key, or infinity. Raises StoreError."""
    found = client.get(path_to("/v1/item-writes/{}", key))
    require_field(found, "position", "cannot look up earlier imports")
    return found["position"] or inf


def mark(client: Client, item: str, key: str) -> int:
    """Write a marker, and return its log index. Raises StoreError."""
    return client.change_items([{"item": item, "restock": 0}], key)[0].commit_index
