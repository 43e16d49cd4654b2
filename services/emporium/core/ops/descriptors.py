"""Divides the process's file descriptors among the kinds of connections.

The limit (`ulimit -n`) is raised as far as useful and then divided, so that no kind of connection
can starve another. The journal, the logs and the peer streams keep their share under any load.
Other shortages (the system-wide file table, memory, threads) do not end the process: the accepting
thread pauses briefly and continues.
"""

import contextlib
import errno
import resource
from dataclasses import dataclass
from typing import Final

USEFUL: Final = 12_288
"""The limit to request, which is more descriptors than a process can use."""
RESERVED: Final = 80
"""Descriptors for the interpreter, journal, logs, listeners, pollers, outgoing streams and probes:
about 50, plus a margin."""
LEAST: Final = 192
"""The minimum descriptor limit. A lower limit would leave too few for clients."""
MOST_PUBLIC: Final = 11_000
"""The maximum public connections: enough for all queued requests (`EMPORIUM_WAITING_REQUESTS`),
event stream viewers and long polls."""
MOST_VIEWERS: Final = 500
PASSING: Final = frozenset({errno.EAGAIN, errno.EWOULDBLOCK, errno.ECONNABORTED, errno.EINTR})
"""Transient errors of accept(2), such as a connection that has already ended."""
REST_MS: Final = 50.0
"""How long to stop accepting connections after an error of accept(2) that is not in `PASSING`. Such
an error means that a resource, such as descriptors or memory, has run out."""


@dataclass(frozen=True, slots=True)
class Shares:
    """How many connections of each kind may be open at the same time."""

    public: int
    streams: int  # authenticated connections on the internal port
    strangers: int  # unauthenticated connections on the internal port
    health: int

    @property
    def viewers(self) -> int:
        """The number of public connections that may watch the cluster event stream. The others
        remain available for requests."""
        return min(self.public // 2, MOST_VIEWERS)

    @property
    def long_polls(self) -> int:
        """The number of public connections that may wait for the event feed."""
        return min(self.public // 4, MOST_VIEWERS)


def raise_limit() -> int:
    """Raise the soft limit of open files as far as useful and allowed, and return it."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = USEFUL if hard == resource.RLIM_INFINITY else min(hard, USEFUL)
    if soft != resource.RLIM_INFINITY and soft < wanted:
        # A sandbox may forbid raising even the soft limit.
        with contextlib.suppress(OSError, ValueError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
    return limit()


def limit() -> int:
    """How many files this process may have open."""
    soft = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
    return USEFUL if soft == resource.RLIM_INFINITY else soft


def shares(of: int | None = None) -> Shares:
    """Divide `of` descriptors, by default this process's limit, among the connection kinds."""
    spare = max((limit() if of is None else of) - RESERVED, 0)
    streams = min(max(spare // 4, 24), 256)
    strangers = min(max(spare // 8, 12), 64)
    health = min(max(spare // 16, 8), 32)
    public = min(max(spare - streams - strangers - health, 0), MOST_PUBLIC)
    return Shares(public, streams, strangers, health)
