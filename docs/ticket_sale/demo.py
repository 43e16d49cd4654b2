"""Run the ticket shop with a temporary store, sample tickets and the fake payment service."""

import argparse
import importlib
import logging
import os
import secrets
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
from emporium.local.ports import refusal

HOST = "127.0.0.1"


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


def run(stack: ExitStack, port: int, options: list[str]) -> int:
    """Serve until the store stops, and return its exit status."""
    ports = {"backend": port, "fake_stripe": port + 1}
    for each in ports.values():
        if problem := refusal(HOST, each):
            sys.exit(f'make shop: port {each} {problem}; choose another with ARGS="--port N"')
    data = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="emporium-shop-")))
    command = [sys.executable, "-m", "emporium", "up", "--edition", "shop", "--currency", "$"]
    command += ["--private", *options, "--data", str(data)]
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
    (data / "env").write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
    logging.getLogger("werkzeug").setLevel(logging.WARNING)
    for name, each in ports.items():
        server = make_server(HOST, each, importlib.import_module(name).app, threaded=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
    print(f"Buyers:   http://{HOST}:{port}/")
    print(f"Staff:    {frontends[0]}/ (sign in with {manage_token})")
    print(f"Failover: {Path(sys.executable).with_name('emporium')} kill catalog-0 --data {data}")
    flask = f"{sys.executable} -m flask --app {Path(__file__).with_name('backend.py')}"
    print(f"Refunds:  (set -a; . {data}/env; {flask} reconcile)")
    print("Payments are fake. Ctrl-C stops everything and deletes the orders.")
    sys.stdout.writelines(up.stdout)
    return up.wait()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, epilog="Other options go to emporium up.")
    port_help = "port of the shop; the payment service uses the next (default: 5050)"
    parser.add_argument("--port", type=int, default=5050, help=port_help)
    arguments, others = parser.parse_known_args()
    if arguments.port not in range(1, 65535):
        parser.error(f"--port must be from 1 to 65534, not {arguments.port}")
    sys.stdout.reconfigure(line_buffering=True)
    with suppress(KeyboardInterrupt), stop_signals_interrupt(), ExitStack() as cleanup:
        sys.exit(run(cleanup, arguments.port, others))
