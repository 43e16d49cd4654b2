"""The HTTP server of the fake stores."""

import io
import json
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from werkzeug import Request, Response
from werkzeug.serving import WSGIRequestHandler, make_server

from tests.support.in_memory.frontend import Frontend


def forward(frontend: Frontend, request: Request) -> Response:
    """The response of the real frontend app."""
    environ = request.environ | {"wsgi.input": io.BytesIO(request.get_data())}
    return Response.from_app(frontend.client.application, environ, buffered=True)


def json_response(document: object, status: int = 200) -> Response:
    """A scripted response."""
    return Response(json.dumps(document), status, content_type="application/json")


class _Handler(WSGIRequestHandler):
    """Unlike Werkzeug's own handler, it keeps connections alive and can drop a response."""

    disable_nagle_algorithm = True

    def run_wsgi(self) -> None:
        request = Request(self.make_environ())
        request.get_data()  # an unread body would be parsed as the next request
        response = self.server.app(request)
        if response is None:
            self.close_connection = True
            return
        self.send_response_only(response.status_code)
        for name, value in response.headers:
            self.send_header(name, value)
        if response.content_length is None:
            self.send_header("Connection", "close")
        self.end_headers()
        for chunk in response.iter_encoded():
            self.wfile.write(chunk)


@contextmanager
def serve(handle: Callable[[Request], Response | None], tls=None) -> Iterator[str]:
    """Serve on loopback and yield HOST:PORT. If `handle` returns None, the connection closes.
    `tls` is a certificate file and its key file."""
    server = make_server(
        "127.0.0.1", 0, handle, threaded=True, request_handler=_Handler, ssl_context=tls
    )
    thread = threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True)
    thread.start()
    try:
        yield f"127.0.0.1:{server.server_port}"
    finally:
        server.shutdown()
        thread.join()
