"""Runs the ticket sale guide's backend against a store and the guide's fake of Stripe."""

import importlib.util
import os
import socket
import subprocess
import sys
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from types import SimpleNamespace
from unittest import mock

import requests
from werkzeug import Response
from werkzeug.serving import make_server

from emporium.admin.items.item_cancellation import ItemCancellation
from emporium.local.ports import free_base
from tests.support.repository import ROOT
from tests.support.waiting import eventually

EXAMPLES = ROOT / "docs" / "ticket_sale"
HOST = "127.0.0.1"


def kill_leader(cluster, role):
    """Kill a group's leader."""
    leaders = eventually(lambda: [x for x in cluster.replicas(role) if x.leading], "a leader")
    cluster.kill(leaders[0].name)


def call_off(store, item):
    """Do what `emporium cancel-item` does."""
    store.change(item, on_sale=False)
    ItemCancellation(store, [item], lambda *_: None, holds_only=False).apply()


def customer_of(session):
    """The customer id in a session."""
    return session["client_reference_id"].partition("/")[0]


def tickets(store, customer):
    """A customer's confirmed tickets by type."""
    confirmed = [each for each in store.orders(customer=customer) if each.state == "confirmed"]
    assert len(confirmed) <= 1
    return {line.item: line.quantity for order in confirmed for line in order.lines}


def seats_over_time(store):
    """The held and sold tickets after each event, without the store's own count for the hall."""
    seats = Counter()
    for event in store.events():
        if order := event.order:
            is_active = order.state in {"held", "confirmed"}
            seats[order.number] = is_active * sum(line.quantity for line in order.lines)
            yield seats.total()


class TicketShop(ExitStack):
    """The fake runs in this process and sends no webhooks itself: the test calls `deliver`."""

    def __init__(self, store, directory):
        super().__init__()
        self.log = directory / "backend.log"
        self.port = free_base(HOST, [0])
        self.url = f"http://{HOST}:{self.port}"
        self.responses = []
        self._crash = self._barrier = None
        server = make_server(HOST, 0, self._serve_stripe, threaded=True)
        self.callback(server.server_close)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.callback(server.shutdown)
        self.environment = {
            "FRONTENDS": store.url,
            "SELL_TOKEN": store.sell_token,
            "READ_TOKEN": store.read_token,
            "CHECKOUT_SECRET": "checkout secret",
            "CURRENCY": "eur",
            "HOLDS_FILE": str(directory / "holds"),
            "KEY_SECRET": "key secret",
            "SHOP_URL": self.url,
            "STRIPE_API": f"http://{HOST}:{server.port}",
            "STRIPE_KEY": "sk_test_fake",
            "WEBHOOK_SECRET": "whsec_fake",
        }
        self.stripe = self.load("fake_stripe")
        self.deliver, self.stripe.deliver = self.stripe.deliver, lambda _: 0

    @classmethod
    def replicated(cls, cluster, directory):
        """Use a cluster that can fail over, instead of `emporium_store`."""
        store = SimpleNamespace(
            url=",".join(cluster.frontends()),
            sell_token=cluster.folder.sell_token_file.read_text().strip(),
            read_token=cluster.folder.read_token_file.read_text().strip(),
        )
        return cls(store, directory)

    def load(self, name, directory=EXAMPLES, **settings):
        """Import one of the guide's programs into this process. A backend gets no thread that
        closes pages, because that would outlive the test."""
        spec = importlib.util.spec_from_file_location(name, directory / f"{name}.py")
        module = importlib.util.module_from_spec(spec)
        for sibling in EXAMPLES.glob("*.py"):  # each import must read the settings again
            sys.modules.pop(sibling.stem, None)
        environment = mock.patch.dict(os.environ, self.environment | settings)
        with environment, mock.patch.object(sys, "path", sys.path.copy()):
            spec.loader.exec_module(module)
        if watcher := getattr(module, "watcher", None):
            module.app.before_request_funcs[None].remove(watcher.start)
        return module

    def _serve_stripe(self, environ, start_response):
        if self._barrier and environ["REQUEST_METHOD"] == "POST":
            self._barrier.wait(120)
        if self._crash and environ["REQUEST_METHOD"] == "POST":
            when, self._crash = self._crash, None
            response = Response(status=500)
            if when == "after":
                response = Response.from_app(self.stripe.app, environ)
            self._newest.kill()
            return response(environ, start_response)
        return self.stripe.app(environ, start_response)

    @contextmanager
    def crashing(self, when):
        """Kill the newest process at its next write to Stripe, `before` or `after` its effect."""
        self._crash = when
        yield
        assert self._newest.wait(60) == -9

    def _flask(self, *arguments, **settings):
        command = [sys.executable, "-m", "flask", "--app", EXAMPLES / "backend.py", *arguments]
        with self.log.open("a") as log:
            process = self._newest = subprocess.Popen(
                command, env=self.environment | settings, stdout=log, stderr=log
            )
        self.enter_context(process)
        self.callback(process.kill)
        return process

    def start(self, **settings):
        """Start the backend."""
        backend = self._flask("run", "--port", str(self.port), **settings)
        eventually(lambda: backend.poll() or self.listens(self.port), "the backend listens")
        assert backend.poll() is None, self.log.read_text()

    @staticmethod
    def listens(port):
        """Whether a server has started."""
        with socket.socket() as probe:
            return probe.connect_ex((HOST, port)) == 0

    def stop(self):
        """Kill the newest process."""
        self._newest.kill()
        self._newest.wait(60)

    def staff(self, *arguments, **settings):
        """Run a staff command and return its exit status."""
        return self._flask(*arguments, **settings).wait(120)

    def post(self, path, data, **headers):
        """The backend's status code and JSON, or (0, {}) without a response."""
        headers.setdefault("Authorization", f"Bearer {self.environment['CHECKOUT_SECRET']}")
        try:
            response = requests.post(self.url + path, data, headers=headers, timeout=120)
        except requests.ConnectionError:
            return 0, {}
        self.responses.append(response.text)
        return response.status_code, response.json()

    def checkout(self, customer, checkout_id="a", **cart):
        """Repeat a checkout until it is decided. Returns its session, or the error."""

        def attempt():
            status, body = self.post(f"/checkout/{checkout_id}", {"customer": customer, **cart})
            return status not in {0, 503} and body

        body = eventually(attempt, f"the checkout of {customer}")
        return body.get("error") or self.stripe.sessions[body["url"].rpartition("/")[2]]

    def pay(self, session, *actions):
        """Press buttons on the payment page."""
        for action in actions or ["pay_by_card"]:
            page = self.stripe.app.test_client().post(
                f"/pay/{session['id']}", data={"action": action}
            )
            assert page.status_code == 303
        return session

    def call_stripe(self, path, **form):
        """Write to Stripe as another of the account's programs would."""
        headers = {"Authorization": f"Bearer {self.environment['STRIPE_KEY']}"}
        return self.stripe.app.test_client().post(path, data=form, headers=headers)

    def event_of(self, session):
        """The session's latest event."""
        return [x for x in self.stripe.events if x["data"]["object"]["id"] == session["id"]][-1]

    def deliver_until_accepted(self, event):
        """Retry a webhook, as Stripe does."""
        eventually(lambda: self.deliver(event) == 200, f"{event['type']} is accepted")

    def race(self, action, *arguments):
        """Call `action` with each argument. All calls read Stripe's state before any writes."""
        self._barrier = threading.Barrier(len(arguments), lambda: setattr(self, "_barrier", None))
        with ThreadPoolExecutor() as pool:
            return list(pool.map(action, arguments))

    def refunds(self, session):
        """The amounts refunded of a session's payment."""
        intent = session["payment_intent"]
        return [x["amount"] for x in self.stripe.refunds if x["payment_intent"] == intent]
