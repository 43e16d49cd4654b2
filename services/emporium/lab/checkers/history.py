"""Records the history of all clients: each operation with its invocation and response times.

Times are nanoseconds on one process's monotonic clock, so all clients of a history must be threads
of that process. A purchase and its retries under one idempotency key are one operation, which lasts
from the first attempt until a definite response. A scenario's history is saved as JSON lines next
to its report.
"""

import dataclasses
import json
import threading
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from emporium.client.orders import BUY, READ, RESTOCK, SELL

OK, REFUSED, UNKNOWN = "ok", "refused", "unknown"
KINDS = (READ, BUY, SELL, RESTOCK, "confirm", "cancel", "retry")
OUTCOMES = (OK, REFUSED, UNKNOWN)


def now_ns() -> int:
    """Return the monotonic time in nanoseconds, with which all operations are timestamped."""
    return time.monotonic_ns()


@dataclass(frozen=True, slots=True)
class Operation:
    """A client's request, with its times and outcome. A successful read sets `stock`. A successful
    buy or sell sets the order `number`, unless the response has none (the bookstore's `/buy`)."""

    process: str
    kind: str
    item: str
    invoked: int
    returned: int | None  # None if no response arrived
    outcome: str
    request_id: str = ""
    quantity: int = 1
    number: int = 0
    stock: int = -1
    commit_index: int = -1
    cached: bool = False
    repeated: bool = False
    reason: str = ""  # why the request was rejected, or why its outcome is unknown
    # The arguments of a write, and the fields of the client's result. The checker for carts and
    # holds (`shop.py`) needs them.
    request: Mapping[str, Any] = field(default_factory=dict, compare=False, repr=False)
    response: Mapping[str, Any] = field(default_factory=dict, compare=False, repr=False)

    def __post_init__(self) -> None:
        """Raise ValueError for an invalid record."""
        if self.kind not in KINDS or self.outcome not in OUTCOMES:
            raise ValueError(f"invalid operation kind or outcome: {self.kind} {self.outcome}")
        if self.returned is not None and self.returned < self.invoked:
            raise ValueError("an operation cannot return before it is invoked")

    @property
    def acknowledged(self) -> bool:
        """Whether this is a purchase that the store acknowledged."""
        return self.kind in (BUY, SELL) and self.outcome == OK


class Recorder:
    """Collects a history; all threads may record into it."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._operations: list[Operation] = []

    def record(self, operation: Operation) -> None:
        """Add one operation that has ended or was given up."""
        with self._lock:
            self._operations.append(operation)

    def operations(self) -> list[Operation]:
        """All operations so far, sorted by invocation time."""
        with self._lock:
            copy = list(self._operations)
        return sorted(copy, key=lambda operation: operation.invoked)

    def __len__(self) -> int:
        with self._lock:
            return len(self._operations)


# JSON keys that differ from the field names.
_KEYS = {"request": "_request", "response": "_response"}
_FIELDS = {key: name for name, key in _KEYS.items()}


def write(path: Path, operations: Iterable[Operation]) -> None:
    """Write a history, one JSON object per line."""
    names = [each.name for each in dataclasses.fields(Operation)]
    with path.open("w", encoding="utf-8") as file:
        for operation in operations:
            values = {_KEYS.get(name, name): getattr(operation, name) for name in names}
            file.write(json.dumps(values) + "\n")


def read(path: Path) -> list[Operation]:
    """Read a history. Raises ValueError, naming the line."""
    operations = []
    with path.open(encoding="utf-8") as file:
        for number, line in enumerate(file, 1):
            try:
                values = dict(**json.loads(line))
                fields = {_FIELDS.get(key, key): value for key, value in values.items()}
                operations.append(Operation(**fields))
            except (TypeError, ValueError) as error:
                raise ValueError(f"{path}, line {number}: {error}") from error
    return operations
