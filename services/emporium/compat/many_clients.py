"""Keeps `emporium.bench.many_clients` working: runs the load generator in `overload` mode."""

from __future__ import annotations

import socket
import time
from typing import NamedTuple

from emporium._lab.workload import generator
from emporium._lab.workload.connection import READ_BYTES, encode, parse
from emporium._lab.workload.generator import ManyClients, RequestSequence

__all__ = ["GENERATOR_OF_MANY", "LoadAnswer", "LoadClient", "ManyClients", "main"]

ANSWER_S, PAUSE_S = generator.TIMEOUT_S, generator.RECONNECT_S
GENERATOR_OF_MANY = "emporium.bench.many_clients"


class LoadAnswer(NamedTuple):
    """A response's status and `Retry-After`, and whether it closes the connection."""

    status: int
    pause_s: float
    closes: bool


class LoadClient:
    """A blocking HTTP connection for load tests, whose caller polls `socket` for responses. Its
    methods raise OSError."""

    def __init__(self, address: tuple[str, int], requests: RequestSequence) -> None:
        self.began = 0.0
        self._address = address
        self._requests = requests
        self._received = b""
        self.socket = socket.create_connection(address, ANSWER_S)

    def connect(self) -> None:
        """Reconnect after `close`."""
        if self.socket.fileno() < 0:
            self.socket = socket.create_connection(self._address, ANSWER_S)

    def close(self) -> None:
        """Close the connection."""
        self.socket.close()

    def send(self) -> None:
        """Send the next request."""
        self.began, self._received = time.monotonic(), b""
        self.socket.sendall(encode(self._requests.next(), "{}:{}".format(*self._address)))

    def receive(self) -> LoadAnswer | None:
        """Read from the socket once. Returns the response, or None while it is incomplete."""
        data = self.socket.recv(READ_BYTES)
        self._received += data
        response = parse(self._received, ended=not data)
        if response is None:
            return None
        self._received = b""
        return LoadAnswer(response.status, response.retry_after_s, response.closes)


def main() -> None:
    """Read a load generator task as JSON from standard input, and run it."""
    generator.main("overload")


if __name__ == "__main__":
    main()
