"""The example shop under gunicorn and nginx, with the guide's configuration."""

import itertools
import signal
import sys
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from unittest import mock
from urllib.parse import urljoin

import psutil
import pytest
import requests

from emporium.testing import TemporaryStore
from tests.benchmarks.page_rush.servers import NGINX, shop_behind_nginx
from tests.browser.browsing import PHONE, picture
from tests.support.processes.ticket_shop import EXAMPLES, TicketShop
from tests.support.waiting import eventually

pytestmark = pytest.mark.skipif(
    not NGINX or sys.platform != "linux", reason="requires nginx and Linux"
)

BALANCER = "127.0.0.2"
ADDRESSES = (f"127.1.{n // 250}.{n % 250 + 1}" for n in itertools.count())
CROWD = 10
TITLE = """<i>regular</i> '"><script>alert(1)</script>"""
CART = {"regular": 1}
# A form that waits for a starting worker would signal a rush, in which `/pay` needs several turns.
ONE_TURN = ("rate=20r/s", "rate=1r/m"), (" burst=1000", ""), ("X-Request-Start $msec", "X-Unused 1")


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    """One shop for all tests. nginx trusts one load balancer, and reports its cache status."""
    edits = (
        ("# set_real_ip_from 10.0.0.0/8", f"set_real_ip_from {BALANCER}"),
        ("# real_ip_header", "real_ip_header"),
        ("gunzip on;", "gunzip on; add_header Cache-Status $upstream_cache_status;"),
        ("max_conns=32", f"max_conns={CROWD}"),
        ("rate=5r/s", "rate=1r/m"),
    )
    with TemporaryStore() as store, TicketShop(store, tmp_path_factory.mktemp("shop")) as made:
        store.client.create_item("regular", title=TITLE, topic="tickets", price=100, stock=999)
        with shop_behind_nginx(EXAMPLES, made.environment | {"no_proxy": "*"}, *edits) as made.pids:
            yield made


def visit(url, form=None, source=None, *, refresh=True, **options):
    """Send a request from a new browser, by default at a new address, and follow where it leads."""
    with requests.Session() as session:
        session.trust_env = False
        address = source or next(ADDRESSES), 0
        session.get_adapter(url).init_poolmanager(2, 1, source_address=address)
        page = session.request("POST" if form else "GET", url, data=form, timeout=60, **options)
        path = page.headers.get("Refresh", "").partition("url=")[2] if refresh else ""
        return session.get(urljoin(url, path), timeout=60, **options) if path else page


def session_of(shop, response):
    """The session whose payment page this is, or None."""
    return shop.stripe.sessions.get(response.url.rpartition("/")[2])


@contextmanager
def crowded(shop):
    """Fill the shortened queue with checkouts that wait for Stripe."""
    stripe, waiting, over = shop.stripe.app.wsgi_app, set(), threading.Event()

    def stall(environ, start_response):
        if environ["PATH_INFO"] == "/v1/checkout/sessions":
            waiting.add(environ["HTTP_IDEMPOTENCY_KEY"])
            over.wait(60)
        return stripe(environ, start_response)

    with (
        mock.patch.object(shop.stripe.app, "wsgi_app", stall),
        ThreadPoolExecutor(CROWD) as pool,
    ):
        buyers = [
            pool.submit(visit, shop.url + "/cart", CART, next(ADDRESSES)) for _ in range(CROWD)
        ]
        try:
            eventually(lambda: len(waiting) == len(buyers), "all buyers wait")
            yield
        finally:
            over.set()
    assert all(session_of(shop, each.result()) for each in buyers)


def test_everybody_shares_one_page(shop):
    """No query, cookie or header makes a new cache entry, and no order enters the cache."""
    cookies = visit(shop.url + "/cart", CART).history[-1].cookies
    assert 'data-state="held"' in visit(shop.url + "/orders", cookies=cookies).text
    assert 'data-state="held"' not in visit(shop.url + "/orders").text
    pages, redirects = [], []
    for n in range(20):
        headers = {"Accept-Encoding": f"x{n}" + n % 2 * ", gzip", "Cache-Control": "no-cache"}
        pages.append(page := visit(f"{shop.url}/?regular={n}", cookies=cookies, headers=headers))
        assert "<select" in page.text and 'data-state="' not in page.text and not page.cookies
        assert ("Content-Encoding" in page.headers) == n % 2
        redirects.append(
            visit(f"{shop.url}/?{n}", headers={"Host": f"w{n}"}, allow_redirects=False)
        )
    assert {each.headers["Location"] for each in redirects} == {shop.url + "/"}
    for responses in pages, redirects:
        statuses = {each.headers["Cache-Status"] for each in responses[1:]}
        assert "HIT" in statuses and statuses <= {"HIT", "EXPIRED"}


def test_concurrent_buyers_of_one_address_get_ten_holds(shop):
    """The count is exact, and ignores the visitor's X-Forwarded-For."""

    def check_out(n):
        forged = {"X-Forwarded-For": f"192.0.2.{n}"}
        # With the turns at /pay, this address would exceed the fixture's request limit.
        page = visit(shop.url + "/cart", CART, "127.0.0.3", refresh=False, headers=forged)
        return page.status_code, 'data-state="held"' in page.text

    with ThreadPoolExecutor(CROWD) as pool:
        assert Counter(pool.map(check_out, range(16))) == {(200, True): 10, (409, False): 6}
    assert session_of(shop, visit(shop.url + "/cart", CART))


@pytest.mark.parametrize(
    ("pattern", "status"),
    [
        ("192.0.2.10", 429),
        ("192.0.3.{}", 200),
        ("2001:db8:a::{}", 429),
        ("2001:db8:0:{}::1", 200),
        ("10.0.0.1", 200),
        ("127.0.0.1", 200),
    ],
)
def test_requests_are_limited_by_address(shop, pattern, status):
    """The limit spares the cached page, the webhook, a payer's return and private addresses."""
    for n in range(60):
        sender = {"source": BALANCER, "headers": {"X-Forwarded-For": pattern.format(n)}}
        response = visit(shop.url + "/orders", **sender)
    assert (response.status_code, response.headers["Cache-Control"]) == (status, "no-store")
    assert visit(shop.url, **sender).status_code == 200
    assert visit(shop.url + "/webhook", "unsigned", **sender).status_code == 400
    assert visit(shop.url + "/paid", allow_redirects=False, **sender).status_code == 303


@pytest.mark.parametrize("scripts", [False, True])
def test_a_crowd_at_stripe_blocks_no_seat_payment_or_page(shop, browser, scripts):
    """A further buyer sees the hold, continues without a click, and can go back afterwards."""
    session = shop.pay(session_of(shop, visit(shop.url + "/cart", CART)))
    with closing(browser.chromium.new_page(viewport=PHONE, java_script_enabled=scripts)) as page:
        page.goto(shop.url)
        page.get_by_label("regular").select_option("2")
        with crowded(shop):
            with page.expect_response(lambda each: each.status == 503):
                page.get_by_text("Check out").click()
            page.wait_for_url("**/pay*")
            page.wait_for_selector("[data-state=held]")
            assert TITLE in page.inner_text("main")
            picture(page, "buyer-queued")
            assert shop.deliver(shop.event_of(session)) == 200
            assert (
                'data-state="confirmed"' in visit(f"{shop.url}/paid?session={session['id']}").text
            )
            eventually(lambda: visit(shop.url).headers["Cache-Status"] == "EXPIRED", "a refresh")
        page.wait_for_url("**/pay/*")
        assert session_of(shop, page)["amount_total"] == 200
        page.go_back()
        page.wait_for_url(shop.url + ("/orders" if scripts else "/"))


def test_a_full_queue_keeps_the_hold_and_spares_stripe(tmp_path):
    """All buyers and the JSON route share the queue, but visitors without a cookie stay out."""
    with TemporaryStore() as store, TicketShop(store, tmp_path) as shop:
        store.client.create_item("regular", topic="tickets", price=100, stock=9)
        with shop_behind_nginx(EXAMPLES, shop.environment | {"no_proxy": "*"}, *ONE_TURN):
            assert visit(shop.url + "/pay").status_code == 200
            first, second = (visit(shop.url + "/cart", CART) for _ in range(2))
            assert visit(shop.url + "/checkout/a", CART, "127.0.0.1").status_code == 503
        assert list(shop.stripe.sessions.values()) == [session_of(shop, first)]
    assert 'data-state="held"' in second.text and second.headers["Refresh"].endswith("/pay")


def test_only_an_admitted_storefront_joins_the_queue_for_stripe(tmp_path):
    """The queue has one turn, which the buyer gets. The storefront is admitted as in the manual."""
    admit = "default public;", "default public; 127.0.0.9 private;"
    edits = *ONE_TURN, admit
    with TemporaryStore() as store, TicketShop(store, tmp_path) as shop:
        store.client.create_item("regular", topic="tickets", price=100, stock=9)
        with shop_behind_nginx(EXAMPLES, shop.environment | {"no_proxy": "*"}, *edits):
            assert visit(shop.url + "/checkout/a", CART).status_code == 404
            assert session_of(shop, visit(shop.url + "/cart", CART))
            assert visit(shop.url + "/checkout/a", CART, "127.0.0.9").status_code == 503


@pytest.mark.parametrize(("path", "form", "share"), [("/webhook", "x", 20), ("/pay", None, 1)])
def test_one_address_gets_only_a_share_of_a_routes_threads(shop, path, form, share):
    """The request limit spares the webhook, and sends `/pay` on to the waiting page."""
    address, workers = next(ADDRESSES), psutil.Process(shop.pids["backend"]).children()
    eventually(lambda: visit(shop.url + "/paid", source=address).status_code == 429, "the limit")
    send = partial(visit, shop.url + path, form, address, allow_redirects=False)
    with ThreadPoolExecutor(share + 2) as pool, ExitStack() as frozen:
        for worker in workers:
            worker.suspend()
            frozen.callback(worker.resume)
        sent = [pool.submit(send, cookies={"buyer": "x"}) for _ in range(share + 2)]
        eventually(lambda: sum(each.done() for each in sent) == 2, "nginx rejects the excess")
    assert [each.result().status_code for each in sent].count(429) == 2


def test_a_form_that_finds_no_worker_is_sent_again(tmp_path, browser):
    """Without scripts, the busy page repeats only a GET, because a refresh would drop the form."""
    with TemporaryStore() as store, TicketShop(store, tmp_path) as shop:
        store.client.create_item("regular", topic="tickets", price=100, stock=9)
        settings, edit = shop.environment | {"no_proxy": "*"}, ("max_conns=2000", "down")
        with (
            shop_behind_nginx(EXAMPLES, settings, edit),
            closing(browser.chromium.new_page()) as page,
        ):
            assert "Refresh" in visit(shop.url + "/cart").headers
            page.goto(shop.url)
            page.get_by_label("regular").select_option("2")
            with page.expect_response(lambda each: each.status == 503) as busy:
                page.get_by_text("Check out").click()
            assert "refresh" not in busy.value.headers
            assert "regular=2" in page.wait_for_event("request").post_data


@pytest.mark.parametrize("number", [signal.SIGHUP, signal.SIGTTOU])
def test_both_sockets_keep_a_worker(shop, number):
    """Otherwise the shop could sell without receiving its payments."""
    master = psutil.Process(shop.pids["backend"])
    before = set(master.children())
    master.send_signal(number)
    eventually(lambda: not before <= set(master.children()), "a worker stops")
    assert visit(shop.url + "/orders").status_code == 200
    assert session_of(shop, visit(shop.url + "/cart", CART))


def test_a_wrong_server_name_causes_no_redirect_loop(tmp_path):
    """nginx then takes the shop's own host for an alias."""
    edit = "server_name shop.example", "server_name other.example"
    with TemporaryStore() as store, TicketShop(store, tmp_path) as shop:
        store.client.create_item("regular", topic="tickets", price=100, stock=9)
        with shop_behind_nginx(EXAMPLES, shop.environment | {"no_proxy": "*"}, edit):
            assert "<select" in visit(shop.url).text
