"""A role that does next to nothing, for the tests of how every role is served.

`python -m tests.support.fakes.stub_role ROLE` serves it as `emporium.http.serve` would serve the
real one. STUB_FAILS names an error with which it can't be built; STUB_DRAIN_MS, STUB_ARRIVAL_MS,
STUB_TAKING_MS and STUB_CLOSING_MS change what takes seconds.
"""

import os
import sys
import threading
import time
import types
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

from emporium.core.http.overload.request_queue import RequestPermits
from emporium.core.http.process import asgi_worker
from emporium.core.http.server.connection_table import Timeouts
from emporium.core.ops import errors
from emporium.core.ops.lifecycle import PROCESS, leave_at_once
from emporium.core.ops.telemetry import logs
from emporium.http import serve

Start = Callable[[str, list[tuple[str, str]]], object]


def build(settings: Any) -> Callable[[dict[str, Any], Start], Iterable[bytes]]:
    """The application, and a graceful shutdown that asks to be waited for."""
    failure = os.environ.get("STUB_FAILS")
    if failure:
        raise getattr(errors, failure)("as the test wants it")
    log = logs.logger("stub")
    handed_over, open_gate = threading.Event(), threading.Event()
    permits = RequestPermits(2, settings.patience_ms, settings.waiting_requests).line()
    begun: list[str] = []

    def leave() -> None:
        log.info("leadership transfer begins")
        handed_over.wait(20)
        log.info("leadership transfer ends")

    PROCESS.on_leave(leave)
    PROCESS.on_stop(lambda: log.info("everything is closed"))

    def application(environ: dict[str, Any], start: Start) -> Iterable[bytes]:
        text, status = "", "200 OK"
        begun.append(environ["PATH_INFO"])
        match environ["PATH_INFO"]:
            case "/pid":
                text = f"{os.getpid()}"
            case "/shutting-down":
                text = f"{PROCESS.shutting_down}"
            case "/transfer":
                handed_over.set()
            case "/echo":
                text = environ["wsgi.input"].read().decode()
            case "/big":
                text = "x" * int(environ["QUERY_STRING"] or 2_000_000)
            case "/begun":
                text = f"{begun.count('/big')}"
            case "/place":
                try:
                    with permits:
                        open_gate.wait(20)
                except errors.Overloaded:
                    status = "503 Service Unavailable"
            case "/open":
                open_gate.set()
            case "/fail":
                raise RuntimeError("as the test wants it")
            case "/hoard":
                threading.Thread(target=hoard, daemon=True).start()
            case "/die":
                leave_at_once("the journal can't be trusted", 3)
        start(status, [("Content-Length", str(len(text)))])
        return [text.encode()]

    return application


def hoard() -> None:
    """Take every descriptor that there is, until a file says to give them back."""
    taken: list[int] = []
    while not Path("give-back").exists():
        try:
            taken.append(os.open(os.devnull, os.O_RDONLY))
        except OSError:
            time.sleep(0.01)
    for each in taken:
        os.close(each)


def main() -> int:
    """Serve the stub in the place of the role that the arguments name."""
    module: Any = types.ModuleType(serve.STARTER)
    module.build = build
    sys.modules[module.__name__] = module
    asgi_worker.FrontendAsgiWorker.drain_ms = float(os.environ.get("STUB_DRAIN_MS", "3000"))
    asgi_worker.AsgiWorker.timeouts = Timeouts(
        request_ms=float(os.environ.get("STUB_ARRIVAL_MS", "10000")),
        response_ms=float(os.environ.get("STUB_TAKING_MS", "15000")),
        closing_ms=float(os.environ.get("STUB_CLOSING_MS", "2000")),
    )
    return serve.main(sys.argv[1:], dict(os.environ))


if __name__ == "__main__":
    sys.exit(main())
