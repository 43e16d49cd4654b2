"""A scripted gateway on loopback, in front of the real frontend app."""

import json
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from werkzeug import Request, Response
from werkzeug.serving import make_server

from tests.support.in_memory.frontend import Frontend

Step = Callable[[Request], Response]


def forward(shop: Frontend, prefix: str = "") -> Step:
    """Pass the request on, without the prefix of its path."""

    def step(request: Request) -> Response:
        environ = request.environ | {"PATH_INFO": request.environ["PATH_INFO"].removeprefix(prefix)}
        return Response.from_app(shop.client.application, environ, buffered=True)

    return step


def respond(status: int, content: Any = None, after: Step | None = None) -> Step:
    """Send the gateway's own response, discarding that of `after`."""

    def step(request: Request) -> Response:
        if after:
            after(request)
        text = "<h1>Gateway</h1>" if content is None else json.dumps(content)
        return Response(text, status, {"Location": "/login"} if status == 302 else {})

    return step


@contextmanager
def gateway(*steps: Step, host: str = "127.0.0.1") -> Iterator[str]:
    """Use one step for each request, and repeat the last. Yields HOST:PORT."""
    rest = list(steps)

    @Request.application
    def app(request: Request) -> Response:
        return (rest.pop(0) if rest[1:] else rest[0])(request)

    server = make_server(host.strip("[]"), 0, app, threaded=True)
    thread = threading.Thread(target=server.serve_forever, args=(0.005,))
    thread.start()
    try:
        yield f"{host}:{server.server_port}"
    finally:
        server.shutdown()
        thread.join()
