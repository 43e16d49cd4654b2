"""Runs the example shop behind nginx with the example's own configuration, on loopback."""

import os
import re
import shutil
import socket
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

from emporium.lab.bench.children import running, wait_until
from emporium.lab.bench.systems_under_test import environment
from emporium.local.errors import LocalError

HOST: Final = "127.0.0.1"
START_S: Final = 120.0
NGINX: Final = shutil.which("nginx") or shutil.which("/usr/sbin/nginx")
GUNICORN: Final = (sys.executable, "-m", "gunicorn", "--log-level", "warning")
# Debian's default settings, with the connection limits from docs/selling/real-sale.md.
MAIN: Final = """daemon off; pid pid; error_log error.log; worker_processes auto;
worker_rlimit_nofile 20000;
events { worker_connections 8192; }
http {
    sendfile on; tcp_nopush on; gzip on; access_log access.log;
    client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi;
    uwsgi_temp_path uwsgi; scgi_temp_path scgi;
    include site.conf;
}"""


@contextmanager
def serving(address: int | str, *command: str, **settings: str) -> Iterator[int]:
    """Run a server, and yield its pid once it listens on `address` (a port or a Unix socket)."""
    error = LocalError(f"this server did not start: {' '.join(command)}")
    with running(command, env=environment() | settings) as process:
        wait_until(lambda: _listens(address), START_S, error, process)
        yield process.pid


def _listens(address: int | str) -> bool:
    is_port = isinstance(address, int)
    with socket.socket(socket.AF_INET if is_port else socket.AF_UNIX) as probe:
        return probe.connect_ex((HOST, address) if is_port else str(address)) == 0


@contextmanager
def nginx(site: str, port: int, folder: Path) -> Iterator[int]:
    """Run nginx with the site configuration `site`, changed to listen on `port` instead of 80.
    Yields the process id."""
    site = re.sub(r"listen \[::\]:80.*", "", site).replace("listen 80", f"listen {HOST}:{port}")
    (folder / "site.conf").write_text(site, "utf-8")
    user = "user root;" if os.geteuid() == 0 else ""  # the workers must be able to use `folder`
    (folder / "nginx.conf").write_text(user + MAIN, "utf-8")
    with serving(port, str(NGINX), "-p", f"{folder}/", "-c", "nginx.conf") as pid:
        yield pid


@contextmanager
def shop_behind_nginx(
    example: Path, settings: Mapping[str, str], *edits: tuple[str, str]
) -> Iterator[dict[str, int]]:
    """Serve the example shop at the settings' SHOP_URL. `edits` are (old, new) text replacements
    for its nginx.conf. Yields the process ids by name."""
    url = urlsplit(settings["SHOP_URL"])
    with tempfile.TemporaryDirectory(prefix="emporium-") as folder:
        site, address = (example / "nginx.conf").read_text("utf-8"), f"{folder}/cart.sock"
        for old, new in (
            *edits,
            ("/var/lib/nginx", folder),
            ("/run/ticket-shop", folder),
            ("shop.example", str(url.hostname)),
        ):
            site = site.replace(old, new)
        options = "--config", str(example / "gunicorn.conf.py")
        settings = {"RUNTIME_DIRECTORY": folder, "HOLDS_FILE": f"{folder}/holds", **settings}
        with (
            serving(address, *GUNICORN, *options, **settings) as backend,
            nginx(site, url.port or 80, Path(folder)) as proxy,
        ):
            yield {"nginx": proxy, "backend": backend}
