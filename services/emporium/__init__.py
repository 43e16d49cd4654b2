"""Emporium: an inventory and order service whose own services are replicated.

`emporium.Client` is a client of a running store. See docs/selling/python-client.md.
"""

# Lazy, because the services do not need the client, and their images omit it.
lazy from emporium.client.http_client import (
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
