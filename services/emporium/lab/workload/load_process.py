"""Runs `emporium load` against a local store, as a child process of `emporium up`."""

import subprocess
import sys
import threading
from typing import Final

from emporium.local.errors import LocalError
from emporium.local.launcher import Launcher

MOST_CLIENTS: Final = 64
STOP_S: Final = 3.0


class LoadProcess:
    """Manages at most one load generator process."""

    def __init__(self, launcher: Launcher) -> None:
        self._launcher = launcher
        self._lock = threading.Lock()
        self._clients = 0
        self._process: subprocess.Popen[bytes] | None = None

    @property
    def clients(self) -> int:
        """The load generator's number of clients, or 0 if it is not running."""
        running = self._process is not None and self._process.poll() is None
        return self._clients if running else 0

    def run(self, clients: int) -> None:
        """Restart the load with this number of clients, unless the number is unchanged. 0 stops the
        load. Raises LocalError."""
        if not 0 <= clients <= MOST_CLIENTS:
            raise LocalError(f"clients must be an integer from 0 to {MOST_CLIENTS}, got {clients}")
        with self._lock:
            if clients == self.clients:
                return
            if self._process is not None:
                self._process.terminate()
                try:
                    self._process.wait(STOP_S)
                except subprocess.TimeoutExpired:
                    self._process.kill()
                    self._process.wait()
            self._clients, self._process = clients, None
            if clients:
                self._process = self._start(clients)

    def _start(self, clients: int) -> subprocess.Popen[bytes]:
        folder = self._launcher.folder
        command = [sys.executable, "-m", "emporium", "load", "--clients", str(clients)]
        with folder.log("load").open("ab") as log:
            return subprocess.Popen(
                [*command, "--restock", "--data", str(folder.root)],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )
