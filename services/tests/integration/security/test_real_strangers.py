"""Strangers at every port of a real store that has few descriptors: it sells all the while."""

import contextlib
import selectors
import signal
import socket
import struct
import subprocess
import threading
from pathlib import Path
from typing import Self

import pytest

from emporium.client.http_client import Recorded
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.workload.store import Store
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.layout import Endpoint
from emporium.local.readiness import status_of, wait_until_serves
from tests.support.processes.up_process import Up, config_text
from tests.support.waiting import eventually

COUNTS = {"frontend": 1, "cache": 1, "catalog": 3, "order": 1}
FILES = 200
EACH = {0: 90, 1: 40, 2: 20}  # more than a process with so few files lets in, by port
WORDS = {
    0: b"GET / HTTP/1.1\r\n",
    1: struct.pack(">I", 4_000) + b'["Introduction",',
    2: b"GET /readyz HTTP/1.1\r\n",
}
SERVES_S = 60.0


class Crowd:
    """Strangers at all three ports of these processes; some are silent, others say a byte now and
    then, and whoever is sent away comes again."""

    def __init__(self, endpoints: tuple[Endpoint, ...]) -> None:
        self._stop = threading.Event()
        self._wanted = [
            (endpoint.host, port, kind, bool(number % 2))
            for endpoint in endpoints
            for kind, port in enumerate(endpoint.ports)
            for number in range(EACH[kind])
        ]
        self.came = 0
        self._thread = threading.Thread(target=self._run)

    def __enter__(self) -> Self:
        """They come."""
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        """They go."""
        self._stop.set()
        self._thread.join()

    def _run(self) -> None:
        with selectors.DefaultSelector() as selector:
            for stranger in self._wanted:
                self._come(selector, *stranger)
            while not self._stop.wait(0.5):
                for key in list(selector.get_map().values()):
                    self._go_on(selector, key)
            for key in list(selector.get_map().values()):
                assert isinstance(key.fileobj, socket.socket)
                key.fileobj.close()

    def _come(
        self, selector: selectors.BaseSelector, host: str, port: int, kind: int, talks: bool
    ) -> None:
        """A connect that waits for nobody: a dead process refuses it later on."""
        connection = socket.socket()
        connection.settimeout(0)
        connection.connect_ex((host, port))
        rest = iter(WORDS[kind] if talks else b"")
        selector.register(connection, selectors.EVENT_READ, (host, port, kind, talks, rest))
        self.came += 1

    def _go_on(self, selector: selectors.BaseSelector, key: selectors.SelectorKey) -> None:
        connection = key.fileobj
        assert isinstance(connection, socket.socket)
        *stranger, rest = key.data
        with contextlib.suppress(BlockingIOError):
            try:
                word = next(rest, None)
                if word is not None:
                    connection.send(bytes([word]))
                if connection.recv(4_096):
                    return
            except BlockingIOError:
                raise
            except OSError:
                pass
            selector.unregister(connection)
            connection.close()
            self._come(selector, *stranger)


@pytest.mark.full
def test_a_store_with_few_descriptors_sells_among_strangers(tmp_path: Path) -> None:
    """No process ends, probes are answered, a killed frontend and a killed replica come back."""
    config = tmp_path / "config"
    config.write_text(config_text(COUNTS))
    folder = StoreFolder(tmp_path / "data")
    prelude = ("/bin/sh", "-c", f'ulimit -n {FILES}; exec "$0" "$@"')
    up = Up("--data", str(folder.root), "--config", str(config), through=prelude)
    started: list[subprocess.Popen[bytes]] = []
    try:
        up.ready()
        launcher = Launcher.running(folder)
        before = launcher.keys()
        with Crowd(launcher.plan.endpoints) as crowd:
            eventually(lambda: crowd.came > 2 * sum(EACH.values()) * len(before), "a crowd")
            assert buy_some(folder) == [1, 2, 3]
            assert all(status_of(endpoint) for endpoint in launcher.plan.endpoints)
            assert launcher.keys() == before
            assert {launcher.state(name) for name in before} == {"up"}
            for name in ("frontend-0", "catalog-1"):
                launcher.kill(name, signal.SIGKILL)
                launcher.start(name)
                started.append(launcher.children[name])
                wait_until_serves(launcher, name, SERVES_S)
            assert buy_some(folder) == [4, 5, 6]
        assert {name for name, key in launcher.keys().items() if key != before[name]} == {
            "frontend-0",
            "catalog-1",
        }
        assert all(child.poll() is None for child in started)
        for name in before:  # the shares are small enough: nothing else ran short of descriptors
            log = folder.log(name).read_text()
            assert "Too many open files" not in log
        launcher.kill("frontend-0", signal.SIGKILL)  # skips its drain period
        assert up.stop() == 0
    finally:
        left = Launcher.recorded(folder)
        up.close(list(left.keys().values()) if left is not None else [])
        for child in started:
            child.wait(10)


def buy_some(folder: StoreFolder) -> list[int]:
    """Three purchases, each with its own connection; their numbers."""
    numbers = []
    for _ in range(3):
        store = Store(LocalCluster.running(folder).frontends())
        try:
            bought = store.buy("4")
            assert isinstance(bought, Recorded), bought
            numbers.append(bought.number)
        finally:
            store.close()
    return numbers
