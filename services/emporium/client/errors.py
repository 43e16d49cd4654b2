"""The errors that the clients raise.

StoreError
├── NoAnswerError       no frontend responded within the deadline
├── CertificateError    no frontend could be verified
├── ItemNotFoundError   a read named an unknown item
├── RejectedError       the store rejected a write
└── CursorInvalidError  a restore has invalidated the feed cursor
"""


class StoreError(Exception):
    """The base class of the client's errors. It is raised directly if a read is rejected, or if the
    response is not the store's. `status` is the HTTP status of the store's rejection, or 0."""

    status = 0

    def __init__(self, *args: object, status: int = 0) -> None:
        super().__init__(*args)
        if status:  # do not overwrite a subclass's own `status` with 0
            self.status = status


class NoAnswerError(StoreError):
    """No frontend responded in time. If a write may have succeeded, `request_id` is the key to
    retry with. If `status` is set, the store rejected the last attempt as invalid, so correct the
    cause first."""

    request_id = ""


class CertificateError(StoreError):
    """No frontend passed verification against `ca_file`, so this call changed nothing. Any method
    can raise it. Without `ca_file`, or if an earlier attempt reached a frontend, the result is
    `Unknown` or NoAnswerError instead."""


class ItemNotFoundError(StoreError):
    """A read named an item that the store does not have."""


class RejectedError(StoreError):
    """A write changed nothing. `reason` is a code such as `item_exists`, and `item` is the
    offending item, if the store names one."""

    def __init__(self, message: str, reason: str = "", item: str = "", status: int = 0) -> None:
        super().__init__(message, status=status)
        self.reason, self.item = reason, item


class CursorInvalidError(StoreError):
    """The cursor belongs to another history, for example after a restore. Discard the derived
    state, and read the feed from the start."""
