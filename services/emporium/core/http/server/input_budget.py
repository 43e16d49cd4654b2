"""Bounds the memory of all requests that a process is receiving or serving.

Each connection has a small allowance. Any memory beyond it is a *loan* from a shared budget.
"""

from typing import ClassVar, Final, Protocol

from emporium.core.http.server import batch_bodies
from emporium.core.http.server.malformed import RequestRefused
from emporium.core.ops.clock import Clock

SLOW_MS: Final = 1_000.0
"""When memory is short, a request that has been arriving for this long is rejected to make room."""
SMALL_LOAN_BYTES: Final = 8 * 1024
"""A quarter of the budget is reserved for loans up to this size, such as a browser's requests."""


class Borrower(Protocol):
    """The part of a connection that the budget uses."""

    def reject(self, refused: RequestRefused) -> None:
        """Reject the unfinished request, and release its memory."""


class InputBudget:
    """Lends memory to connections from the process-wide budget, `batch_bodies.PROCESS`."""

    ALLOWANCE: ClassVar[int] = 3 * 1024
    """The bytes that each connection may use without a loan. A typical order request from a shop's
    backend fits."""

    def __init__(self, clock: Clock) -> None:
        self._clock, self._reserved = clock, batch_bodies.PROCESS.free // 4
        self._unfinished: dict[Borrower, float] = {}  # when each began to borrow, oldest first

    def resize(self, borrower: Borrower, held: int, size: int, *, unfinished: bool) -> int | None:
        """Resize a connection's loan, currently `held` bytes, so that it can buffer `size` bytes in
        total. `unfinished` means that its request is still arriving. Returns the new size of the
        loan, or None if the budget is exhausted."""
        budget, needed, now = (
            batch_bodies.PROCESS,
            max(size - self.ALLOWANCE, 0),
            self._clock.now_ms(),
        )
        if unfinished and needed:
            self._unfinished.setdefault(borrower, now)
        else:
            self._unfinished.pop(borrower, None)
        reserved = self._reserved if needed > SMALL_LOAN_BYTES else 0
        while needed > held and needed - held > budget.free - reserved:
            oldest, since = next(iter(self._unfinished.items()), (borrower, now))
            if oldest is borrower or now - since < SLOW_MS:
                self._unfinished.pop(borrower, None)
                return None
            del self._unfinished[oldest]
            oldest.reject(RequestRefused(503, "the request is too slow, and memory is short"))
        budget.free -= needed - held
        return needed
