"""A buyer uses the shop of `make shop` on a phone."""

import os
import re
import signal
import socket
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import psutil
import pytest

from emporium import Client
from emporium.lab.cluster.local import LocalCluster
from emporium.local.folder import StoreFolder
from emporium.local.ports import free_base
from tests.browser.browsing import PHONE, picture, violations
from tests.browser.running_store import COUNTS
from tests.browser.staff.staff import TOO_WIDE
from tests.support.processes.ticket_shop import EXAMPLES, HOST, kill_leader
from tests.support.processes.up_process import config_text
from tests.support.waiting import eventually

DEMO = [sys.executable, EXAMPLES / "demo.py", "--port"]


@pytest.fixture
def demo(tmp_path):
    """The buyers' address and the cluster. Ctrl-C must leave no process or data behind."""
    log, config = tmp_path / "log", tmp_path / "config"
    config.write_text(config_text(COUNTS))
    command = [*DEMO, str(free_base(HOST, [0, 1])), "--config", config]
    with log.open("w") as out, subprocess.Popen(command, stdout=out, process_group=0) as process:
        try:
            eventually(lambda: process.poll() or "Ctrl-C" in log.read_text(), "the shop", 90)
            url, data = re.search(r"(?s)Buyers: +(\S+).*--data (\S+)", log.read_text()).groups()
            children = psutil.Process(process.pid).children(recursive=True)
            yield url, LocalCluster.running(StoreFolder(Path(data)))
        finally:
            os.killpg(process.pid, signal.SIGINT)
    assert process.returncode == 0 and not Path(data).exists()
    eventually(lambda: not any(each.is_running() for each in children), "the store stops")


def inspect(page, name, shows):
    """Check the layout and accessibility, and keep a screenshot."""
    page.wait_for_selector(shows)
    page.wait_for_load_state()
    picture(page, f"buyer-{name}", whole=True)
    assert page.evaluate(TOO_WIDE) + violations(page) == []


def test_a_buyer_changes_the_cart_and_pays_during_failovers(browser, demo):
    """The buyer ends with one confirmed order, and the first payment page is closed."""
    url, cluster = demo
    with closing(browser.chromium.new_page(viewport=PHONE)) as page:
        requested = []
        page.on("request", lambda each: requested.append(each.url))
        page.goto(url.replace(HOST, "localhost"))
        shown = page.get_by_role("timer").inner_text()
        page.get_by_role("timer").filter(has_not_text=shown).wait_for()
        assert requested[1:] == [url] and not page.context.cookies()
        page.get_by_label("Early bird").select_option("4")
        inspect(page, "tickets", "select")
        page.get_by_text("Check out").dblclick()
        inspect(page, "payment", "text=pay by card")
        assert url + "cart?again" not in requested  # as the benchmark's buyers assume
        first = page.url
        page.go_back()
        inspect(page, "back", "[data-state=held]")
        page.get_by_label("Regular").select_option("1")
        page.get_by_text("Change and pay").click()
        inspect(page, "rejected", "[role=alert]:has-text('limit')")
        page.get_by_label("Early bird").select_option("2")
        kill_leader(cluster, "catalog")
        page.get_by_text("Change and pay").click()
        page.get_by_text("Back to the shop").click()
        inspect(page, "held", "[data-state=held]")
        page.get_by_role("link", name="Pay now").click()
        kill_leader(cluster, "order")
        page.get_by_text("pay by card").click()
        inspect(page, "confirmed", "[data-state=confirmed]")
        receipt = page.url
        page.get_by_role("link", name="Your orders").click()
        inspect(page, "orders", "[data-state=confirmed] ~ form")
        page.context.clear_cookies()
        assert 'data-state="confirmed"' in page.goto(receipt).text()
        page.goto(f"data:text/html,<form method=post action={url}cart><button>Check out")
        page.get_by_text("Check out").click()
        inspect(page, "problem", "text=Back to the tickets")
        assert "expired" in page.goto(first).text()
    with closing(browser.chromium.new_page(java_script_enabled=False)) as page:
        page.goto(url)
        page.get_by_label("Regular").select_option("1")
        page.get_by_text("Check out").click()
        page.get_by_text("Back to the shop").click()
        page.get_by_role("link", name="Pay now").click()
        page.get_by_text("pay by card").click()
        page.wait_for_selector("[data-state=confirmed]")
    with Client(cluster.frontends(), token=cluster.operator_token()) as store:
        orders = [(each.state, each.total) for each in store.orders()]
    assert orders == [("cancelled", 79600), ("confirmed", 69700), ("confirmed", 29900)]


def test_a_buyer_of_a_two_day_event_learns_which_day_is_full(browser, demo):
    """The groups and the rejection fit a desktop and a phone, also with a long title."""
    url, cluster = demo
    with Client(cluster.frontends(), token=cluster.operator_token()) as store:
        store.create_item("sun", title="Sunday in the old " + "boat" * 12, price=0, capacity=40)
        store.create_item("sat", title="Saturday", price=0, capacity=3)
        for title, uses in {"Weekend": ["sun", "sat"], "Brunch": ["sun"], "Gala": ["sat"]}.items():
            seats = dict.fromkeys(uses, 1)
            store.create_item(title.lower(), title=title, topic="tickets", price=900, uses=seats)
        store.create_item("stream", title="Stream", topic="tickets", price=500, stock=99)
    for name, viewport in {"desktop": {"width": 1280, "height": 800}, "phone": PHONE}.items():
        with closing(browser.chromium.new_page(viewport=viewport)) as page:
            eventually(lambda page=page: "Stream" in page.goto(url).text(), "the new tickets")
            saturday = page.get_by_role("group", name="Saturday", exact=True)
            saturday.get_by_label("Gala").select_option("2")
            page.get_by_label("Weekend").select_option("2")
            page.get_by_text("Check out").click()
            inspect(page, f"rooms-{name}", "[role=alert]:has-text('Saturday'):has-text('3')")
            assert page.get_by_label("Weekend").input_value() == "2"


def test_a_finished_countdown_keeps_the_selection(browser, demo):
    """The page offers a reload instead of discarding the buyer's input."""
    with closing(browser.chromium.new_page()) as page:
        page.clock.install()
        page.goto(demo[0])
        page.get_by_label("Regular").select_option("2")
        page.clock.fast_forward("06:00")
        page.get_by_role("link", name="Reload").wait_for()
        assert page.get_by_label("Regular").input_value() == "2"


def test_a_countdown_is_right_on_an_old_page_with_a_wrong_clock(browser, demo):
    """The sale starts within five minutes, and the page then reloads itself."""

    def from_cache(route):
        html = re.sub(r'data-now="\d+"', 'data-now="1000"', route.fetch().text())
        route.fulfill(body=re.sub(r">0:0\d:\d\d<", ">old<", html), content_type="text/html")

    with closing(browser.chromium.new_page()) as page:
        page.clock.install(time="2001-01-01")
        page.route(demo[0], from_cache, times=1)
        page.goto(demo[0])
        page.get_by_role("timer").filter(has_text=re.compile(r"^0:0[2-4]:")).wait_for()
        with page.expect_request(lambda each: each.is_navigation_request()):
            page.clock.fast_forward("06:00")


@pytest.mark.usefixtures("demo")
def test_the_printed_refund_command_works(tmp_path):
    """It has the running shop's secrets."""
    command = re.search(r"Refunds: +(.*)", (tmp_path / "log").read_text())[1]
    assert subprocess.run(["/bin/sh", "-c", command], check=False).returncode == 0


def test_a_busy_port_is_reported():
    """The message names the port."""
    with socket.create_server((HOST, 0)) as busy:
        port = str(busy.getsockname()[1])
        done = subprocess.run([*DEMO, port], capture_output=True, text=True, check=False)
    assert done.returncode == 1 and f"port {port}" in done.stderr
