"""The web UI and the API of a real store behind a real nginx."""

import contextlib
import re
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from emporium.local import ports
from tests.benchmarks.page_rush.servers import NGINX
from tests.benchmarks.page_rush.servers import nginx as serve
from tests.browser import browsing
from tests.browser.browsing import BUY, LIVE, Browser, ordered, says
from tests.browser.running_store import SMALL, RunningStore
from tests.browser.staff import staff
from tests.support.repository import ROOT

PLAIN = """server {
    listen 80;
    location /a/ { proxy_pass http://127.0.0.1:8000/; }
    location /b/ { proxy_pass http://127.0.0.1:8010/; }
    location / { proxy_pass http://127.0.0.1:8000; proxy_set_header Host $host; }
}"""

pytestmark = pytest.mark.skipif(NGINX is None, reason="nginx is not installed")


@pytest.fixture(scope="module")
def store(browser: Browser, tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningStore]:
    """A small store that also accepts the host name allowed.example."""
    assert browser.chromium.is_connected()
    options = ("--allowed-hosts", "allowed.example")
    started = RunningStore(tmp_path_factory.mktemp("store"), *options, counts=SMALL)
    with contextlib.closing(started):
        yield started


@contextlib.contextmanager
def nginx(servers: str, store: RunningStore, folder: Path) -> Iterator[int]:
    """Run a configuration that is written for the default ports. Yields the proxy's port."""
    port = ports.free_base("127.0.0.1", [0])
    for usual, address in zip(("127.0.0.1:8000", "127.0.0.1:8010"), store.addresses, strict=True):
        servers = servers.replace(usual, urlsplit(address).netloc)
    with serve(servers, port, folder):
        yield port


def test_plain_proxies_work(browser: Browser, store: RunningStore, tmp_path: Path) -> None:
    """With a sub-path and a rewritten Host, and with an allowed Host that has lost its port."""
    with nginx(PLAIN, store, tmp_path) as port:
        for address in (f"http://shop.example:{port}/a/", f"http://allowed.example:{port}/"):
            with browser.visit(address) as page:
                page.wait_for_selector(LIVE)
                number = store.orders() + 1
                page.locator(BUY).first.click()
                ordered(page, number)
                assert page.goto(f"http://other.example:{port}/").status == 403


def test_sub_paths_share_no_purchases(
    browser: Browser, store: RunningStore, tmp_path: Path
) -> None:
    """They may be different stores, and an open purchase must not resume at the wrong one."""
    with (
        nginx(PLAIN, store, tmp_path) as port,
        browser.visit(f"http://shop.example:{port}/a/") as page,
    ):
        page.route("**/a/v1/orders", lambda route: route.abort())
        page.locator(BUY).first.click()
        page.goto(f"http://shop.example:{port}/b/")
        browsing.ready(page)
        assert page.locator("#view-mine li").count() == 0


def test_another_site_cannot_send_the_same_origin_header(
    browser: Browser, store: RunningStore, tmp_path: Path
) -> None:
    """The browser drops the header or stops at the preflight."""
    site = "server { listen 80; server_name other.example; return 200 page; }"
    buy = """url => Promise.allSettled(["cors", "no-cors"].map(
      mode => fetch(url, {mode, headers: {"Emporium-Same-Origin": "1"}})))"""
    before = store.orders()
    with nginx(PLAIN + site, store, tmp_path) as port, browser.visit(store.address) as page:
        page.goto(f"http://other.example:{port}/")
        results = page.evaluate(buy, f"http://shop.example:{port}/a/buy/1")
    assert [each["status"] for each in results] == ["rejected", "fulfilled"]
    assert store.orders() == before


def test_the_documented_configuration(
    browser: Browser, store: RunningStore, tmp_path: Path
) -> None:
    """Every view and link stays below the public address, also when a frontend is killed."""
    manual = (ROOT / "docs/operating/local.md").read_text(encoding="utf-8")
    (servers,) = re.findall(r"```nginx\n(.*?)```", manual, re.DOTALL)
    link = "async () => (await fetch('v1/items?limit=1')).headers.get('Link')"
    requested: list[str] = []
    with contextlib.ExitStack() as stack:
        public = f"http://shop.example:{stack.enter_context(nginx(servers, store, tmp_path))}/shop/"
        page = stack.enter_context(browser.visit(public.rstrip("/")))
        page.on("request", lambda request: requested.append(request.url))
        page.wait_for_selector(LIVE)
        serving = int(page.locator("#link").text_content()[-1])
        number = store.orders() + 1
        store.run("kill", f"frontend-{serving}")
        stack.callback(store.run, "start", f"frontend-{serving}")
        says(page, LIVE, f"frontend-{1 - serving}")
        with page.expect_response(lambda each: each.ok and each.url.endswith("/orders")) as bought:
            page.locator(BUY).first.click()
        ordered(page, number)
        assert bought.value.headers["location"] == f"/shop/v1/orders/{number}"
        assert page.evaluate(link).startswith("</shop/v1/items?after=1")
        for view in ("orders", "audit", "scenarios"):
            page.locator(f"#tab-{view}").click()
            page.wait_for_selector(f"#view-{view} :is(li, tbody tr)")
        assert page.evaluate("async () => (await fetch('buy/1')).status") == 404
        requested += page.evaluate("[...document.links].map(each => each.href)")
        page.locator(".edit").first.evaluate("link => link.click()")
        staff.press(page, "Restock")
        staff.enter(page, restock=10)
        staff.agree(page)
        requested += page.evaluate("[...document.links].map(each => each.href)")
        assert [url for url in requested if not url.startswith(public)] == []
