"""The page over one small store of real processes: its views, kills, many viewers."""

import contextlib
import http.client
from typing import Any

from emporium.roles.frontend.monitor.sales_record import SHORTEST_GAP_MS
from tests.browser import browsing
from tests.browser.browsing import (
    BUY,
    LIVE,
    PHONE,
    PROJECTOR,
    Browser,
    is_focused,
    ordered,
    reaches,
    says,
)
from tests.browser.running_store import RunningStore
from tests.support.waiting import eventually

VIEWERS = 40
CHARTS = ("#chart-sales .curve", "#chart-latency .curve")
MORE_OUTAGES = "before => document.querySelector('#longest').dataset.outages > before"


def number_in(page: Any, selector: str) -> float:
    """The number that an element begins with."""
    text = str(page.locator(selector).text_content()).replace(",", "")
    digits = text.partition(" ")[0]
    return float(digits) if digits.replace(".", "").isdigit() else 0.0


def test_the_ten_views(browser: Browser, store: RunningStore) -> None:
    """Each shows what this store does: with customers from the page's own button."""
    with browser.visit(store.address) as page:
        browsing.start_customers(page)
        eventually(lambda: number_in(page, "#sales dd") > 0, "purchases a second", timeout_s=30)
        browsing.checks_pass(page)
        for role in ("order", "catalog"):
            says(page, f"#leader-{role}", store.leader(role))
        assert page.locator("#picture .box").count() == 1 + 2 + 3 + 3 + 1
        assert page.locator("#picture .cell").count() >= 6
        assert page.locator("#lanes .lane").count() == 9
        for chart in CHARTS:
            page.wait_for_selector(chart, state="attached")
        page.locator(BUY).first.click()
        ordered(page)
        page.wait_for_selector("#picture .way.lit", state="attached")
        for size, name in ((browsing.SCREEN, "desk"), (PROJECTOR, "projector")):
            page.set_viewport_size(size)
            bottom = "document.querySelector('main').getBoundingClientRect().bottom"
            assert page.evaluate(bottom) <= size["height"]  # nothing to scroll
            browsing.picture(page, name)
        page.set_viewport_size(browsing.SCREEN)
        page.emulate_media(color_scheme="dark")
        browsing.picture(page, "dark")
        page.emulate_media(color_scheme="light")
        page.locator("#tab-mine").click()
        page.wait_for_selector("#view-mine .state.order")
        key = str(page.locator("#view-mine code").text_content()).split()[-1]
        browsing.picture(page, "mine")
        page.locator("#tab-orders").click()
        page.wait_for_selector("#view-orders tbody tr:nth-child(25)")
        browsing.picture(page, "orders")
        page.locator("#older").click()
        page.wait_for_selector("#newest")
        assert number_in(page, "#view-orders td >> nth=0") <= store.orders() - 25
        for wanted in ("1", key):
            page.locator("#order").fill(wanted)
            page.keyboard.press("Enter")
            page.wait_for_selector("#view-orders tbody tr:first-child:last-child")
            page.locator("#order").fill("")
            page.keyboard.press("Enter")
            page.wait_for_selector("#view-orders tbody tr:nth-child(25)")
        page.locator("#tab-audit").click()
        reaches(page, "#view-audit .verdict", "good")
        browsing.picture(page, "audit")
        page.locator("#tab-scenarios").click()
        page.wait_for_selector("#view-scenarios button")
        browsing.picture(page, "scenarios")
        page.locator('#load [value="0"]').click()


def test_a_scenario_is_played(browser: Browser, store: RunningStore) -> None:
    """Its captions are on the map, the last one with the verdict and the seed."""
    eventually(store.whole, "a whole store", timeout_s=60)
    with browser.visit(store.address) as page:
        at_once = "**/v1/scenarios/*"
        page.route(at_once, lambda route: route.continue_(url=f"{route.request.url}?reading_ms=0"))
        page.locator("#tab-scenarios").click()
        page.locator("#view-scenarios button").first.click()
        page.locator(browsing.CONFIRM).click()
        page.wait_for_selector("#caption.running")
        says(page, '#caption.passed[data-seed="1"]', "1", timeout_ms=90_000)
        says(page, "#caption b", "Passed")
        browsing.picture(page, "scenario")


def test_a_purchase_by_keyboard_alone(browser: Browser, store: RunningStore) -> None:
    """From the top of the page: the skip link, the tab, the fields, the first button."""
    before = store.orders()
    with browser.visit(store.address) as page:
        page.keyboard.press("Tab")
        page.keyboard.press("Enter")
        for _ in range(8):
            page.keyboard.press("Tab")
            if is_focused(page, BUY):
                break
        page.keyboard.press("Enter")
        ordered(page, before + 1)
        assert is_focused(page, BUY)


def test_the_leader_is_killed_from_the_page(browser: Browser, store: RunningStore) -> None:
    """By keyboard: another one leads, the map strikes the old one out, the timeline marks it.
    The timeline and the latency chart show the pause."""
    eventually(store.whole, "a whole store", timeout_s=60)
    old = store.leader("catalog")
    with browser.visit(store.address) as page:
        before = store.orders()  # the status bar may still show an earlier test's sales
        browsing.start_customers(page)
        eventually(lambda: store.orders() > before + 10, "the customers buy")
        page.locator(f'[data-name="{old}"]').focus()
        page.keyboard.press("Enter")
        assert is_focused(page, "#break .kill")
        browsing.picture(page, "break-it")
        outages = int(page.locator("#longest[data-outages]").get_attribute("data-outages"))
        page.keyboard.press("Enter")
        page.wait_for_selector(f'.dead[data-name="{old}"]')
        assert is_focused(page, f'[data-name="{old}"]')
        eventually(lambda: store.leader("catalog") not in {old, ""}, "a new leader")
        says(page, "#leader-catalog", store.leader("catalog"))
        page.wait_for_selector("#lanes .mark.kill")
        page.wait_for_function(MORE_OUTAGES, arg=outages, polling=100)
        top = "#chart-latency .axis >> nth=2"
        eventually(lambda: number_in(page, top) >= SHORTEST_GAP_MS, "the pause in the chart")
        browsing.picture(page, "leader-killed")
        page.keyboard.press("Enter")
        page.locator("#break .start").click()
        eventually(store.whole, "a whole store", timeout_s=60)
        page.wait_for_selector(f'.box:not(.dead)[data-name="{old}"]')
        page.locator('#load [value="0"]').click()


def test_everything_that_can_be_broken(browser: Browser, store: RunningStore) -> None:
    """From the panel of a process, and mended there: the map shows each fault."""
    eventually(store.whole, "a whole store", timeout_s=60)
    with browser.visit(store.address) as page:

        def do(name: str, action: str, choice: str = "") -> None:
            page.locator(f'[data-name="{name}"]').click()
            if choice:
                page.locator(f'#break [name="{action}"]').select_option(choice)
            page.locator(f"#break .{action}").click()
            page.wait_for_selector("#break", state="hidden")

        do("order-1", "cut", "order-2")
        says(page, '[data-name="order-1"] .fact.bad', "order-2")
        says(page, '[data-name="order-2"] .fact.bad', "order-1")
        do("order-1", "heal")
        do("order-2", "delay", "200")
        says(page, '[data-name="order-2"] .fact.bad', "200 ms")
        assert page.locator("#picture .fact.bad").count() == 1  # not at the other ends
        do("order-2", "slow-disk")
        says(page, '[data-name="order-2"] .fact.bad', "400 ms")
        do("order-2", "heal")
        page.wait_for_function("() => !document.querySelector('#picture .fact.bad')")
        do("order-2", "pause")
        page.wait_for_selector('.paused[data-name="order-2"]')
        do("order-2", "resume")
        page.wait_for_selector('.follower[data-name="order-2"]')
        do("order-1", "lead")
        says(page, "#leader-order", "order-1")
        says(page, "#lanes .mark.cut", "/")
        store.run("switchover", "order", "--to", "0")


def test_a_purchase_without_a_majority_is_one_order(browser: Browser, store: RunningStore) -> None:
    """Two of three catalogs are paused during a purchase, and the page is loaded again."""
    eventually(store.whole, "a whole store", timeout_s=60)
    before = store.orders()
    paused = ("catalog-1", "catalog-2")
    with browser.visit(store.address) as page:
        store.run("pause", *paused)
        page.locator(BUY).first.click()
        says(page, "#tab-mine .badge", "1")
        page.reload()
        store.run("resume", *paused)
        page.locator("#tab-mine").click()
        page.wait_for_selector("#view-mine .state.order")
    assert store.orders() == before + 1


def test_all_catalogs_are_killed(browser: Browser, store: RunningStore) -> None:
    """The page says that nobody can buy, for how long, and that they can again."""
    eventually(store.whole, "a whole store", timeout_s=60)
    catalogs = [f"catalog-{number}" for number in range(3)]
    with browser.visit(store.address) as page:
        page.locator(BUY).first.click()
        ordered(page)
        store.run("kill", *catalogs)
        page.locator(BUY).first.click()
        page.wait_for_selector("#sales.stopped")
        page.wait_for_selector("#leader-catalog.bad")
        assert page.locator("#picture .dead").count() == 3
        browsing.picture(page, "all-catalogs-killed")
        store.run("start", *catalogs)
        page.wait_for_selector("#sales.back:not(.stopped)", timeout=60_000)
        ordered(page)


def sees_the_pause(stream: http.client.HTTPResponse) -> bool:
    """Whether the stream says that a replica has fallen silent, before it ends."""
    return any(b'"healthy":false' in line for line in stream)


def test_forty_viewers_of_one_frontend(browser: Browser, store: RunningStore) -> None:
    """Two pages, and 38 streams as a page reads them: each sees a change of the cluster."""
    eventually(store.whole, "a whole store", timeout_s=60)
    with contextlib.ExitStack() as viewers:
        pages = [viewers.enter_context(browser.visit(store.address, PHONE)) for _ in range(2)]
        streams = [viewers.enter_context(store.stream()) for _ in range(VIEWERS - len(pages))]
        for page in pages:
            says(page, LIVE, "frontend-0")
        viewers.callback(store.run, "resume", "order-2")
        store.run("pause", "order-2")
        for page in pages:
            page.wait_for_selector('.box:is(.paused, .dead)[data-name="order-2"]')
        assert all(sees_the_pause(stream) for stream in streams)
        assert store.get("v1/cluster")["frontends"][0]["viewers"] >= VIEWERS


def test_the_frontend_that_one_looks_at_is_killed(browser: Browser, store: RunningStore) -> None:
    """The page says so, and goes on at the other one."""
    eventually(store.whole, "a whole store", timeout_s=60)
    with browser.visit(store.address) as page:
        store.run("kill", "frontend-0")
        says(page, "#old", "frontend-0")
        page.wait_for_url(store.addresses[1])
        says(page, LIVE, "frontend-1")
        page.wait_for_selector('.dead[data-name="frontend-0"]')
        browsing.picture(page, "frontend-killed")
        store.run("start", "frontend-0")
        page.wait_for_selector('.box:not(.dead)[data-name="frontend-0"]')
