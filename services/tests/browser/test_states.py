"""The page over a fake frontend: states that are hard to make with a real store."""

import time
from typing import Any

from tests.browser import browsing
from tests.browser.browsing import (
    BUY,
    LIVE,
    PHONE,
    SAID,
    Browser,
    is_focused,
    ordered,
    reaches,
    says,
)
from tests.browser.staff import staff
from tests.support.fakes.fake_ui import FakeFrontend, serve
from tests.support.fakes.scripted_cluster import now_ms
from tests.support.in_memory.frontend import TOKEN
from tests.support.waiting import eventually, never

TABS = ("shop", "mine", "orders", "audit", "scenarios")


def test_frontends_are_on_the_map_and_in_the_timeline(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """The one that one looks at, and the others, dead or alive."""
    fake.frontends.append(FakeFrontend.frontend(1, "127.0.0.1:8010"))
    with browser.visit(address) as page:
        page.wait_for_selector('.here[data-name="frontend-0"]')
        says(page, '[data-name="frontend-1"] .fact', "3")
        says(page, "#lanes .lane", "frontend-1")
        fake.frontends[1]["healthy"] = False
        page.wait_for_selector('.dead[data-name="frontend-1"]')


def test_a_dead_frontend_is_reported(browser: Browser, fake: FakeFrontend) -> None:
    """Everything on the map is shown as old; it recovers by itself."""
    with serve(fake) as address, browser.visit(address) as page:
        fake.dead = True
        says(page, "#old", "frontend-0")
        assert page.locator("body.old #picture").count() == 1
        browsing.picture(page, "dead-frontend")
        fake.dead = False
        page.wait_for_selector("body:not(.old)")
        page.wait_for_selector(LIVE)


def test_viewers_without_a_stream_see_the_cluster(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """The page polls, and shows no fault."""
    fake.refuses_streams = True
    with browser.visit(address) as page:
        reaches(page, "#link", "polling")
        fake.lead("catalog", 2)
        says(page, "#leader-catalog", "catalog-2")
        assert page.locator("body.old").count() == 0
        fake.refuses_streams = False  # it is tried again by itself
        says(page, LIVE, "frontend-0")


def test_the_planned_end_of_a_stream_is_no_fault(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """Streams that end every 300 ms leave the page live."""
    fake.stream_lasts_s = 0.3
    with browser.visit(address) as page:
        page.wait_for_selector(LIVE)
        link = page.locator("#link")
        never(lambda: link.get_attribute("data-state") != "live", "a fault", for_s=2.0)


def test_focus_stays_while_everything_changes(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """Boxes and buttons are changed in place."""
    with browser.visit(address) as page:
        for selector in ('[data-name="catalog-1"]', BUY):
            page.locator(selector).first.focus()
            fake.fault("kill" if selector == BUY else "pause", "order-2")
            fake.store.set_item("1", stock=fake.store.stock["1"] - 1)
            says(page, ".items .stock", str(fake.store.stock["1"]))
            assert is_focused(page, selector)


def test_a_late_visitor_sees_the_failover(browser: Browser, address: str) -> None:
    """The history has what happened before: who led, upgrade and kill, how long nobody could
    buy."""
    with browser.visit(address) as page:
        says(page, "#lanes .stop", "472 ms")
        says(page, "#lanes .on", "3")
        assert page.locator("#lanes .mark.kill").count() == 1
        assert page.locator("#lanes .mark.upgrade").count() == 1
        page.locator("#events summary").click()
        says(page, '#events [data-event="leader"][data-epoch="4"]', "catalog-1")
        for button, ending in (("picture", ".svg"), ("JSON", ".json")):
            with page.expect_download() as saved:
                page.locator(f'#save [value="{button}"]').click()
            assert saved.value.suggested_filename == f"emporium-timeline{ending}"


def test_what_a_stream_repeats_is_no_news(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """A new stream begins with what came after the last change: steps of a scenario and stops of
    sales that the page has had."""
    step = {"number": 7, "scenario": 5, "step": 2, "steps": 2, "caption": "The books are checked."}
    step |= {"state": "passed", "detail": "0 lost", "verdict": "0 lost", "seed": 1}
    gap = {"from": now_ms() - 900, "to": now_ms() - 500}
    listen = """async () => {
      window.heard = [];
      const {on} = await import("/page/model.js");
      for (const topic of ["step", "gap"]) on(topic, () => heard.push(topic));
    }"""
    with browser.visit(address) as page:
        page.evaluate(listen)
        for leader in range(2):
            fake.tell("step", step)
            fake.tell("gap", gap)
            fake.lead("catalog", leader)
            says(page, "#leader-catalog", f"catalog-{leader}")
        says(page, "#caption", step["caption"])
        assert page.evaluate("heard") == ["step", "gap"]


def test_a_stop_of_sales_runs_in_red(browser: Browser, fake: FakeFrontend, address: str) -> None:
    """The stop-watch counts from when the last purchase succeeded."""
    with browser.visit(address) as page:
        fake.stopped_since = now_ms() - 1500
        page.wait_for_selector("#sales.stopped")
        says(page, "#sales.stopped dd", "2.")
        page.wait_for_selector('#longest[data-outages="2"]')  # with the one before
        browsing.picture(page, "nobody-can-buy")
        gap = {"from": fake.stopped_since, "to": fake.stopped_since + 1750}
        fake.stopped_since = None
        fake.gaps.append(gap)
        fake.tell("gap", gap)
        page.wait_for_selector("#sales.back:not(.stopped)")
        says(page, "#announcer", "1.75 s")
        fake.stopped_since = now_ms()
        page.wait_for_selector("#sales.stopped.back")
        colours = "dl => [...dl.children].map(node => getComputedStyle(node).color)"
        words, figure = page.locator("#sales").evaluate(colours)
        assert words == figure  # not red on red


def test_promises_are_as_old_as_their_check(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """Before the first one nothing is known; afterwards the page says since when nobody has
    looked."""
    fake.unchecked_since = 0
    with browser.visit(address) as page:
        assert "0" not in page.locator("#promises.unsure dd").text_content()
        fake.unchecked_since = None
        browsing.checks_pass(page)
        fake.unchecked_since = now_ms() - 60_000
        says(
            page,
            "#promises.unsure dt",
            time.strftime(":%S", time.gmtime(fake.unchecked_since // 1000)),
        )


def test_an_audit_says_what_it_couldnt_compare(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """One order replica answers, and two of the catalog's."""
    fake.silent |= {"order-1", "order-2", "catalog-2"}
    with browser.visit(address) as page:
        page.locator("#tab-audit").click()
        reaches(page, "#view-audit .verdict", "inconclusive")
        says(page, '#view-audit h3[data-state="unknown"]', "order")
        says(page, '#view-audit h3[data-state="partial"]', "catalog")
        says(page, '#view-audit li[data-state="silent"]', "catalog-2")
        fake.silent.clear()
        page.locator("#view-audit .fields button").click()
        reaches(page, "#view-audit .verdict", "good")


def test_an_audit_that_fails_leaves_nothing_green(browser: Browser, address: str) -> None:
    """The rows of the one before would look like its result."""
    problem = {"detail": "no catalog replica gave its digest"}
    with browser.visit(address) as page:
        page.locator("#tab-audit").click()
        says(page, "#view-audit", "✓")
        page.route("**/v1/audit*", lambda route: route.fulfill(status=503, json=problem))
        page.locator("#view-audit .fields button").click()
        reaches(page, "#view-audit .verdict", "error")
        assert "✓" not in page.locator("#view-audit").inner_text()


def test_one_replica_is_equal_to_nothing(browser: Browser, address: str) -> None:
    """A store of `--replicas 1` has nothing to compare."""
    with browser.visit(address) as page:
        audit = page.evaluate("async () => (await fetch('v1/audit')).json()")
        audit["replicas"] = [each for each in audit["replicas"] if each["id"] == 0]
        page.route("**/v1/audit*", lambda route: route.fulfill(json=audit))
        page.locator("#tab-audit").click()
        reaches(page, "#view-audit h3", "single")
        assert page.locator('#view-audit [data-state="equal"]').count() == 0


def test_copied_is_said_of_what_was_copied(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """Not without a clipboard, as on a page without HTTPS, nor when the browser refuses."""
    fake.kubectl = "kubectl delete pod {role}-{id}"
    with browser.visit(address) as page:
        page.locator('[data-name="order-1"]').click()
        for clipboard in ("undefined", "{writeText: async () => { throw new Error('no') }}"):
            value = f"{{value: {clipboard}, configurable: true}}"
            page.evaluate(f"Object.defineProperty(navigator, 'clipboard', {value})")
            page.locator("#break .command button").click()
            reaches(page, "#break .said", "selected")
            assert page.evaluate("getSelection().toString()") == "kubectl delete pod order-1"
        value = "{value: {writeText: async (text) => { window.copied = text }}}"
        page.evaluate(f"Object.defineProperty(navigator, 'clipboard', {value})")
        page.locator("#break .command button").click()
        reaches(page, "#break .said", "copied")
        assert page.evaluate("window.copied") == "kubectl delete pod order-1"


def test_news_dont_replace_a_found_order(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """The list of the newest orders was on its way when the visitor asked for one."""
    for number in range(3):
        fake.store.buy("1", 1, "buy", f"customer-{number:08}")
    held: list[Any] = []
    with browser.visit(address) as page:
        page.route("**/v1/ledger*", lambda route: held.append(route))  # noqa: PLW0108
        page.locator("#tab-orders").click()
        eventually(lambda: page.evaluate("1") and held, "the question for the newest orders")
        page.locator("#order").fill("2")
        page.keyboard.press("Enter")
        rows = page.locator("#view-orders tbody tr")
        says(page, "#view-orders tbody td", "2")
        with page.expect_response("**/v1/ledger*"):
            held[0].continue_()
        never(lambda: rows.count() != 1, "other orders", for_s=0.5)


def test_the_map_tells_the_states_apart(browser: Browser, fake: FakeFrontend, address: str) -> None:
    """Without colour, too. A returning replica keeps its old epoch's colour until it has caught
    up."""
    fake.fault("kill", "catalog-0")
    fake.fault("pause", "order-2")
    fake.learners["catalog-2"] = fake.index - 30
    drawn = """name => {
      const [frame, veil, name_] = ["frame", "veil", "name"].map(
        part => getComputedStyle(document.querySelector(`[data-name="${name}"] .${part}`)));
      return [frame.strokeDasharray !== "none", veil.fill.includes("#hatch"),
        name_.textDecorationLine === "line-through"];
    }"""
    colour = "name => document.querySelector(`[data-name='${name}']`).classList[4]"
    with browser.visit(address) as page:
        page.wait_for_selector('.learner[data-name="catalog-2"]')
        found = {name: page.evaluate(drawn, name) for name in ("order-1", "order-2", "catalog-2")}
        assert found == {
            "order-1": [False, False, False],
            "order-2": [False, True, False],
            "catalog-2": [True, False, False],
        }
        assert page.evaluate(drawn, "catalog-0") == [True, False, True]
        old, new = (page.evaluate(colour, f"catalog-{number}") for number in (2, 1))
        assert old != new
        fake.learners.clear()
        page.wait_for_selector('.follower[data-name="catalog-2"]')
        assert page.evaluate(colour, "catalog-2") == new


def test_a_shop_whose_customers_sell(browser: Browser, fake: FakeFrontend, address: str) -> None:
    """Sold out, bought after a restock, and sold back: each said beside its button."""
    fake.sides = ["buy", "sell"]
    with browser.visit(address) as page:
        item = page.locator('.items [data-item="6"]')
        assert item.locator('[name="buy"]').is_disabled()
        says(page, '.items [data-item="6"] .price', "$15")
        item.locator('[name="buy"]').click(force=True)
        assert fake.store.sales == []
        fake.store.set_item("6", stock=10)
        says(page, '.items [data-item="6"][data-stock="10"] .stock', "10")
        item.locator('[name="buy"]').click()
        ordered(page, 1, '.items [data-item="6"] .said')
        item.locator('[name="sell"]').click()
        ordered(page, 2, '.items [data-item="6"] .said')
        says(page, '.items [data-item="6"][data-stock="10"] .stock', "10")
    assert [order.side for order in fake.store.sales] == ["buy", "sell"]


def test_private_orders_are_shown_to_the_operator(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """Whose token the page has."""
    fake.needs_token = fake.private = True
    fake.store.buy("1", 1, "buy", "customer-00000001")
    with browser.visit(address) as page:
        page.locator("#tab-orders").click()
        reaches(page, "#view-orders .said", "token-required")
        page.get_by_role("link", name="Items", exact=True).click()
        staff.sign_in(page, TOKEN)
        page.wait_for_selector("tbody")
        page.get_by_role("link", name="Cluster", exact=True).click()
        page.locator("#tab-orders").click()
        says(page, "#view-orders tbody td", "$10")
        page.locator("#tab-audit").click()
        reaches(page, "#view-audit .verdict", "good")


def test_breaking_needs_the_operators_token(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """It is asked for where it is needed, a wrong one again, and a right one once."""
    fake.needs_token = True
    with browser.visit(address) as page:
        page.locator('[data-name="catalog-0"]').click()
        page.locator("#break .kill").click()
        reaches(page, "#break .said", "token-required")
        page.keyboard.type("wrong\n")
        reaches(page, "#break form .said", "token-invalid")
        page.keyboard.type(f"{TOKEN}\n")
        page.wait_for_selector('.dead[data-name="catalog-0"]')
        page.locator('#load [value="16"]').click()
        eventually(lambda: fake.clients == 16, "the load")


def test_texts_of_the_shop_are_no_markup(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """A title with a tag is shown as it is."""
    fake.store.set_item("1", title="<img src=x onerror=alert(1)> & more")
    with browser.visit(address) as page:
        says(page, ".items h3", "<img src=x onerror=alert(1)> & more")


def test_the_answer_to_a_purchase_is_in_view_on_a_phone(browser: Browser, address: str) -> None:
    """It is shown beside its button, and nothing is wider than the screen."""
    with browser.visit(address, PHONE, has_touch=True) as page:
        page.locator(BUY).nth(4).tap()
        ordered(page, 1)
        button, box = (page.locator(each).nth(4).bounding_box() for each in (BUY, SAID))
        assert 0 <= button["y"] <= box["y"] <= PHONE["height"] - box["height"]
        assert page.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]
        browsing.picture(page, "phone", whole=True)


def test_what_breaks_a_process_is_in_view_on_a_phone(browser: Browser, address: str) -> None:
    """The whole panel, under the process that was chosen."""
    with browser.visit(address, PHONE, has_touch=True) as page:
        page.locator('[data-name="catalog-0"]').tap()
        box = page.locator("#break").bounding_box()
        assert 0 <= box["y"] <= PHONE["height"] - box["height"] + 1


def test_axe_finds_no_barrier(browser: Browser, fake: FakeFrontend, address: str) -> None:
    """In any view, with faults and an open panel, light and dark."""
    fake.fault("kill", "catalog-1")
    fake.fault("pause", "order-1")
    with browser.visit(address) as page:
        assert browsing.violations(page) == []
        for tab in TABS[1:]:
            page.locator(f"#tab-{tab}").click()
            page.wait_for_selector(f"#view-{tab}:not([hidden])")
            assert browsing.violations(page, "#panel") == [], tab
        page.locator('[data-name="order-0"]').click()
        assert browsing.violations(page, "#map") == []
        page.emulate_media(color_scheme="dark")
        assert browsing.violations(page, "body", "color-contrast") == []


def test_updates_leave_nothing_behind(browser: Browser, fake: FakeFrontend, address: str) -> None:
    """Half an hour of documents, seconds and changes in two parts: by the browser's own figures the
    second one adds no element, no listener and no memory."""
    replay = """async ({cluster, seconds, part}) => {
      const model = await import("/page/model.js");
      for (let turn = 0; turn < 900; turn += 1) {
        const at = (Math.floor(Date.now() / 1000) - 900 + turn) * 1000;
        const number = 1e6 + part * 900 + turn;
        model.takeEvent("second", {...seconds, at});
        model.takeEvent("change", {number, at, what: "behind", role: "order", id: 1, epoch: 2});
        model.takeCluster({...cluster, at: Date.now()});
        if (turn % 30 === 0) await new Promise(requestAnimationFrame);
      }
      return [model.model.seconds.length, model.model.changes.length];
    }"""
    with browser.visit(address) as page:
        says(page, "#lanes .stop", "472 ms")  # the history is drawn
        document = {"cluster": fake.cluster(), "seconds": fake.second(now_ms(), 40)}
        sizes = []
        for part in range(2):
            kept = page.evaluate(replay, {**document, "part": part})
            assert kept[0] <= 601
            assert kept[1] <= 2000
            sizes.append(browsing.sizes(page))
    before, after = sizes
    assert after["Nodes"] < before["Nodes"] + 200, sizes
    assert after["JSEventListeners"] < before["JSEventListeners"] + 10, sizes
    assert after["JSHeapUsedSize"] < before["JSHeapUsedSize"] + 300_000, sizes


def test_a_groups_mode_stands_beside_its_voters(
    browser: Browser, fake: FakeFrontend, address: str
) -> None:
    """Primary-backup needs no word: its leader is called the primary."""
    fake.modes = {"order": "leader", "catalog": "raft"}
    with browser.visit(address) as page:
        says(page, "#picture .note", "leader")
        says(page, "#picture .note", "raft")
        browsing.picture(page, "modes")
