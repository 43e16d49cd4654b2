"""Run the ticket shop with a temporary store, sample tickets and the fake payment service."""

import argparse
import importlib
import logging
import os
import secrets
import shlex
import socket
import subprocess
import sys
import tempfile
import threading
from contextlib import ExitStack, suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path

from werkzeug.serving import make_server

from emporium import Client
from emporium.lab.cluster.local import LocalCluster
from emporium.local.folder import StoreFolder
from emporium.local.interrupts import stop_signals_interrupt
from emporium.local.layout import MOST_FRONTENDS, port_offsets
from emporium.local.ports import free_base, is_free, refusal

HOST, PORT = "127.0.0.1", 5050
LARGEST_STORE = {"frontend": MOST_FRONTENDS, "catalog": 5, "order": 5, "cache": 1}


def add_tickets(store: Client) -> None:
    """Create the guide's conference. One sale opens soon, to show the countdown."""
    now = datetime.now(UTC).replace(microsecond=0)
    soon, later = now + timedelta(minutes=5), now + timedelta(days=14)
    store.create_item("hall", title="Hall", capacity=2000, limit_per_customer=4)
    for item, title, price, more in (
        ("early", "Early bird", 19900, {"capacity": 500, "sale_ends_at": later}),
        ("regular", "Regular", 29900, {}),
        ("student", "Student", 9900, {"capacity": 300, "sale_starts_at": soon}),
    ):
        store.create_item(item, title=title, topic="tickets", price=price, uses={"hall": 1}, **more)


def listen(port: int) -> socket.socket:
    """Open a port. Werkzeug would also look up the host's name, which takes 35 s on some Macs."""
    if problem := refusal(HOST, port):
        sys.exit(f'make shop: port {port} {problem}; choose another with ARGS="--port N"')
    return socket.create_server((HOST, port))


def print_commands(data: Path) -> None:
    """Print commands that can be pasted into a shell."""
    emporium = str(Path(sys.executable).with_name("emporium"))
    print("Failover:", shlex.join([emporium, "kill", "catalog-0", "--data", str(data)]))
    backend = str(Path(__file__).with_name("backend.py"))
    reconcile = shlex.join([sys.executable, "-m", "flask", "--app", backend, "reconcile"])
    print(f"Refunds:  (set -a; . {shlex.quote(str(data / 'env'))}; {reconcile})")


def run(stack: ExitStack, port: int | None, options: list[str]) -> int:
    """Serve until the store stops, and return its exit status."""
    if port is None:
        port = PORT if is_free(HOST, PORT) and is_free(HOST, PORT + 1) else free_base(HOST, [0, 1])
    ports = {"backend": port, "fake_stripe": port + 1}
    sockets = {name: stack.enter_context(listen(each)) for name, each in ports.items()}
    if not any(each.startswith("--config") for each in options):
        options = [*options, "--port", str(free_base(HOST, port_offsets(LARGEST_STORE)))]
    data = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="emporium-shop-")))
    command = [sys.executable, "-m", "emporium", "up", "--edition", "shop", "--currency", "$"]
    command += [*options, "--data", str(data)]
    print("Starting the store ...")
    # In its own process group, the store gets one stop signal instead of two.
    up = subprocess.Popen(command, stdout=subprocess.PIPE, text=True, process_group=0)  # noqa: S603
    stack.callback(up.communicate)
    stack.callback(up.terminate)
    if not any(line.startswith("Ctrl-C") for line in up.stdout):
        return up.wait()
    frontends = LocalCluster.running(StoreFolder(data)).frontends()
    manage_token = (data / "manage-token").read_text().strip()
    with Client(frontends, token=manage_token) as store:
        add_tickets(store)
    os.environ.pop("EMPORIUM_HTTPS_CA_FILE", None)
    settings = dict(
        {name: secrets.token_hex() for name in ("KEY_SECRET", "STRIPE_KEY", "WEBHOOK_SECRET")},
        FRONTENDS=",".join(frontends),
        SELL_TOKEN=(data / "sell-token").read_text().strip(),
        HOLDS_FILE=str(data / "holds.db"),
        CURRENCY="usd",
        SHOP_URL=f"http://{HOST}:{port}",
        STRIPE_API=f"http://{HOST}:{port + 1}",
        no_proxy=HOST,
    )
    os.environ.update(settings)
    lines = [f"{name}={shlex.quote(value)}\n" for name, value in settings.items()]
    (data / "env").write_text("".join(lines))
    logging.getLogger("werkzeug").setLevel(logging.WARNING)
    for name, each in ports.items():
        app = importlib.import_module(name).app
        server = make_server(HOST, each, app, threaded=True, fd=sockets[name].fileno())
        threading.Thread(target=server.serve_forever, daemon=True).start()
    print(f"Buyers:   http://{HOST}:{port}/")
    print(f"Staff:    {frontends[0]}/ (sign in with {manage_token})")
    print_commands(data)
    print("Payments are fake. Ctrl-C stops everything and deletes the orders.")
    sys.stdout.writelines(up.stdout)
    return up.wait()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, epilog="Other options go to emporium up.")
    port_help = f"port of the shop; payments use the next (default: {PORT}, or a free port)"
    parser.add_argument("--port", type=int, help=port_help)
    arguments, others = parser.parse_known_args()
    if arguments.port is not None and arguments.port not in range(1, 65535):
        parser.error(f"--port must be from 1 to 65534, not {arguments.port}")
    sys.stdout.reconfigure(line_buffering=True)
    with suppress(KeyboardInterrupt), stop_signals_interrupt(), ExitStack() as cleanup:
        sys.exit(run(cleanup, arguments.port, others))
