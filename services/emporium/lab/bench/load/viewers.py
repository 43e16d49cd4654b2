"""Measures a frontend's CPU time, memory and event delay with many cluster event streams open.

Each viewer is a socket that reads the stream as the web UI does. The store has no other load.
"""

import contextlib
import selectors
import socket
import time
from collections.abc import Callable, Iterator
from typing import Final

from emporium.core.ops.telemetry.scrape import read_metrics
from emporium.lab.bench import systems_under_test
from emporium.lab.bench.large_stores.scale import ScaleFigure
from emporium.lab.bench.measuring import Aim
from emporium.lab.bench.profiling.process_costs import during
from emporium.lab.cluster.local import LocalCluster
from emporium.local.errors import LocalError

FRONTEND: Final = "frontend-0"
IDLE, MOST = 100, 500
IDLE_S = 20.0
PATIENCE_S: Final = 30.0
MIB: Final = 1 << 20
SHARE: Final = Aim(5.0, "<= 5 % of a core", most=True)
BOUND: Final = Aim(64.0, "<= 64 MiB", most=True)
ASK: Final = b"GET /v1/cluster/events HTTP/1.1\r\nHost: %b\r\n\r\n"
FIRST: Final = b"event: cluster\ndata: "
CHANGE: Final = b'"what":"silent","role":"catalog","id":%d'


class Audience:
    """Viewers of one frontend, read by one thread."""

    def __init__(self, address: str, count: int) -> None:
        """Open `count` event streams. Raises OSError."""
        host, _, port = address.rpartition(":")
        self._selector = selectors.DefaultSelector()
        # The last bytes read from each socket, because the text that `read` looks for may be split
        # across two reads.
        self._tails: dict[socket.socket, bytes] = {}
        for _ in range(count):
            sock = socket.create_connection((host, int(port)), PATIENCE_S)
            sock.sendall(ASK % address.encode())
            sock.settimeout(0)
            self._selector.register(sock, selectors.EVENT_READ, sock)
            self._tails[sock] = b""

    def read(self, seconds: float, words: bytes = b"") -> list[float]:
        """Read for `seconds`, or until every viewer has received `words`. Returns the sorted times
        of receipt, in seconds on the monotonic clock. Raises LocalError if a stream ends."""
        seen: dict[object, float] = {}
        end = time.monotonic() + seconds
        while (now := time.monotonic()) < end and len(seen) < len(self._tails):
            for key, _ in self._selector.select(min(end - now, 0.25)):
                sock: socket.socket = key.data
                data = sock.recv(1 << 16)
                if not data:
                    raise LocalError("the frontend closed an event stream")
                if words and words in self._tails[sock] + data:
                    seen.setdefault(sock, time.monotonic())
                self._tails[sock] = data[-len(words) :] if words else b""
        return sorted(seen.values())

    def everybody_sees(self, words: bytes) -> tuple[float, float]:
        """The times at which the first and the last viewer receive `words`. Raises LocalError."""
        times = self.read(PATIENCE_S, words)
        if len(times) < len(self._tails):
            raise LocalError(
                f"only {len(times)} of {len(self._tails)} viewers received {words.decode()!r}"
            )
        return times[0], times[-1]

    def close(self) -> None:
        """Disconnect all viewers."""
        self._selector.close()
        for sock in self._tails:
            sock.close()


def measure(progress: Callable[[str], None]) -> Iterator[ScaleFigure]:
    """Measure one frontend of a fresh store of 3 replicas. Raises LocalError."""
    progress("Viewers: starting a store")
    with systems_under_test.store(3, "off") as cluster:
        address = systems_under_test.frontends_of(cluster)[0]
        alone = _cpu_share(cluster, lambda: time.sleep(IDLE_S))
        progress(f"  {IDLE} viewers for {IDLE_S:g} s")
        with contextlib.closing(Audience(address, IDLE)) as viewers:
            viewers.everybody_sees(FIRST)
            watched = _cpu_share(cluster, lambda: viewers.read(IDLE_S))
        yield ScaleFigure(
            "CPU of a frontend without viewers",
            alone,
            "% of a core",
            label="CPU usage without viewers",
        )
        yield ScaleFigure(
            f"CPU of {IDLE} idle viewers, beyond that",
            watched - alone,
            "%",
            SHARE,
            label=f"additional CPU usage with {IDLE} idle viewers",
        )
        progress(f"  {MOST} viewers")
        before, began = _memory(cluster), time.monotonic()
        with contextlib.closing(Audience(address, MOST)) as viewers:
            _, last = viewers.everybody_sees(FIRST)
            yield ScaleFigure(
                f"{MOST} connect, until all see the cluster",
                last - began,
                "s",
                label=f"time until {MOST} new viewers have the first event",
            )
            backup = cluster.launcher.plan.of("catalog")[-1]
            cluster.kill(backup.name)
            first, last = viewers.everybody_sees(CHANGE % backup.replica)
            yield ScaleFigure(
                "a change, from the first viewer to the last",
                last - first,
                "s",
                label="event delay between the first and last viewer",
            )
            more = (_memory(cluster) - before) / MIB
            yield ScaleFigure(
                f"memory of {MOST} viewers",
                more,
                "MiB",
                BOUND,
                label=f"additional memory with {MOST} viewers",
            )


def _cpu_share(cluster: LocalCluster, work: Callable[[], object]) -> float:
    """The frontend's CPU time while `work` runs, in % of a core."""
    used, seconds = during(cluster, work)
    return used[FRONTEND].cpu_ms / seconds / 10


def _memory(cluster: LocalCluster) -> float:
    """The frontend's resident memory, in bytes."""
    health = next(each.health for each in cluster.members() if each.name == FRONTEND)
    return read_metrics(health)["process_resident_memory_bytes"]
