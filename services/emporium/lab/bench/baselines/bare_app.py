"""The "bare endpoint": a minimal Flask and gunicorn server that benchmarks use as a baseline.

`python -m emporium.lab.bench.baselines.bare_app` responds with one constant JSON document of a
book. It runs under gunicorn's own threaded worker, but otherwise with the same options as the
store's roles: one worker, the same number of threads and the same keep-alive. Its response time is
the cost of Flask and gunicorn on this machine.
"""

import os
import sys
from typing import Any

import emporium.core.http.process.gunicorn_environment  # noqa: F401 (must precede gunicorn)

# isort: split
from flask import Flask, Response
from gunicorn.app.base import BaseApplication

from emporium.core.ops.config import settings
from emporium.http import serve

BOOK = (
    b'{"result":{"cost":"10","item_number":"1","stock":3,'
    b'"title":"How to get a good grade in 677 in 20 minutes a day","type":"distributed systems"}}'
)


def create_app() -> Flask:
    """An app with one route and a constant response."""
    app = Flask(__name__, static_folder=None)

    @app.get("/lookup")
    def look_up() -> Response:
        return Response(BOOK, content_type="application/json")

    return app


class BareServer(BaseApplication):  # type: ignore[misc]
    """Runs gunicorn with the options of the store's roles, but with the stock `gthread` worker."""

    def __init__(self, found: settings.Settings) -> None:
        """`found` holds the settings of the `client` role. Its host, port and threads are used."""
        self.found = found
        super().__init__(prog="bare")

    def load_config(self) -> None:
        """Apply the gunicorn options of the store's roles, except the worker and logger classes."""
        for name, value in serve.options(self.found).items():
            if name not in {"worker_class", "logger_class"}:
                self.cfg.set(name, value)
        self.cfg.set("worker_class", "gthread")

    def load(self) -> Any:
        """Create the Flask app. gunicorn calls this in the worker process."""
        return create_app()


def main() -> int:
    """Run the server until it receives a stop signal."""
    BareServer(settings.read(dict(os.environ), "client")).run()
    return 0


if __name__ == "__main__":
    sys.exit(main())
