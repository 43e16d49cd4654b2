"""The control server of `emporium up`, through which the web UI's frontends kill and start
processes, run a load generator, play lessons and save the cluster history.

It listens only on loopback, and requires the operator token, which the frontend has already
checked.

| request | |
|---|---|
| `GET /state?after=N` | waits until the state's version exceeds N, for at most ten seconds |
| `POST /processes` `{"action", "target"}` | `kill`, `start`, `pause` or `resume` one process |
| the same with `"when": "never"` | only checks the request |
| `POST /load` `{"clients"}` | sets the number of clients that buy and read |
| `POST /scenarios` `{"number", "reading_ms"}` | plays a lesson step by step |
| `POST /history` `{"at", "part"}` | extends the history, which the state has if N is 0 |
"""

import hmac
import json
import socketserver
import threading
from collections.abc import Callable, Mapping
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, Final

import msgspec

from emporium.core.ops.config.token_files import read_tokens
from emporium.lab.lessons.player import LessonPlayer
from emporium.lab.workload.load_process import LoadProcess
from emporium.local.errors import LocalError
from emporium.local.event_file import EventReader
from emporium.local.launcher import Launcher
from emporium.local.layout import HOST
from emporium.roles.frontend.monitor.saved_history import HistoryKeeper, SavedHistory

WAIT_S: Final = 10.0
STOP_POLL_S: Final = 0.25
MOST_BYTES: Final = 4_096
MAX_HISTORY_BYTES: Final = 16 * 2**20
REQUEST_TIMEOUT_S: Final = 15.0
_ACTION_PATHS: Final = ("/processes", "/scenarios", "/load", "/history")


class Control:
    """The state and the actions that the control server offers to frontends. Thread-safe."""

    def __init__(self, launcher: Launcher) -> None:
        self.load = LoadProcess(launcher)
        self.lessons = LessonPlayer(launcher, self.load, self._report_change)
        self.history = HistoryKeeper()
        self._launcher = launcher
        self._changed = threading.Condition()
        self._reader = EventReader(launcher.folder.events_file)
        self._states: dict[str, str] = {}
        self._clients = 0
        self._number = 0

    def stop(self) -> None:
        """Stop any lesson and the load."""
        self.lessons.stop()
        self.load.run(0)

    def operator_tokens(self) -> list[str]:
        """Return the valid operator tokens, or an empty list if their file is unreadable. Each call
        reads the file, because tokens can be rotated while `emporium up` runs."""
        try:
            return read_tokens(self._launcher.folder.token_file)
        except OSError, UnicodeError:
            return []

    def update(self, states: Mapping[str, str]) -> None:
        """Record the process states, read new events, and wake waiting requests on any change."""
        with self._changed:
            clients = self.load.clients
            if self._reader.look() or states != self._states or clients != self._clients:
                self._states, self._clients = dict(states), clients
                self._number += 1
                self._changed.notify_all()

    def _report_change(self) -> None:
        """Advance the state's version and wake waiting requests, after a lesson step changed."""
        with self._changed:
            self._number += 1
            self._changed.notify_all()

    def state(self, after: int) -> dict[str, object]:
        """Return the process states, events, load and lesson steps. Waits until their version
        (`number`) exceeds `after`, for at most `WAIT_S` seconds."""
        with self._changed:
            self._changed.wait_for(lambda: self._number > after, WAIT_S)
            return {
                "number": self._number,
                "processes": self._states,
                "events": self._reader.plain(),
                "load": {"clients": self._clients},
                "steps": list(self.lessons.steps),
                "history": {} if after else msgspec.to_builtins(self.history.saved),
            }

    def act(self, action: str, target: str, when: str = "") -> None:
        """Kill, start, pause or resume a process. Raises LocalError."""
        actions: dict[str, Callable[[str], object]] = {
            "kill": self._launcher.kill,
            "start": self._launcher.start,
            "pause": self._launcher.pause,
            "resume": self._launcher.resume,
        }
        if action not in actions:
            raise LocalError(f"unknown action {action!r}; allowed: {', '.join(actions)}")
        self._launcher.plan.endpoint(target)
        if when == "never":
            return
        actions[action](target)
        self.update({**self._states, target: self._launcher.state(target)})


class _ControlHandler(BaseHTTPRequestHandler):
    """Handles the requests of frontends."""

    server: ControlServer
    timeout = REQUEST_TIMEOUT_S
    protocol_version = "HTTP/1.1"
    server_version, sys_version = "emporium", ""

    def do_GET(self) -> None:
        """Serve `/state`."""
        path, _, query = self.path.partition("?after=")
        if path == "/state" and self._may():
            self._write(HTTPStatus.OK, self.server.control.state(int(query or 0)))
        else:
            self._reject(HTTPStatus.NOT_FOUND, "use GET /state with the operator token")

    def do_POST(self) -> None:
        """Serve the actions."""
        if not self._may():
            self._reject(HTTPStatus.UNAUTHORIZED, "the operator token is required")
        elif self.path not in _ACTION_PATHS:
            self._reject(HTTPStatus.NOT_FOUND, f"available paths: {', '.join(_ACTION_PATHS)}")
        elif (length := self._length()) is None:
            reason = f"Content-Length must be an integer from 0 to {self._max_bytes()}"
            self._reject(HTTPStatus.BAD_REQUEST, reason)
        else:
            self._act(self.rfile.read(length))

    def _act(self, body: bytes) -> None:
        control = self.server.control
        try:
            wanted: dict[str, Any] = json.loads(body)
            if self.path == "/processes":
                control.act(str(wanted["action"]), str(wanted["target"]), wanted.get("when", ""))
            elif self.path == "/scenarios":
                control.lessons.play(int(wanted["number"]), int(wanted["reading_ms"]) / 1000)
            elif self.path == "/history":
                control.history.add(msgspec.convert(wanted, SavedHistory))
            else:
                control.load.run(int(wanted["clients"]))
        except (LocalError, KeyError, ValueError, TypeError) as error:
            self._write(HTTPStatus.CONFLICT, {"reason": str(error)})
        else:
            self._write(HTTPStatus.ACCEPTED, {})

    def _length(self) -> int | None:
        """The body's length, or None if it is invalid or too large."""
        try:
            length = int(self.headers.get("Content-Length", "0"))
        except ValueError:
            return None
        return length if 0 <= length <= self._max_bytes() else None

    def _max_bytes(self) -> int:
        return MAX_HISTORY_BYTES if self.path == "/history" else MOST_BYTES

    def _reject(self, status: HTTPStatus, reason: str) -> None:
        """Respond without waiting for the body, and close the connection."""
        self.close_connection = True
        self._write(status, {"reason": reason})
        # Closing with unread data would reset the connection, which can discard the response.
        self.rfile.read(self._length() or 0)

    def _may(self) -> bool:
        """Whether the request carries a valid operator token."""
        token = self.headers.get("Authorization", "").removeprefix("Bearer ")
        accepted = self.server.control.operator_tokens() or [self.server.token]
        return any(hmac.compare_digest(token.encode(), each.encode()) for each in accepted)

    def _write(self, status: HTTPStatus, content: dict[str, object]) -> None:
        body = json.dumps(content).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        if self.close_connection:
            self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *values: object) -> None:  # noqa: A002 as in the base
        """Suppress the access log, which would clutter the user's console."""


class ControlServer(ThreadingHTTPServer):
    """The HTTP server for `Control`. It runs in a thread of the `emporium up` process."""

    daemon_threads = True

    def __init__(self, control: Control, token: str, port: int = 0) -> None:
        """Listen on this machine's loopback, by default on a free port. `token` is accepted while
        the operator's token file is unreadable."""
        super().__init__((HOST, port), _ControlHandler)
        self.control, self.token = control, token
        self._thread = threading.Thread(
            target=self.serve_forever, args=(STOP_POLL_S,), name="control", daemon=True
        )

    @property
    def address(self) -> str:
        """The listening address as `host:port`, for the frontends' settings."""
        return f"{HOST}:{self.server_address[1]}"

    def start(self) -> None:
        """Start serving in a background thread."""
        self._thread.start()

    def stop(self) -> None:
        """Stop any lesson and the load, and close the port."""
        self.control.stop()
        if self._thread.is_alive():
            self.shutdown()
        self.server_close()

    def server_bind(self) -> None:
        """Bind without a name look-up of this host, which can take seconds."""
        socketserver.TCPServer.server_bind(self)
        self.server_name, self.server_port = "emporium", int(self.server_address[1])

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignore request errors, which occur when a frontend is killed during a long poll."""
