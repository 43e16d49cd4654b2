"""Emporium: an inventory and order service whose own services are replicated.

`emporium.Client` is a client of a running store. See docs/selling/python-client.md.
"""

import importlib
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from emporium.client.http_client import (
        NO_OWN_LIMIT,
        AsyncClient,
        Availability,
        CertificateError,
        Client,
        CursorInvalidError,
        Event,
        EventPage,
        ItemNotFoundError,
        Line,
        NoAnswerError,
        Order,
        ReadItem,
        Recorded,
        Refused,
        RejectedError,
        StoreError,
        Unknown,
    )

__all__ = [
    "NO_OWN_LIMIT",
    "AsyncClient",
    "Availability",
    "CertificateError",
    "Client",
    "CursorInvalidError",
    "Event",
    "EventPage",
    "ItemNotFoundError",
    "Line",
    "NoAnswerError",
    "Order",
    "ReadItem",
    "Recorded",
    "Refused",
    "RejectedError",
    "StoreError",
    "Unknown",
]


if not TYPE_CHECKING:  # a type checker would accept any name if it saw `__getattr__`

    def __getattr__(name: str) -> Any:
        """Import the client on first use. Services do not need it, and their images omit it."""
        if name not in __all__:
            raise AttributeError(f"module 'emporium' has no attribute {name!r}")
        return getattr(importlib.import_module("emporium.client.http_client"), name)
