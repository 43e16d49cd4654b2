"""Runs `tuned_app`, the HTTP application of the tuned PostgreSQL baseline, under uvicorn."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager

from emporium.lab.bench.baselines import rivals, tuned_app
from emporium.local.layout import HOST
from emporium.local.ports import free_base


@contextmanager
def serve(database: str, **environment: str) -> Iterator[tuple[str, int]]:
    """Run the app on the PostgreSQL server with the connection string `database`. Yields the app's
    address and process id. Raises LocalError."""
    port = free_base(HOST, (0,))
    factory = f"{tuned_app.__name__}:{tuned_app.TunedApp.__name__}"
    command = (
        *(sys.executable, "-m", "uvicorn", "--factory", factory),
        *("--host", HOST, "--port", str(port), "--loop", "uvloop", "--http", "httptools"),
        *("--lifespan", "on", "--no-access-log", "--log-level", "warning"),
        *("--timeout-keep-alive", "75"),  # the same keep-alive as the store
    )
    with rivals.background(*command, **environment, **{tuned_app.DATABASE: database}) as pid:
        rivals.wait_until_serving(port)
        yield f"{HOST}:{port}", pid
