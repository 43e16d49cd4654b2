"""The health port: a small separate HTTP server in each process, for probes and metrics.

| path | response |
|---|---|
| `/healthz` | 200 while the driver's last step is younger than `alive_within_ms`, else 503 |
| `/readyz` | 200 when the process may be given requests, else 503 with the reason |
| `/metrics` | all metrics in Prometheus's text format |
| `/status` | the status as JSON, which `emporium status` prints |

Liveness depends only on the driver, the loop that runs a replica. A replica that has lost contact
with its group is alive, and restarting it would not help. The server has a few threads of its own,
with a timeout, so that an exhausted pool of request threads never looks like a dead process.
"""

import contextlib
import json
import socket
import socketserver
import threading
from collections.abc import Callable
from dataclasses import dataclass
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any, Final

from prometheus_client import CONTENT_TYPE_LATEST

from emporium.core.http.web import cross_site, documents
from emporium.core.ops import descriptors, watched_files
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.config.setting_kinds import Address
from emporium.core.ops.errors import FatalError
from emporium.core.ops.permits import ConnectionPermits
from emporium.core.ops.telemetry import logs
from emporium.core.ops.telemetry.metrics import Metrics, Status
from emporium.core.ops.telemetry.request_load import REQUEST_LOAD

REQUEST_TIMEOUT_S: Final = 5.0  # for a whole request and its response
LONGEST_DETAIL: Final = 200
_log = logs.logger("health")


@dataclass(frozen=True, slots=True)
class Health:
    """The callbacks of the health port; each may be called from any thread."""

    status: Callable[[], Status]
    # Returns why the process should get no requests, or an empty string if it is ready.
    unready: Callable[[], str]
    # Returns the time since the last iteration of the driver's loop.
    step_age_ms: Callable[[], float]
    alive_within_ms: float = 10_000.0


@dataclass(frozen=True, slots=True)
class Page:
    """A response of the health port."""

    status: HTTPStatus
    content_type: str
    body: bytes


def _text(status: HTTPStatus, text: str) -> Page:
    """Build a response whose body is one line of plain text."""
    return Page(status, "text/plain; charset=utf-8", f"{text}\n".encode())


def page(path: str, health: Health, metrics: Metrics) -> Page:
    """Build the response to a GET of `path`, as listed in the module docstring."""
    match path.partition("?")[0]:
        case "/healthz":
            age = health.step_age_ms()
            alive = age < health.alive_within_ms
            code = HTTPStatus.OK if alive else HTTPStatus.SERVICE_UNAVAILABLE
            return _text(code, f"last step {age:.0f} ms ago")
        case "/readyz":
            reason = health.unready() or REQUEST_LOAD.unready()
            code = HTTPStatus.SERVICE_UNAVAILABLE if reason else HTTPStatus.OK
            learns = not reason and health.status().get("outside")
            return _text(code, reason or ("ready, as a learner" if learns else "ready"))
        case "/metrics":
            return Page(HTTPStatus.OK, CONTENT_TYPE_LATEST, metrics.text())
        case "/status":
            status = dict(health.status())
            if problems := {what: text for what, text in watched_files.problems().items() if text}:
                status["reload_problems"] = problems
            body = json.dumps(status, default=str).encode()
            return Page(HTTPStatus.OK, "application/json", body + b"\n")
        case _:
            return _refusal(
                HTTPStatus.NOT_FOUND, "available paths: /healthz /readyz /metrics /status"
            )


def _refusal(status: HTTPStatus, detail: str) -> Page:
    """Build an error response (RFC 9457). It is always marked `definite`, meaning that the request
    had no effect, because the health port is read-only."""
    fields = (status, documents.slug_of(status), status.phrase, detail)
    body = documents.encode(documents.problem_document(*fields, definite=True))
    return Page(status, "application/problem+json", body)


class _Handler(BaseHTTPRequestHandler):
    """Answers GET and HEAD."""

    server: HealthServer
    timeout = REQUEST_TIMEOUT_S
    server_version = "emporium"
    sys_version = ""

    def do_GET(self) -> None:
        """Handle a request. An internal error is logged and returns 500."""
        host = {"HTTP_HOST": self.headers["Host"]} if "Host" in self.headers else {}
        try:
            if cross_site.foreign_host(host, self.server.hosts):
                answer = _refusal(HTTPStatus.FORBIDDEN, cross_site.FOREIGN_HOST)
            else:
                answer = page(self.path, self.server.health, self.server.metrics)
        except Exception:  # noqa: BLE001 logged; a probe must have an answer
            _log.exception("the health port failed", extra=logs.fields(path=self.path))
            answer = _refusal(
                HTTPStatus.INTERNAL_SERVER_ERROR, "an internal error occurred; see the server log"
            )
        self._write(answer)

    do_HEAD = do_GET  # noqa: N815 (the base class requires this name)

    def send_error(self, code: int, message: str | None = None, explain: str | None = None) -> None:
        """Send a problem document for a request that the base class rejects."""
        status = HTTPStatus(code)
        self.close_connection = True
        # The base class treats a request without a version as HTTP/0.9, and would send no headers.
        self.request_version = self.protocol_version
        if status is HTTPStatus.NOT_IMPLEMENTED:
            methods = "GET, HEAD"
            refusal = _refusal(HTTPStatus.METHOD_NOT_ALLOWED, f"allowed methods: {methods}")
            self._write(refusal, ("Allow", methods))
        else:
            detail = explain or message or status.description
            self._write(_refusal(status, detail[:LONGEST_DETAIL]))

    def _write(self, answer: Page, *headers: tuple[str, str]) -> None:
        self.send_response(answer.status)
        content_headers = [
            ("Content-Type", answer.content_type),
            ("Content-Length", str(len(answer.body))),
        ]
        for name, value in (*content_headers, ("Cache-Control", "no-store"), *headers):
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(answer.body)

    def log_message(self, format: str, *values: object) -> None:  # noqa: A002 as in the base
        """Log a request at level debug only, because probes arrive every second."""
        _log.debug(format % values)


class HealthServer(socketserver.ThreadingMixIn, HTTPServer):
    """The server of the health port; it runs from `start` to `stop`."""

    daemon_threads = True
    block_on_close = False
    request_queue_size = 32

    def __init__(
        self,
        host: str,
        port: int,
        health: Health,
        metrics: Metrics,
        hosts: frozenset[str] | None = None,
    ) -> None:
        """Listen on `port`, or on a free port if it is 0. `hosts` are the allowed `Host` names
        besides loopback, and None allows any. Raises FatalError if the port is in use."""
        self.hosts = hosts
        self.health = health
        self.metrics = metrics
        self._permits: ConnectionPermits[socket.socket] = ConnectionPermits(
            descriptors.shares().health, REQUEST_TIMEOUT_S * 1000
        )
        self.address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        try:
            super().__init__((host, port), _Handler)
        except OSError as problem:
            raise FatalError(f"health port {Address(host, port)}: {problem.strerror}") from problem
        self._thread = threading.Thread(
            target=self.serve_forever, kwargs={"poll_interval": 1.0}, name="health", daemon=True
        )

    @property
    def port(self) -> int:
        """The port that this server listens on."""
        return int(self.server_address[1])

    def start(self) -> None:
        """Start serving in a background thread."""
        self._thread.start()

    def stop(self) -> None:
        """Close the port. Responses in progress may still be sent."""
        if self._thread.is_alive():
            with contextlib.suppress(OSError):
                self.socket.shutdown(socket.SHUT_RDWR)  # ends the thread's poll
            self.shutdown()
            self._thread.join()
        self.server_close()

    def server_bind(self) -> None:
        """Bind without a name look-up of this host, which can take seconds."""
        socketserver.TCPServer.server_bind(self)
        self.server_name, self.server_port = "emporium", self.port

    def get_request(self) -> tuple[Any, Any]:
        """Accept the next connection. Raises OSError. If the system is out of resources, first
        close another connection, or pause briefly if there is none."""
        try:
            return super().get_request()
        except OSError as error:
            if error.errno not in descriptors.PASSING:
                last = self._permits.give_up_one()
                if last is not None:
                    _end(last)
                else:
                    SYSTEM.sleep_ms(descriptors.REST_MS)
            raise

    def process_request(self, request: Any, client_address: Any) -> None:
        """Start a thread for the connection. At the limit, close the oldest connection of the
        client address with the most connections. That is unlikely to be a health probe, because
        probes finish within milliseconds."""
        last = self._permits.take(request, str(client_address[0]), SYSTEM.now_ms())
        if last is not None:
            _end(last)
        try:
            super().process_request(request, client_address)
        except RuntimeError:  # no thread is available; the next probe may succeed
            self._permits.give_back(request)
            self.shutdown_request(request)

    def service_actions(self) -> None:
        """Close the connections that have timed out. Called at least once a second."""
        for late in self._permits.overdue(SYSTEM.now_ms()):
            _end(late)

    def process_request_thread(self, request: Any, client_address: Any) -> None:
        """Serve the connection and free its slot under the connection limit, even after an
        error."""
        try:
            super().process_request_thread(request, client_address)
        finally:
            self._permits.give_back(request)

    def handle_error(self, request: Any, client_address: Any) -> None:  # noqa: ARG002 (override)
        """Log errors of closed connections at level debug only."""
        _log.debug("a connection broke", exc_info=True)


def _end(connection: socket.socket) -> None:
    """Shut the connection down. Its thread then reads EOF and closes it."""
    with contextlib.suppress(OSError):  # it has just been closed
        connection.shutdown(socket.SHUT_RDWR)
