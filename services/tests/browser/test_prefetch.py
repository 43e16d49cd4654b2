"""A URL that the browser loads ahead of time buys nothing."""

from contextlib import closing

import pytest

from tests.browser.running_store import SMALL, RunningStore
from tests.support.waiting import eventually

LINK = """href => new Promise(done => document.head.append(Object.assign(
    document.createElement("link"), {rel: "prefetch", href, onload: done, onerror: done})))"""
RULE = """([action, url]) => document.head.append(Object.assign(document.createElement("script"),
    {type: "speculationrules", text: JSON.stringify({[action]: [{urls: [url]}]})}))"""


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    """A bookstore that also has a name for which browsers send no `Sec-Fetch-*` headers."""
    folder = tmp_path_factory.mktemp("store")
    with closing(RunningStore(folder, "--allowed-hosts=shop.example", counts=SMALL)) as started:
        yield started


def load_ahead(page, hint, url):
    """Give the browser this hint, and wait until it has the response."""
    if hint == "link":
        page.evaluate(LINK, url)
        return
    session, states = page.context.new_cdp_session(page), set()
    session.on("Preload.prefetchStatusUpdated", lambda event: states.add(event["status"]))
    session.send("Preload.enable")
    page.evaluate(RULE, [hint, url])
    # Playwright delivers events only during a call.
    eventually(lambda: page.evaluate("true") and states & {"Ready", "Failure"}, "the prefetch")


@pytest.mark.parametrize(
    ("hint", "host"),
    [
        *((hint, "127.0.0.1") for hint in ("link", "prefetch", "prerender")),
        ("link", "shop.example"),
    ],
)
def test_only_the_visit_after_a_prefetch_buys(browser, store, hint, host):
    """The visit gets its own response, and not the rejection."""
    before, address = store.orders(), store.address.replace("127.0.0.1", host)
    with closing(browser.chromium.new_context(bypass_csp=True)) as context:
        page = context.new_page()
        page.goto(f"{address}lookup/1")
        load_ahead(page, hint, f"{address}buy/1")
        assert store.orders() == before
        with page.expect_navigation() as visit:
            page.evaluate("location.href = '/buy/1'")
        assert visit.value.json() == {"result": "Success"}
    assert store.orders() == before + 1
