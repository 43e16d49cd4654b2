"""The timeline keeps outages in which nobody buys, and the map explains partitions."""

from xml.etree import ElementTree as ET

import pytest

from tests.browser import browsing
from tests.browser.browsing import BUY, LIVE, PHONE, SCREEN, ordered, says
from tests.browser.running_store import SMALL, running_store
from tests.support.waiting import eventually

STOPPED = "#sales.stopped"


def outages(page, count):
    page.wait_for_selector(f'#longest[data-outages="{count}"]')
    assert page.locator("#lanes .gap").count() == count


def gaps(store, frontend=0):
    return store.get("v1/cluster/history", frontend)["gaps"]


def test_an_outage_without_buyers_stays_on_the_timeline(browser, tmp_path):
    """A healthy store has none, nor has a store that loses only a minority."""
    with running_store(tmp_path) as store, browser.visit(store.address) as page:
        outages(page, 0)
        store.run("kill", "catalog-2")
        page.wait_for_selector("#lanes .silence")
        assert gaps(store) == []
        says(page, "#longest", "No write downtime")

        store.run("kill", "catalog-1")
        page.wait_for_selector(STOPPED)
        since = store.get("v1/cluster")["sales"]["stopped_since"]
        store.run("start", "catalog")
        page.wait_for_selector(STOPPED, state="detached")
        eventually(lambda: gaps(store) and gaps(store) == gaps(store, 1), "the same outage at both")
        assert gaps(store)[0]["from"] == since
        page.reload()
        page.wait_for_selector('#longest[data-outages]:not([data-outages="0"])')
        browsing.picture(page, "outage")


def test_the_timeline_outlasts_the_only_frontend(browser, tmp_path):
    """Nobody can buy while it is down or paused, so these times are outages too."""
    counts = SMALL | {"frontend": 1, "cache": 0}
    with running_store(tmp_path, counts=counts) as store, browser.visit(store.address) as page:
        page.locator(BUY).first.click()
        ordered(page, 1)
        outages(page, 0)
        store.run("pause", "order-0")
        page.wait_for_selector(STOPPED)
        store.run("resume", "order-0")
        (first,) = eventually(lambda: gaps(store), "the outage")
        eventually(
            lambda: store.get("v1/cluster/history")["seconds"][-1]["at"] > first["to"],
            "time to save it",
        )

        store.run("kill", "frontend-0")
        page.wait_for_selector('#link[data-state="lost"]')
        store.run("start", "frontend-0")
        page.wait_for_selector(LIVE)
        for _ in ("the open page", "a new page"):
            for mark in ("pause", "kill", "start"):
                page.wait_for_selector(f"#lanes .mark.{mark}")
            outages(page, 2)
            page.reload()
        history = store.get("v1/cluster/history")
        assert history["gaps"][0] == first
        assert sum(each["purchases"] for each in history["seconds"]) == 1

        store.run("pause", "frontend-0")
        page.wait_for_selector('#link[data-state="lost"]')
        store.run("resume", "frontend-0")
        outages(page, 3)
        browsing.picture(page, "restarted")


def test_the_map_shows_the_sides_of_a_partition(browser, store):
    def cut(target, **more):
        store.write("POST", "v1/cluster/faults", {"action": "cut", "target": target, **more})

    def side(names, *, sells):
        page.wait_for_selector(f'#sides [data-side="{names}"][data-sells="{str(sells).lower()}"]')

    def cut_links():
        return page.locator("#picture .link.cut").evaluate_all("l => l.map(e => e.dataset.link)")

    with browser.visit(store.address) as page:
        assert page.locator("#sides li, #picture .link").count() == 0
        cut("catalog-1", **{"from": "catalog-2"})
        side("catalog-0 catalog-1 catalog-2", sells=True)
        assert cut_links() == ["catalog-1 catalog-2"]
        store.write("POST", "v1/cluster/faults", {"action": "heal"})

        cut("catalog-0")
        side("catalog-1 catalog-2", sells=True)
        side("catalog-0", sells=False)
        page.wait_for_selector("#lanes .gap")  # until the followers noticed, nobody could buy
        assert cut_links() == ["catalog-0 catalog-1", "catalog-0 catalog-2"]
        assert page.locator("#picture .link:not(.cut)").count() == 1
        assert browsing.violations(page, "#map") == []
        browsing.picture(page, "partition")
        page.set_viewport_size(PHONE)
        page.wait_for_selector("#stage.narrow")
        browsing.picture(page, "partition-phone", whole=True)
        page.set_viewport_size(SCREEN)

        cut("catalog-1", **{"from": "catalog-2"})
        for name in ("catalog-0", "catalog-1", "catalog-2"):
            side(name, sells=False)
        page.wait_for_selector('#health[data-state="stopped"]')
        browsing.picture(page, "partition-all")
        store.write("POST", "v1/cluster/faults", {"action": "heal"})
        page.wait_for_selector("#sides li", state="detached")


@pytest.mark.parametrize("size", [SCREEN, PHONE], ids=["screen", "phone"])
def test_the_timeline_is_saved_while_the_event_log_is_open(browser, fake, address, size):
    for _ in range(20):
        fake.add("caught_up", "order", 1)
    with browser.visit(address, size) as page:
        outages(page, 1)
        height = page.locator("#lanes").bounding_box()["height"]
        page.locator("#events summary").click()
        page.wait_for_selector("#events li")
        assert page.locator("#lanes").bounding_box()["height"] == pytest.approx(height, abs=1)
        with page.expect_download() as saved:
            page.locator('#save [value="picture"]').click()
        browsing.picture(page, f"event-log-{size['width']}", whole=True)
        picture = ET.parse(saved.value.path()).getroot()  # noqa: S314 (the page's own file)
    assert float(picture.get("height")) == pytest.approx(height, abs=1)
    (gap,) = picture.findall("*[@class='gap']")
    assert float(gap.get("height")) > height / 2
