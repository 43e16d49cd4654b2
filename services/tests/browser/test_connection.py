"""The page's connection over fake frontends: they die, come back, refuse, and answer late."""

from typing import Any

from tests.browser.browsing import (
    BUY,
    LIVE,
    RETRYING,
    SAID,
    Browser,
    disconnected_for,
    reaches,
    says,
)
from tests.support.fakes.fake_ui import FakeFrontend, serve
from tests.support.waiting import eventually, never


def test_the_page_moves_to_another_frontend_with_its_open_purchase(
    browser: Browser, fake: FakeFrontend
) -> None:
    """The visitor repeats the purchase there under its key."""
    other = FakeFrontend()
    other.frontends = [FakeFrontend.frontend(1, "127.0.0.1:1", own=True)]
    with serve(other) as second, serve(fake) as first:
        port = second.rstrip("/").rpartition(":")[2]
        fake.frontends.append(FakeFrontend.frontend(1, f"127.0.0.1:{port}"))
        with browser.visit(first) as page:
            fake.unknown = 10_000
            page.locator(BUY).first.click()
            page.wait_for_selector(f"{SAID} {RETRYING}")
            fake.dead = True
            page.wait_for_url(second)
            says(page, LIVE, "frontend-1")
            page.locator("#tab-mine").click()
            page.locator('#view-mine [name="retry"]').click()
            eventually(lambda: len(other.store.sales) == 1, "the order")
    key = next(key for _, path, key in fake.requests if path == "/v1/orders")
    assert other.store.sales[0].request_id == key


def test_the_page_stays_at_a_forwarded_port(browser: Browser, fake: FakeFrontend) -> None:
    """The addresses that the store knows are another machine's: here another store may answer."""
    with serve(FakeFrontend()) as second, serve(fake) as first:
        port = second.rstrip("/").rpartition(":")[2]
        fake.frontends[0]["address"] = "10.0.0.7:8000"
        fake.frontends.append(FakeFrontend.frontend(1, f"10.0.0.8:{port}"))
        with browser.visit(first) as page:
            fake.dead = True
            disconnected_for(page, 4)  # it moves after 3.5 s
            never(lambda: page.evaluate("location.href") != first, "another store", for_s=1.0)


def test_a_frontend_that_comes_back_while_the_page_moves_may_die_again(
    browser: Browser, fake: FakeFrontend
) -> None:
    """The page stays at first, and moves the second time."""
    held: list[Any] = []
    with serve(FakeFrontend()) as second, serve(fake) as first:
        port = second.rstrip("/").rpartition(":")[2]
        fake.frontends.append(FakeFrontend.frontend(1, f"127.0.0.1:{port}"))
        with browser.visit(first) as page:
            page.evaluate("AbortSignal.timeout = () => new AbortController().signal")
            page.route(f"{second}v1/cluster", lambda route: held.append(route), times=1)  # noqa: PLW0108
            fake.dead = True
            eventually(lambda: page.evaluate("1") and held, "a question to the other one")
            fake.dead = False
            page.wait_for_selector(LIVE)
            held[0].continue_()
            page.wait_for_selector(LIVE)
            assert page.url == first
            fake.dead = True
            page.wait_for_url(second)


def test_a_refused_history_is_asked_for_again(browser: Browser, address: str) -> None:
    """Until it is there the page doesn't know whether sales have stopped."""
    refused: list[Any] = []
    with browser.visit(address) as page:

        def refuse(route: Any) -> None:
            refused.append(route)
            route.fulfill(status=503, json={})

        page.route("**/v1/cluster/history", refuse, times=1)
        page.reload()
        eventually(lambda: page.evaluate("1") and refused, "the question")
        page.wait_for_selector("#lanes .alive", state="attached")
        assert page.locator("#longest").text_content() == ""
        says(page, "#lanes .stop", "472 ms")
        page.wait_for_selector('#longest[data-outages="1"]')


def test_what_comes_while_the_history_is_on_its_way_is_kept(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """A second that is left out would look like one in which nobody could buy."""
    held: list[Any] = []
    seconds = """async () => (await import("/page/model.js")).model.seconds.map(({at}) => at)"""
    with browser.visit(address) as page:
        page.route("**/v1/cluster/history", lambda route: held.append((route, route.fetch())))
        page.reload()
        eventually(lambda: len(page.evaluate(seconds)) > 1, "seconds from the stream")
        past = {second["at"] for second in fake.seconds[:-1]}
        route, answer = held[0]
        route.fulfill(response=answer)
        eventually(lambda: len(page.evaluate(seconds)) > 60, "the history")
        assert past - set(page.evaluate(seconds)) == set()


def test_an_outage_that_is_reported_between_two_streams_is_shown(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """No change has come on the first stream, so the second has no event id to resume from."""
    fake.stream_lasts_s = 0.3
    with browser.visit(address) as page:
        page.wait_for_selector('#longest[data-outages="1"]')

        def report_a_gap(route: Any) -> None:
            fake.stream_lasts_s = 600
            last = fake.seconds[-1]["at"]
            fake.gaps.append({"from": last - 600, "to": last})
            fake.tell("gap", fake.gaps[-1])
            route.continue_()

        page.route("**/v1/cluster/events", report_a_gap, times=1)
        page.wait_for_selector('#longest[data-outages="2"]')


def test_a_viewer_that_comes_back_is_told_what_it_missed(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """Its stream was broken, as that of a viewer who was too slow."""
    with browser.visit(address) as page:
        page.locator("#events summary").click()
        fake.lead("catalog", 0)
        says(page, '#events [data-event="leader"][data-epoch="5"]', "catalog-0")
        fake.dead = True
        reaches(page, "#link", "lost")
        fake.lead("catalog", 2)
        fake.dead = False
        says(page, '#events [data-event="leader"][data-epoch="6"]', "catalog-2")
        page.wait_for_selector(LIVE)


def test_the_page_reconnects_over_a_slow_link(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """After a long outage, each response takes 300 ms."""
    link = {"offline": False, "latency": 300, "downloadThroughput": -1, "uploadThroughput": -1}
    with browser.visit(address) as page:
        session = page.context.new_cdp_session(page)
        session.send("Network.enable")
        session.send("Network.emulateNetworkConditions", link)
        fake.dead = True
        disconnected_for(page, 5)
        fake.dead = False
        page.wait_for_selector(LIVE)


def test_the_page_stays_at_a_live_frontend_whose_stream_stalls(
    browser: Browser, fake: FakeFrontend
) -> None:
    """It polls instead."""
    other = FakeFrontend()
    fake.stream_lasts_s = 0.3
    with serve(other), serve(fake) as first:
        fake.frontends.append(FakeFrontend.frontend(1, other.frontends[0]["address"]))
        with browser.visit(first) as page:
            page.route(f"{first}v1/cluster/events", lambda _: None)
            page.wait_for_selector('#link[data-state="polling"]')
            assert page.url == first


def test_a_foreign_page_is_not_an_event_stream(browser: Browser, address: str) -> None:
    """The UI polls instead of requesting the stream in a tight loop."""
    with browser.visit(address) as page:
        page.route("**/v1/cluster/events", lambda route: route.fulfill(body="<p>\n\nSign in"))
        page.reload()
        page.wait_for_selector('#link[data-state="polling"]')
