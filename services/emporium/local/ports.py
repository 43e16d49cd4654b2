"""Checks whether local ports are free, finds their owners, and allocates blocks of free ports."""

import atexit
import contextlib
import errno
import os
import socket
import threading
from collections import deque
from collections.abc import Iterable, Sequence

import psutil

from emporium.local.errors import LocalError
from emporium.local.processes import command_of

FIRST, LAST = 11_000, 29_000
"""The ports of temporary stores: above the default ports of a store, and below the ports that
systems use for outgoing connections (from 32768 on Linux, 49152 on macOS)."""
USES = 3_000
"""The ports from `FIRST` to `LAST` are divided into spans of this size. Each span has 1,000 public
ports, followed by the matching internal ports and health ports."""
BLOCK, BLOCKS = 100, 5
"""A block is the `BLOCK` consecutive public ports for one store, and a range is `BLOCKS`
consecutive blocks. A process locks a range by binding the last port of the range's first block."""
RANGES = [
    base + beginning
    for base in range(FIRST, LAST, USES)
    for beginning in range(0, USES // 3, BLOCK * BLOCKS)
]


def is_free(host: str, port: int) -> bool:
    """Whether a server could listen on the port now. Connections in TIME_WAIT don't count."""
    return _bind_error(host, port) is None


def refusal(host: str, port: int) -> str:
    """The reason why a server cannot listen on the port, or an empty string if it can."""
    error = _bind_error(host, port)
    if error is None:
        return ""
    if isinstance(error, PermissionError):
        return f"is privileged: user ID {os.geteuid()} may not listen on it"
    if error.errno == errno.EADDRINUSE:
        return f"is in use by {owner(port) or 'another program'}"
    return f"cannot be bound on {host}: {error.strerror}"


def _socket_for(host: str) -> socket.socket:
    return socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, socket.SOCK_STREAM)


def _bind_error(host: str, port: int) -> OSError | None:
    try:
        with _socket_for(host) as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            probe.bind((host, port))
    except OSError as error:
        return error
    return None


class PortBlocks:
    """Allocates blocks of free ports to the stores that this process starts.

    Another process could take a free port before a store's server has started and listens on it, or
    while that server is down. Each process therefore locks whole ranges for its lifetime, by
    keeping one port of each range bound. It hands out its blocks round-robin, so a block is reused
    as late as possible.
    """

    def __init__(self, ranges: Sequence[int] = (), size: int = BLOCK, count: int = BLOCKS) -> None:
        """`ranges` (default: RANGES) lists the first port of each range. A range has `count` blocks
        of `size` ports."""
        self._ranges, self._size, self._count = ranges, size, count
        self._locks: list[socket.socket] = []
        self._bases: deque[int] = deque()
        self._mutex = threading.Lock()

    def free_base(self, host: str, offsets: Iterable[int]) -> int:
        """A base port for which every base + offset is free. Raises LocalError if there is none."""
        needed = list(offsets)
        with self._mutex:
            while True:
                for _ in range(len(self._bases)):
                    base = self._bases[0]
                    self._bases.rotate(-1)
                    if all(is_free(host, base + offset) for offset in needed):
                        return base
                self._lock_range(host)

    def close(self) -> None:
        """Unlock all ranges."""
        for lock in self._locks:
            lock.close()

    def _lock_range(self, host: str) -> None:
        """Lock one more range. Raises LocalError when all are locked."""
        for first in self._ranges or RANGES:
            lock = _socket_for(host)
            try:
                lock.bind((host, first + self._size - 1))
            except OSError:
                lock.close()
                continue
            self._locks.append(lock)
            self._bases.extendleft(first + self._size * n for n in reversed(range(self._count)))
            return
        raise LocalError("no block of free ports was found on this machine")


_blocks = PortBlocks()
atexit.register(_blocks.close)


def free_base(host: str, offsets: Iterable[int]) -> int:
    """A base port, reserved for this process, with every base + offset free. Raises LocalError."""
    return _blocks.free_base(host, offsets)


def owner(port: int) -> str:
    """The process that listens on the port, as `pid 123 (command)`; empty if it is unknown."""
    pid = _owner_pid(port)
    if pid is None:
        return ""
    command = " ".join(command_of(pid).split())
    return f"pid {pid} ({command[:80]})" if command else f"pid {pid}"


def _owner_pid(port: int) -> int | None:
    """The lowest pid that listens on the port. Processes are queried individually, because psutil's
    system-wide list needs root on macOS, and attributes a shared socket to a worker instead of its
    master."""
    for process in psutil.process_iter():
        with contextlib.suppress(psutil.Error, OSError):
            for each in process.net_connections("tcp"):
                if each.status == psutil.CONN_LISTEN and each.laddr.port == port:
                    return process.pid
    return None
