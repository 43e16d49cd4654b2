"""`python -m emporium.http.serve ROLE`: runs one role under gunicorn.

Settings come from the environment and are validated before anything starts. There is always exactly
one worker, because two workers would be two replicas, or two caches, behind one port (PROTOCOL
5.2). The worker is never restarted: when it exits, the master exits too, so that its supervisor
notices (PROTOCOL 5.3). The application is built after the fork, because its threads and sockets
must belong to the worker.
"""

import gc
import importlib
import os
import signal
import sys
from collections.abc import Mapping
from typing import Any, Final

if __name__ == "__main__":
    # The first process of a container receives only the signals that it handles. Without this
    # handler, a pod that is deleted during the imports would run until it is killed.
    signal.signal(signal.SIGTERM, lambda number, _frame: os._exit(128 + number))
    gc.disable()  # until `run`: collections would slow down the imports, and free little

import emporium.core.http.process.gunicorn_environment  # noqa: F401 (must precede gunicorn)

# isort: split
from gunicorn.app.base import BaseApplication
from gunicorn.arbiter import Arbiter
from gunicorn.errors import HaltServer
from gunicorn.glogging import Logger

from emporium.core.http.process.allocator import limit_fragmentation
from emporium.core.http.process.asgi_worker import AsgiWorker, FrontendAsgiWorker
from emporium.core.http.server import https, request_limits
from emporium.core.ops import descriptors
from emporium.core.ops.config import settings
from emporium.core.ops.errors import EmporiumError, FatalError, SettingsError
from emporium.core.ops.lifecycle import leave_at_once
from emporium.core.ops.telemetry import logs, tracing
from emporium.core.replication.feature_levels import unsupported
from emporium.core.replication.wire import Unsupported

PROGRAM: Final = "emporium.http.serve"
"""The documented path of this program, which `ps` shows for every role."""
STARTER: Final = "emporium.editions.start"
"""The module that builds the application. It is imported by name, because it depends on the roles,
which depend on this package."""
SERVED: Final = ("frontend", "cache", "catalog", "order")
KEEP_ALIVE_S: Final = 75
GRACE_S: Final = 8
"""The time allowed from SIGTERM to exit. It covers the leadership transfer or drain period, the
responses in progress, and closing keep-alive connections."""
BACKLOG: Final = 4_096
SWITCH_INTERVAL_S: Final = 0.001
"""The GIL switch interval. It is a fifth of Python's default, so that busy request threads do not
delay the heartbeats of a replica's driver."""
GC_ALLOCATIONS: Final = 20_000
"""The allocations between two young-generation collections. At Python's default, the objects of the
requests in progress would be scanned repeatedly, although reference counting frees them all."""


class OneWorkerArbiter(Arbiter):  # type: ignore[misc]
    """gunicorn's master, with one worker that is never replaced."""

    _spawned = False

    def manage_workers(self) -> None:
        """Start the worker once, and halt when it exits."""
        if self._spawned and not self.WORKERS:
            raise HaltServer("the worker exited", FatalError.exit_code)
        super().manage_workers()
        self._spawned = True

    def halt(self, reason: str | None = None, exit_status: int = 0) -> None:
        """Stop the master. A fatal error gets its own message, because gunicorn would report it as
        a failure to boot even if the worker had been running for a long time."""
        if exit_status != FatalError.exit_code:
            super().halt(reason, exit_status)
        self.stop()
        self.log.error(
            "%s has stopped and must be restarted; see the error above", self.cfg.proc_name
        )
        sys.exit(exit_status)

    def handle_hup(self) -> None:
        """Refuse a reload, which would make a second worker."""
        self.log.warning("reload is off: restart the role instead")

    handle_ttin = handle_ttou = handle_usr2 = handle_hup


class LineLogger(Logger):  # type: ignore[misc]
    """Writes gunicorn's messages in the store's log format."""

    def setup(self, cfg: Any) -> None:
        """Replace gunicorn's handlers."""
        super().setup(cfg)
        role, _, replica = cfg.proc_name.rpartition("-")
        self.error_log.handlers = [logs.handler(role, int(replica))]


class RoleServer(BaseApplication):  # type: ignore[misc]
    """The gunicorn application that configures, builds and serves one role."""

    def __init__(self, found: settings.Settings) -> None:
        """`found` are the role's settings. Raises SettingsError for an unusable certificate."""
        self.found = found
        try:
            self.certificate = https.certificate_of(found) if found.https_cert_file else None
        except OSError as error:
            raise SettingsError(f"HTTPS needs a PEM certificate and its key: {error}") from error
        self.nohup = signal.getsignal(signal.SIGHUP) == signal.SIG_IGN
        super().__init__(prog=found.name)

    def load_config(self) -> None:
        """Configure gunicorn from the role's settings alone. Its own configuration file, command
        line and environment variables are not read."""
        for name, value in options(self.found).items():
            self.cfg.set(name, value)
        check(self.cfg)

    def load(self) -> Any:
        """Build the application, in the worker. On an `EmporiumError`, exit with a one-line
        message."""
        found = self.found
        logs.configure(found.role, found.replica, found.log_level)
        sys.setswitchinterval(SWITCH_INTERVAL_S)
        gc.set_threshold(GC_ALLOCATIONS)
        try:
            tracing.configure(found.role, found.replica, os.environ)
            application = importlib.import_module(STARTER).build(found)
            # The objects created so far live as long as the process. Scanning them for garbage
            # would periodically pause all threads for 40 ms.
            gc.freeze()
            return application
        except Unsupported as error:
            leave_at_once(unsupported.explain(error), FatalError.exit_code)
        except FatalError as error:
            leave_at_once(f"{error.title}: {error.detail}", error.exit_code)
        except EmporiumError as error:
            leave_at_once(f"{error.title}: {error.detail}", FatalError.exit_code)

    def run(self) -> None:
        """Serve until stopped."""
        # Exclude the existing objects from garbage collection. A collection in the worker would
        # write to the pages that it shares with the master, and force the kernel to copy them.
        gc.freeze()
        gc.enable()
        limit_fragmentation()
        OneWorkerArbiter(self).run()


def options(found: settings.Settings) -> dict[str, Any]:
    """gunicorn's settings for a role."""
    worker = FrontendAsgiWorker if found.role == "frontend" else AsgiWorker
    ports = {found.port: found.plain_http, found.https_port: bool(found.https_cert_file)}
    return {
        "bind": [str(settings.Address(found.host, port)) for port, used in ports.items() if used],
        "proc_name": found.name,
        "workers": 1,
        "threads": found.threads,
        "worker_class": f"{worker.__module__}.{worker.__qualname__}",
        "worker_connections": descriptors.shares().public,
        "backlog": BACKLOG,
        "keepalive": KEEP_ALIVE_S,
        # Disable the master's watchdog, which would kill a replica that is stalled by SIGSTOP or a
        # slow disk. The health port is a better check of liveness.
        "timeout": 0,
        "graceful_timeout": GRACE_S,
        # `AsgiWorker` ignores the following HTTP settings. They apply when these options are used
        # with one of gunicorn's own workers, as in `lab/bench/baselines/bare_app.py`.
        "limit_request_line": request_limits.REQUEST_LINE_BYTES,
        "limit_request_fields": request_limits.HEADER_FIELDS,
        "limit_request_field_size": request_limits.HEADER_BYTES,
        # No header may override the client address or the path, even in a request from loopback.
        "forwarded_allow_ips": "",
        "forwarder_headers": "",
        "secure_scheme_headers": {},
        "http_parser": "python",  # ignore any optional parser that happens to be installed
        "max_requests": 0,
        "reload": False,
        "preload_app": False,
        "control_socket_disable": True,
        "logger_class": LineLogger,
        "loglevel": "warning",
    }


def check(cfg: Any) -> None:
    """Check that gunicorn runs exactly one worker, never restarts it, and builds the application
    only after the fork (PROTOCOL 5.2). Raises SettingsError."""
    if cfg.workers != 1:
        raise SettingsError(f"gunicorn must run exactly one worker, got {cfg.workers}")
    if cfg.max_requests or cfg.reload or cfg.preload_app:
        raise SettingsError("gunicorn's max_requests, reload and preload_app must be disabled")


def check_files(threads: int) -> None:
    """Raise the open file limit. Raises SettingsError if it is still too low."""
    files = descriptors.raise_limit()
    if files < descriptors.LEAST:
        least = descriptors.LEAST
        raise SettingsError(
            f"the open file limit (ulimit -n) is {files}; it must be at least {least}"
        )
    connections = descriptors.shares().public
    if threads >= connections:
        raise SettingsError(
            f"EMPORIUM_THREADS is {threads}; it must be below the {connections} connections that"
            f" the open file limit (ulimit -n) of {files} allows"
        )


def main(arguments: list[str], environ: Mapping[str, str]) -> int:
    """Serve the role named by the only argument, or else by EMPORIUM_ROLE."""
    role = arguments[0] if arguments else environ.get("EMPORIUM_ROLE", "")
    if len(arguments) > 1 or role not in SERVED:
        sys.stderr.write(f"usage: python -m emporium.http.serve {'|'.join(SERVED)}\n")
        return 2
    try:
        found = settings.read(environ, role)
        check_files(found.threads)
        server = RoleServer(found)
    except SettingsError as error:
        sys.stderr.write(f"{role}: {error.detail}\n")
        return FatalError.exit_code
    logs.configure(found.role, found.replica, found.log_level)
    server.run()
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:], dict(os.environ)))
