"""The errors that the clients raise.

StoreError
├── NoAnswerError       no frontend responded within the deadline
├── CertificateError    no frontend could be verified
├── ItemNotFoundError   a read named an unknown item
├── RejectedError       the store rejected a write
└── CursorInvalidError  a restore has invalidated the feed cursor
"""

from __future__ import annotations


class StoreError(Exception):
    """The store gave no usable answer."""


class NoAnswerError(StoreError):
    """No frontend answered within the deadline; the text has the last reason."""

    request_id = ""
    """The idempotency key of a write whose outcome is unknown."""


class CertificateError(StoreError):
    """No frontend could be verified, so this call changed nothing. The text has the remedy."""


class ItemNotFoundError(StoreError):
    """A read named an item that the store does not have."""


class RejectedError(StoreError):
    """A write changed nothing. `item` is the offending item, if the store names one."""

    def __init__(self, message: str, reason: str = "", item: str = "", status: int = 0) -> None:
        super().__init__(message)
        self.reason, self.item, self.status = reason, item, status


class CursorInvalidError(StoreError):
    """The cursor belongs to another history. Discard derived state and read from the start."""
