"""Runs a shop only through a checkout's command line and HTTP API, so any commit can be timed."""

import http.client
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlencode

import msgspec

from emporium.core.ops.random_ids import new_request_id
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.layout import HOST
from tests.support.waiting import eventually

PATIENCE_S: Final = 120


class Store:
    """A shop with default settings. Methods raise LocalError."""

    def __init__(self, checkout: Path, data: Path, port: int) -> None:
        self.checkout, self.data, self.port = checkout, data, port
        self.address = f"{HOST}:{port}"
        self._up: subprocess.Popen[bytes] | None = None

    @property
    def token(self) -> str:
        """The operator token."""
        return StoreFolder(self.data).token()

    @property
    def headers(self) -> dict[str, str]:
        """The headers of every request."""
        return {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}

    def _options(self, **variables: str) -> dict[str, Any]:
        inherited = {k: v for k, v in os.environ.items() if not k.startswith("EMPORIUM_")}
        own = {"PYTHONPATH": str(self.checkout / "services"), "EMPORIUM_STORE_DIR": str(self.data)}
        return {"env": inherited | own | variables, "cwd": self.data.parent}

    def python(self, *arguments: str | Path, **variables: str) -> str:
        """Run Python with the checkout's package, and return its output."""
        command, options = [sys.executable, *arguments], self._options(**variables)
        done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
        if done.returncode:
            raise LocalError(f"exit code {done.returncode}: {(done.stderr or done.stdout)[-500:]}")
        return done.stdout

    def run(self, *arguments: str) -> str:
        """Run an `emporium` command, and return its output."""
        return self.python("-m", "emporium", *arguments)

    def spawn(self, *arguments: str | Path, **variables: str) -> subprocess.Popen[bytes]:
        """Like `python`, but in the background, with its output in a log."""
        with (self.data.parent / "background.log").open("ab") as log:
            options = self._options(**variables)
            return subprocess.Popen([sys.executable, *arguments], stdout=log, stderr=log, **options)

    def start(self, *options: str) -> None:
        """Run `emporium up`, and return when the store has sold a unit of the item `probe`."""
        up = self._up = self.spawn("-m", "emporium", "up", "--port", str(self.port), *options)

        def sells() -> bool:
            if up.poll() is not None:
                raise LocalError((self.data.parent / "background.log").read_text()[-1_000:])
            return self.responds("/v1/orders", {"item": "probe", "quantity": 1})

        eventually(sells, "the store sells", PATIENCE_S)

    def stop(self) -> None:
        """Stop the store as Ctrl-C does, if it runs."""
        if self._up:
            self._up.send_signal(signal.SIGTERM)
            self._up.wait(PATIENCE_S)

    @contextmanager
    def connect(self) -> Iterator[Connection]:
        """Open a keep-alive connection to the first frontend."""
        with closing(http.client.HTTPConnection(HOST, self.port, timeout=PATIENCE_S)) as opened:
            yield Connection(opened, self.headers)

    def responds(self, path: str, body: object = None) -> bool:
        """Whether one attempt of a request succeeds."""
        try:
            with self.connect() as connection:
                connection.send(path, body)
        except LocalError, OSError, http.client.HTTPException:
            return False
        return True


class Connection:
    """Sends requests one after another. Methods raise LocalError."""

    def __init__(self, opened: http.client.HTTPConnection, headers: dict[str, str]) -> None:
        self._opened, self._headers = opened, headers

    def send(self, path: str, body: object = None) -> bytes:
        """GET `path`, or POST `body` to it, and return the body of the response."""
        if body is None:
            self._opened.request("GET", path, None, self._headers)
        else:
            headers = self._headers | {"Idempotency-Key": new_request_id()}
            self._opened.request("POST", path, msgspec.json.encode(body), headers)
        response = self._opened.getresponse()
        received = response.read()
        if response.status >= http.HTTPStatus.MULTIPLE_CHOICES:
            raise LocalError(f"{path}: {response.status} {received[:300].decode()}")
        return received

    def count(self, route: str, **query: object) -> int:
        """The number of `listed` entries."""
        return sum(1 for _ in self.listed(route, **query))

    def listed(self, route: str, **query: object) -> Iterator[Any]:
        """Yield the entries on all pages of `/v1/orders` or `/v1/items`."""
        while True:
            page = msgspec.json.decode(self.send(f"/v1/{route}?{urlencode(query)}"))
            yield from page[route]
            if not page["next"]:
                return
            query["after"] = page["next"]
