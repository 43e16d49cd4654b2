"""Tracks why this process has no connection to a peer, and warns once if that lasts.

A connector cannot give the warning itself, because a DNS lookup whose packets are dropped blocks
its thread for up to a minute. One more thread therefore watches all connectors. It sleeps while
they are connected.
"""

import contextlib
import socket
from collections.abc import Callable, Mapping, Sequence
from typing import Final

from emporium.core.contracts.health.absence import Absence, explain
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.config.setting_kinds import Address
from emporium.core.ops.telemetry import logs
from emporium.core.ops.ticker import Ticker

PATIENCE_MS: Final = 10_000.0
"""A shorter absence is normal while processes start, and is not reported."""
WARN_MS: Final = 30_000.0
"""The log waits this long, unless DNS may be broken: a pod that needs a volume often starts more
than `PATIENCE_MS` after the others."""
SLOW_LOOKUP_MS: Final = 2_000.0
"""A lookup that takes this long has lost a packet. The error code would not show that: a resolver
that does not know a name may also report a temporary failure."""
REVIEW_MS: Final = 1_000.0
_IDLE_MS: Final = 3_600_000.0

_log = logs.logger("streams")
_watches: set[AbsenceWatch] = set()


class Attempts:
    """The attempts to connect to one address. One thread writes, and any thread may read."""

    def __init__(self, address: tuple[str, int]) -> None:
        self.address = address
        self.absent_since: float | None = None  # None before the start, and while connected
        self.lookup_since: float | None = None
        self.failure: Absence | None = None  # of the last attempt

    def open(self, timeout_s: float, cancelled: Callable[[], bool]) -> socket.socket:
        """Do what `socket.create_connection` does, and record the step that fails. No connection is
        made if `cancelled` holds after the lookup. Raises OSError, and ValueError for a malformed
        host name."""
        problem = OSError("closed locally")
        for family, kind, protocol, _, address in self._look_up():
            if cancelled():
                break
            try:
                with contextlib.ExitStack() as on_error:
                    connection = on_error.enter_context(socket.socket(family, kind, protocol))
                    connection.settimeout(timeout_s)
                    connection.connect(address)
                    on_error.pop_all()
                    return connection
            except OSError as error:
                problem = error
        refused = isinstance(problem, ConnectionRefusedError)
        self.failure = Absence.REFUSED if refused else Absence.NO_RESPONSE
        raise problem

    def _look_up(self) -> Sequence[tuple[int, int, int, str, tuple[object, ...]]]:
        self.lookup_since = began = SYSTEM.now_ms()
        try:
            return socket.getaddrinfo(*self.address, type=socket.SOCK_STREAM)
        except OSError, ValueError:
            slow = SYSTEM.now_ms() - began >= SLOW_LOOKUP_MS
            self.failure = Absence.NO_DNS if slow else Absence.UNRESOLVED
            raise
        finally:
            self.lookup_since = None

    def lasting_absence(self, now: float, lasting_ms: float) -> Absence | None:
        """Why there has been no connection for `lasting_ms`; None if there was one."""
        absent_since, lookup_since = self.absent_since, self.lookup_since
        if absent_since is None or now - absent_since < lasting_ms:
            return None
        hangs = lookup_since is not None and now - lookup_since >= SLOW_LOOKUP_MS
        return Absence.NO_DNS if hangs else self.failure


class AbsenceWatch:
    """Warns once per peer and cause, and again only after that peer has been connected."""

    def __init__(self, peers: Mapping[str, Attempts]) -> None:
        """`peers` are keyed by process name."""
        self.peers = peers
        self._required = {name: each for name, each in peers.items() if _is_required(name)}
        self._warned: dict[str, set[Absence]] = {}
        self._ticker = Ticker("absences", self._review)

    def start(self) -> None:
        """Start watching, and contribute to `current`."""
        _watches.add(self)
        self._ticker.start()

    def stop(self) -> None:
        """Undo `start`."""
        _watches.discard(self)
        self._ticker.stop()

    def connected(self, name: str) -> None:
        """Report that a peer has a stream."""
        if self._warned.pop(name, None):
            _log.info("connected to %s", name)

    def lost(self) -> None:
        """Report that a stream has ended."""
        self._ticker.wake()

    def _review(self) -> float:
        now, news = SYSTEM.now_ms(), dict[Absence, list[str]]()
        causes = {each.lasting_absence(now, PATIENCE_MS) for each in self._required.values()}
        lacks_dns = Absence.NO_DNS in causes or causes == {Absence.UNRESOLVED}
        for name, attempts in self._required.items():
            cause = attempts.lasting_absence(now, PATIENCE_MS if lacks_dns else WARN_MS)
            if cause and cause not in self._warned.get(name, ()):
                self._warned.setdefault(name, set()).add(cause)
                news.setdefault(cause, []).append(name)
        for cause, names in news.items():
            example = logs.fields(address=str(Address(*self.peers[names[0]].address)))
            _log.warning("%s", explain(dict.fromkeys(names, cause)), extra=example)
        waiting = any(each.absent_since is not None for each in self._required.values())
        return self._ticker.until_next(REVIEW_MS) if waiting else _IDLE_MS


def current() -> dict[str, Absence]:
    """The peers to which this process has long had no connection, by name."""
    now = SYSTEM.now_ms()
    peers = (peer for watch in tuple(_watches) for peer in watch.peers.items())
    return {name: why for name, each in peers if (why := each.lasting_absence(now, PATIENCE_MS))}


def explained(reason: str) -> str:
    """Add the absent peers to the `reason` for which this process is not ready."""
    absent = {name: cause for name, cause in current().items() if _is_required(name)}
    return f"{reason}. {explain(absent)}" if absent else reason


def _is_required(name: str) -> bool:
    """No process needs a frontend, and an autoscaler leaves most of their addresses unused."""
    return not name.startswith("frontend-")
