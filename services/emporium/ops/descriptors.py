"""How many files and connections this process may have open, and how they are shared out.

The system's limit (`ulimit -n`) is raised as far as possible and then shared out, so that no kind
of connection can take the descriptors that another needs: the journal, the logs and the streams to
peers keep their part under any load. Other shortages (the system's own table, memory, threads) end
no process: the accepting thread waits for a moment and goes on.
"""

from __future__ import annotations

import contextlib
import errno
import resource
from dataclasses import dataclass
from typing import Final

USEFUL: Final = 12_288
"""More than a process can use."""
RESERVED: Final = 80
"""Interpreter, journal, logs, listeners, pollers, and the streams and probes that this process
opens: about 50, and some reserve."""
LEAST: Final = 192
"""With fewer, none would be left for clients."""
MOST_PUBLIC: Final = 11_000
"""Room for all requests that may wait (`EMPORIUM_WAITING_REQUESTS`), viewers and long polls."""
MOST_VIEWERS: Final = 500
PASSING: Final = frozenset({errno.EAGAIN, errno.EWOULDBLOCK, errno.ECONNABORTED, errno.EINTR})
"""Errors of accept(2) about one connection that has ended already."""
REST_MS: Final = 50.0
"""How long no connection is accepted after any other error of accept(2), which means a shortage."""


@dataclass(frozen=True, slots=True)
class Shares:
    """How many connections of each kind may be open at the same time."""

    public: int
    streams: int  # on the internal port, of peers that have proved who they are
    strangers: int  # on the internal port, of those that haven't yet
    health: int

    @property
    def viewers(self) -> int:
        """The number of public connections that may be viewers of events: the others are for
        requests."""
        return min(self.public // 2, MOST_VIEWERS)

    @property
    def long_polls(self) -> int:
        """The number of public connections that may wait for the event feed."""
        return min(self.public // 4, MOST_VIEWERS)


def raise_limit() -> int:
    """Raise the soft limit of open files as far as it is useful and allowed; the limit."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = USEFUL if hard == resource.RLIM_INFINITY else min(hard, USEFUL)
    if soft != resource.RLIM_INFINITY and soft < wanted:
        with contextlib.suppress(OSError, ValueError):  # a sandbox may forbid even that
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
    return limit()


def limit() -> int:
    """How many files this process may have open."""
    soft = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
    return USEFUL if soft == resource.RLIM_INFINITY else soft


def shares(of: int | None = None) -> Shares:
    """The limit (of this process where none is given), shared out."""
    spare = max((limit() if of is None else of) - RESERVED, 0)
    streams = min(max(spare // 4, 24), 256)
    strangers = min(max(spare // 8, 12), 64)
    health = min(max(spare // 16, 8), 32)
    public = min(max(spare - streams - strangers - health, 0), MOST_PUBLIC)
    return Shares(public, streams, strangers, health)
