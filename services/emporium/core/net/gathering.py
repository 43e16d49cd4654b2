"""Batches a thread's requests and responses for each peer into one frame.

A thread opts in with `gathered` or `gather_until`. There is no batching timer: the records are sent
as soon as the thread has finished the work that was ready.
"""

import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager
from typing import Final

SEPARATOR: Final = b"\n"  # between the records of a frame; never occurs in compact JSON
BATCH_BYTES: Final = 64 * 1024

Send = Callable[[Sequence[bytes]], object]


class _Thread(threading.local):
    bodies: dict[Send, list[bytes]] | None = None
    schedule: Callable[[Callable[[], None]], object] | None = None
    everything = False  # batch all records, not only requests and responses


_thread = _Thread()


def gather(send: Send, body: bytes) -> bool:
    """Buffer an encoded record for `send`. Returns False if this thread is not batching."""
    bodies = _thread.bodies
    if bodies is None:
        return False
    if not bodies and _thread.schedule is not None:
        _thread.schedule(_flush)
    bodies.setdefault(send, []).append(body)
    return True


class _Block:
    """A context manager for batching. It is a class because it runs in most iterations of a
    replica's main loop, and `contextlib.contextmanager` would cost several times as much."""

    def __init__(self, *, everything: bool) -> None:
        self._everything = everything

    def __enter__(self) -> None:
        self._outer = _thread.bodies, _thread.everything
        _thread.bodies = {}
        _thread.everything |= self._everything

    def __exit__(self, *_: object) -> None:
        try:
            _flush()
        finally:
            _thread.bodies, _thread.everything = self._outer


def gathered() -> AbstractContextManager[None]:
    """Batch requests and responses until the end of the `with` block."""
    return _Block(everything=False)


def all_gathered() -> AbstractContextManager[None]:
    """Like `gathered`, for records of every kind."""
    return _Block(everything=True)


def gathers_all() -> bool:
    """Whether this thread is within `all_gathered`."""
    return _thread.everything


def gather_until(schedule: Callable[[Callable[[], None]], object] | None) -> None:
    """Start batching in an event loop's thread, or stop if `schedule` is None. `schedule` is the
    loop's `call_soon`, so each batch is sent in the loop's next iteration."""
    _flush()
    _thread.bodies, _thread.schedule = None if schedule is None else {}, schedule


def joined(bodies: Sequence[bytes]) -> Iterator[bytes]:
    """Join encoded records, in order, into frame bodies of at most `BATCH_BYTES`. A larger record
    gets its own frame body."""
    first = size = 0
    for position, body in enumerate(bodies):
        size += len(body) + 1
        if size > BATCH_BYTES and position > first:
            yield SEPARATOR.join(bodies[first:position])
            first, size = position, len(body) + 1
    yield SEPARATOR.join(bodies[first:])


def _flush() -> None:
    bodies = _thread.bodies
    while bodies:
        # Flush the streams in order of first use, because a replica sends urgent messages first.
        send = next(iter(bodies))
        send(bodies.pop(send))
