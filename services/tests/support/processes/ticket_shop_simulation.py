"""Random buyers, staff and faults around the example shop, with checks that do not use its code.

The backend runs in this process against a real store and the fake of Stripe. One thread does
everything, so a seed repeats its run.
"""

import random
import re
import sys
from collections import Counter
from contextlib import suppress
from unittest import mock

import stripe

from emporium.testing import TemporaryStore
from tests.support.processes.ticket_shop import EXAMPLES, TicketShop, call_off

PRICES = {"sat": 3000, "sun": 2000, "stream": 500}
ACTIVE = {"held", "confirmed"}
STEPS = 90
WEIGHTS = {
    "order": 12,
    "pay_now": 4,
    "pay": 10,
    "look": 4,
    "release": 1,
    "expire": 4,
    "time_out": 1,
    "webhook": 5,
    "call_off": 2,
    "transfer": 3,
    "refund": 1,
    "watch": 2,
    "outage": 1,
    "crash": 4,
}


class Down(BaseException):
    """The backend is not running. No handler of the shop may catch this."""


def simulate(seed, directory, example=EXAMPLES):
    """Run and check one sale, and return its counts. A failure has the seed and the steps."""
    with TemporaryStore() as temporary, TicketShop(temporary, directory) as shop:
        sale = Simulation(seed, temporary, shop, example)
        try:
            sale.run()
        except Exception as error:
            error.add_note(f"seed {seed}, after these steps: {' '.join(sale.steps)}")
            raise
        return sale.counts


class Buyer:
    """A browser, with its last form and every payment page that it has opened."""

    def __init__(self, app):
        self.browser, self.form, self.pages = app.test_client(), {}, []
        self.browser.set_cookie(f"new-buyer-{id(self)}", "1", domain="127.0.0.1")
        with self.browser:
            self.browser.get("/orders")
            self.customer = sys.modules["admission"].customer()


class Simulation:
    """Each name in `WEIGHTS` is a method, which gets a random buyer."""

    def __init__(self, seed, temporary, shop, example):
        self.random, self.steps, self.counts = random.Random(seed), [], Counter()
        self.temporary, self.store, self.shop = temporary, temporary.client, shop
        for item, price in PRICES.items():
            self.store.create_item(item, topic="tickets", price=price, capacity=9)
        settings = {"HOLD_SECONDS": "400", "HOLDS_PER_ADDRESS": "0"}
        self.app = shop.load("backend", example, **settings).app
        self.app.config["SERVER_NAME"] = shop.url.removeprefix("http://")
        self.app.config["PROPAGATE_EXCEPTIONS"] = True
        self.watcher, self.cursor = sys.modules["watcher"], ""
        self.down_until, self.fuse = 0, None
        shop.enter_context(mock.patch("offers.KEEP_SECONDS", 0))
        # A seed must decide the order of all writes.
        shop.enter_context(mock.patch("emporium.admin.items.item_cancellation.in_flight", map))
        shop.stripe.http = mock.Mock(request=self._post_webhook)
        self._may_crash(stripe.RequestsClient, "request_with_retries")
        for name in "place_order", "confirm", "cancel":
            self._may_crash(sys.modules["common"].store, name)
        self.buyers = [Buyer(self.app) for _ in range(3)]

    def _may_crash(self, owner, name):
        original = getattr(owner, name)

        def call(*arguments, **named):
            self._burn()
            result = original(*arguments, **named)
            self._burn()
            return result

        self.shop.enter_context(mock.patch.object(owner, name, call))

    def _burn(self):
        if self.fuse is not None:
            self.fuse -= 1
            if not self.fuse:
                self.fuse, self.cursor = None, ""
                raise Down

    def _require_backend(self):
        if len(self.steps) < self.down_until:
            raise Down

    def _open(self, buyer, path, form=None):
        self._require_backend()
        response = buyer.browser.open(path, method="POST" if form else "GET", data=form)
        assert response.status_code in {200, 303, 409}, response.text
        return response

    def _post_webhook(self, *_, body, headers):
        self._require_backend()
        response = self.app.test_client().post("/webhook", data=body, headers=headers)
        assert response.status_code == 200
        return mock.Mock(status=200)

    def _command(self, *words):
        return self.app.test_cli_runner().invoke(args=words, catch_exceptions=False)

    def _some(self, candidates):
        """One of the candidates, or none if there is none."""
        return self.random.sample(candidates, min(len(candidates), 1))

    def _sessions(self, buyer=None):
        prefix, sessions = buyer.customer if buyer else "", self.shop.stripe.sessions.values()
        return [each for each in sessions if each["client_reference_id"].startswith(prefix)]

    def run(self):
        """Take the steps. Then let Stripe's retries and the staff's commands finish the sale."""
        for name in self.random.choices(list(WEIGHTS), list(WEIGHTS.values()), k=STEPS):
            number = self.random.randrange(len(self.buyers))
            self.steps.append(f"{name}({number})")
            with suppress(Down):
                getattr(self, name)(self.buyers[number])
        self.down_until, self.fuse = 0, None
        self.steps.append("end")
        if self.random.random() < 0.5:  # otherwise the webhooks are lost
            for event in self.random.sample(self.shop.stripe.events, len(self.shop.stripe.events)):
                self.shop.deliver(event)
        for command in "release-holds", "reconcile":
            result = self._command(command)
            assert result.exit_code == 0, result.output
        assert not self.store.orders(state="held")
        self.check_money(self._sessions())
        refunds = len(self.shop.stripe.refunds)
        for buyer in self.buyers:
            self.look(buyer)
            with buyer.browser.session_transaction() as cookie:
                cookie.pop("sessions", None)
            self.look(buyer)
            self.check_receipts(buyer)
        assert len(self.shop.stripe.refunds) == refunds
        self.counts["refunds"] = refunds

    def order(self, buyer):
        """Send a new form, or the previous form again."""
        if self.random.random() < 0.7:
            self.look(buyer)
        on_sale = [each.item for each in self.store.items() if each.on_sale]
        items = self.random.sample(sorted(on_sale), min(len(on_sale), self.random.randint(1, 2)))
        form = buyer.form | {"_": "1"} | {item: self.random.randint(1, 2) for item in items}
        before, earlier = len(self.store.orders()), self._sessions(buyer)
        response = self._open(buyer, "/cart", form)
        if any(x.state == "held" and not x.replaces for x in self.store.orders(after=before)):
            assert all(each["status"] != "open" for each in earlier), "two pages can be paid"
            self.check_money(earlier)
        if "Refresh" in response.headers:
            self.pay_now(buyer)

    def pay_now(self, buyer):
        """A payment page must charge for the buyer's hold, and nothing else."""
        location = self._open(buyer, "/pay").location
        if session := self.shop.stripe.sessions.get(location.rpartition("/")[2]):
            assert session["status"] == "open" and self._is_for_held_tickets(session)
            buyer.pages.append(session)

    def pay(self, buyer):
        """Pay in any open tab. Half of the buyers never return to the shop."""
        for session in self._some([each for each in buyer.pages if each["status"] == "open"]):
            self.shop.pay(session)
            self.counts["payments"] += 1
            if self.random.random() < 0.5:
                self._open(buyer, f"/paid?session={session['id']}")

    def look(self, buyer):
        """The buyer's page has their tickets, payments and refunds, and nobody else's order."""
        page = self._open(buyer, "/orders").text
        buyer.form = dict(re.findall(r'type="hidden" name="(\w+)" value="(\w*)"', page))
        self.check_money(self._sessions(buyer))
        self.check_page(page, buyer, self._sessions(buyer))
        active = [x for x in self.store.orders(customer=buyer.customer) if x.state in ACTIVE]
        shown = {number: state for state, number in cards(page) if state in ACTIVE}
        assert shown == {each.number: each.state for each in active}

    def release(self, buyer):
        self._open(buyer, "/release", buyer.form | {"_": "1"})

    def expire(self, _):
        """All holds expire, because the store's clock would soon reach a remaining deadline."""
        for hold in self.store.orders(state="held"):
            self.temporary.expire_hold(hold.number)

    def time_out(self, buyer):
        for session in self._some([each for each in buyer.pages if each["status"] == "open"]):
            self.shop.call_stripe(f"/v1/checkout/sessions/{session['id']}/expire")

    def webhook(self, _):
        """Deliver a recent event and any other event, whether or not they have arrived before."""
        events = self.shop.stripe.events
        for event in self._some(events[-3:]) + self._some(events):
            self.shop.deliver(event)
            if (session := event["data"]["object"]).get("payment_status") == "paid":
                self.check_money([session])

    def call_off(self, _):
        """Call off a ticket, and put the previous ticket on sale again."""
        for item in PRICES:
            self.store.change(item, on_sale=True)
        call_off(self.store, self.random.choice(list(PRICES)))

    def transfer(self, buyer):
        """Give a paid order to this buyer, or to a customer who has no browser."""
        for order in self._some(self.store.orders(state="confirmed")):
            holder = self.random.choice([buyer.customer, "friend"])
            self.store.place_order(order.lines, holder, replaces=order.number).unwrap()

    def refund(self, buyer):
        """The command takes only the payer's tickets."""
        for session in self._some([x for x in buyer.pages if x["payment_status"] == "paid"]):
            others = [
                x for x in self.store.orders(state="confirmed") if x.customer != buyer.customer
            ]
            self._command("refund", session["id"])
            assert all(self.store.order(each.number).state == "confirmed" for each in others)

    def watch(self, _):
        """After a pass of the backend's thread, only held tickets can be paid."""
        self._require_backend()
        self.cursor = self.watcher.close_pages(self.cursor)
        open_pages = [each for each in self._sessions() if each["status"] == "open"]
        assert all(map(self._is_for_held_tickets, open_pages)), "a page outlasts its tickets"

    def outage(self, _):
        self.down_until, self.cursor = len(self.steps) + self.random.randint(2, 8), ""

    def crash(self, _):
        """Stop the backend just before or after one of its next calls."""
        self.fuse = self.random.randint(1, 8)

    def _last_order(self, session):
        """The order that a session pays for. The page's own keys start another payment."""
        order = self.store.order(int(session["metadata"]["emporium_order"]))
        while order.replaced_by:
            if (later := self.store.order(order.replaced_by)).request_id.startswith("web:"):
                break
            order = later
        return order

    def _is_for_held_tickets(self, session):
        order = self._last_order(session)
        return (order.state, order.total) == ("held", session["amount_total"])

    def check_money(self, sessions):
        """The money that is kept of each payment equals the tickets that someone holds for it."""
        for session in sessions:
            order = self._last_order(session)
            kept = paid(session) - sum(self.shop.refunds(session))
            worth = order.total if order.state == "confirmed" else 0
            assert kept == worth, f"{kept} is kept for order {order.number}, which is worth {worth}"

    def check_page(self, page, buyer, sessions):
        """A page has each payment and refund of these sessions, and only the buyer's orders."""
        assert amounts(page, "paid") == sorted(filter(None, map(paid, sessions)))
        refunds = [amount for each in sessions for amount in self.shop.refunds(each)]
        assert amounts(page, "refund") == sorted(refunds)
        own = {each.number for each in self.store.orders(customer=buyer.customer)}
        assert {*map(int, re.findall(r"(?i)order (\d+)", page))} <= own
        self.counts.update(state for state, _ in cards(page))

    def check_receipts(self, buyer):
        """In another browser, each payment's page shows tickets only if the payer has them."""
        for session in filter(paid, self._sessions(buyer)):
            page = self.app.test_client().get(f"/paid?session={session['id']}").text
            self.check_page(page, buyer, [session])
            order, ((state, number),) = self._last_order(session), cards(page)
            if order.customer != buyer.customer:
                assert state == "transferred"
            else:
                expected = "confirmed" if order.state == "confirmed" else "refunded"
                assert (state, number) == (expected, order.number)


def paid(session):
    """The amount that has arrived for a session."""
    return session["amount_total"] if session["payment_status"] == "paid" else 0


def cards(page):
    """The state and number of each order on a page."""
    found = re.findall(r'data-state="(\w+)">\s*<h2[^>]*>Order (\d+)', page)
    return [(state, int(number)) for state, number in found]


def amounts(page, kind):
    """The amounts of a page's `paid` or `refund` rows, in cents."""
    found = re.findall(rf'class="row {kind}">.*?(\d+)\.(\d\d)', page)
    return sorted(int("".join(each)) for each in found)
