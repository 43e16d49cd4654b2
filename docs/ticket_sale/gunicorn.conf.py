"""Serves the shop to nginx: gunicorn --config gunicorn.conf.py."""

import os
import signal
import sys
from pathlib import Path

from gunicorn.arbiter import Arbiter
from gunicorn.workers.base import Worker

wsgi_app = "backend:app"
pythonpath = str(Path(__file__).parent)
sockets = os.environ.get("RUNTIME_DIRECTORY", "/run/ticket-shop")
# The shop trusts X-Forwarded-For only on a Unix socket.
bind = [f"unix:{sockets}/shop.sock", f"unix:{sockets}/cart.sock"]
preload_app = True  # a wrong setting stops the start
workers = 4  # two for each core, so that forms alone can use every core
threads = 196  # the sum of max_conns for shop.sock in nginx.conf
cart_threads = 16  # enough to keep a core busy while some wait for the store
control_socket_disable = True  # it needs a home directory


def pre_fork(server: Arbiter, worker: Worker) -> None:
    """Give each socket its own workers, so that queued forms delay nothing else."""
    if server.num_workers > 1:
        # During a reload, the older workers are about to stop.
        newest = sorted(server.WORKERS.values(), key=lambda each: -each.age)
        served = [each.sockets[0] for each in newest[: server.num_workers - 1]]
        worker.sockets = [min(server.LISTENERS, key=served.count)]


def nworkers_changed(server: Arbiter, new: int, old: int | None) -> None:
    """SIGTTOU may stop a socket's only worker, so return to the configured workers."""
    if old and new < old:
        os.kill(server.pid, signal.SIGHUP)


def post_fork(server: Arbiter, worker: Worker) -> None:
    """Answer forms in their order of arrival, a few at a time."""
    if server.LISTENERS[0] not in worker.sockets:
        worker.cfg.set("threads", cart_threads)


def post_worker_init(_worker: Worker) -> None:
    """Close payment pages after a restart too, even if no request arrives."""
    sys.modules["watcher"].start()
