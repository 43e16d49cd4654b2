"""A load generator for hundreds of clients: one thread, kept connections, and little work for each
request, so that it takes little of the machine that it measures.

`python -m emporium.lab.workload.many_clients` reads a task, one JSON object, from standard input
and writes the result to standard output: `{"address": "127.0.0.1:8000", "requests_of": {"buy":
["1"]},
"clients": 512, "seconds": 3, "warm": 1}`. Each client sends its next request when it has the answer
to the last one. It waits as long as `Retry-After` says, and connects again when its connection was
closed. Answers within the first `warm` seconds aren't counted.
"""

from __future__ import annotations

import heapq
import json
import re
import selectors
import socket
import sys
import time
from collections import Counter
from typing import Any, NamedTuple

from emporium.lab.workload.generator import GOOD, RequestSequence

READ_BYTES = 64 * 1024
ANSWER_S = 10.0  # for the answers that are under way at the end
PAUSE_S = 0.02  # before a client connects again
_LENGTH = re.compile(rb"\r\ncontent-length: *(\d+)", re.IGNORECASE)
_RETRY = re.compile(rb"\r\nretry-after: *(\d+)", re.IGNORECASE)
_CLOSE = re.compile(rb"\r\nconnection: *close", re.IGNORECASE)


class LoadAnswer(NamedTuple):
    """An answer: its status, after how many seconds to send again, and whether the connection ends.
    Status 0: the connection ended without one."""

    status: int
    pause_s: float
    closes: bool


class LoadClient:
    """One client with its connection."""

    def __init__(self, address: tuple[str, int], requests: RequestSequence) -> None:
        """Connect. Raises OSError."""
        self.began = 0.0  # when the present request was sent, s
        self._host = f"{address[0]}:{address[1]}"
        self._address = address
        self._requests = requests
        self._received = b""
        self.socket = socket.create_connection(address, ANSWER_S)
        self._connected = True

    def connect(self) -> None:
        """Connect again, if the connection was closed. Raises OSError."""
        if not self._connected:
            self.socket = socket.create_connection(self._address, ANSWER_S)
            self._connected = True

    def close(self) -> None:
        """Close the connection."""
        self.socket.close()
        self._received, self._connected = b"", False

    def send(self) -> None:
        """Send the next request. Raises OSError."""
        method, path, body, headers = self._requests.next()
        lines = [f"{method} {path} HTTP/1.1", f"Host: {self._host}"]
        lines += [f"{name}: {value}" for name, value in headers.items()]
        lines += [f"Content-Length: {len(body)}"] if body else []
        self.began = time.monotonic()
        self.socket.sendall("\r\n".join([*lines, "", ""]).encode() + (body or b""))

    def receive(self) -> LoadAnswer | None:
        """A whole answer; None while more is to come. Raises OSError at the end of the
        connection."""
        data = self.socket.recv(READ_BYTES)
        if not data:
            raise ConnectionResetError
        self._received += data
        head, found, body = self._received.partition(b"\r\n\r\n")
        length = _LENGTH.search(head)
        if not found or (length is not None and len(body) < int(length[1])):
            return None
        self._received = b""
        retry = _RETRY.search(head)
        return LoadAnswer(
            int(head[9:12]), float(retry[1]) if retry else 0.0, bool(_CLOSE.search(head))
        )


class ManyClients:
    """The clients of one task."""

    def __init__(self, task: dict[str, Any]) -> None:
        """`task` as in the module's text. Raises OSError."""
        host, _, port = task["address"].rpartition(":")
        self._warm, self._seconds = float(task["warm"]), float(task["seconds"])
        self._counted_from = self._until = 0.0
        self._selector = selectors.DefaultSelector()
        self._latencies: list[float] = []
        self._statuses: Counter[int] = Counter()
        self._away: list[tuple[float, int, LoadClient]] = []  # a heap, by when each sends again
        self._clients = [
            LoadClient((host, int(port)), RequestSequence(task["requests_of"], number))
            for number in range(int(task["clients"]))
        ]

    def run(self) -> dict[str, Any]:
        """Latencies in ms of the good answers, and the number of answers by status; 0 stands for
        connections that ended without one. `cpu`: the part of a core that this process took."""
        began, used = time.monotonic(), time.process_time()
        self._counted_from = time.monotonic() + self._warm
        self._until = self._counted_from + self._seconds
        for client in self._clients:
            self._begin(client)
        while (now := time.monotonic()) < self._until or (
            now < self._until + ANSWER_S and self._selector.get_map()
        ):
            for key, _ in self._selector.select(PAUSE_S):
                self._answered(key.data)
            while self._away and self._away[0][0] <= now:
                self._return(heapq.heappop(self._away)[2])
        for client in self._clients:
            client.close()
        self._selector.close()
        return {
            "seconds": self._seconds,
            "latencies_ms": self._latencies,
            "cpu": (time.process_time() - used) / (time.monotonic() - began),
            "statuses": {str(status): count for status, count in self._statuses.items()},
        }

    def _begin(self, client: LoadClient) -> None:
        client.send()
        self._selector.register(client.socket, selectors.EVENT_READ, client)

    def _answered(self, client: LoadClient) -> None:
        try:
            answer = client.receive()
        except OSError:
            answer = LoadAnswer(0, PAUSE_S, closes=True)
        if answer is None:
            return
        now = time.monotonic()
        if self._counted_from <= now < self._until:
            self._statuses[answer.status] += 1
            if answer.status in GOOD:
                self._latencies.append(round((now - client.began) * 1000, 2))
        if now < self._until and not answer.closes and not answer.pause_s:
            client.send()
            return
        self._selector.unregister(client.socket)
        if answer.closes:
            client.close()
        if now < self._until:
            self._leave(client, now + answer.pause_s)

    def _leave(self, client: LoadClient, until: float) -> None:
        heapq.heappush(self._away, (until, id(client), client))

    def _return(self, client: LoadClient) -> None:
        try:
            client.connect()
            self._begin(client)
        except OSError:
            client.close()
            self._leave(client, time.monotonic() + PAUSE_S)


def main() -> None:
    """Do the task on standard input."""
    json.dump(ManyClients(json.loads(sys.stdin.readline())).run(), sys.stdout)


if __name__ == "__main__":
    main()
