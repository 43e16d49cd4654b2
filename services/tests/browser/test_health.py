"""The notice for a store that is degraded or cannot sell."""

import contextlib

import pytest

from emporium.core.contracts.health.kinds import SEVERITY
from tests.browser import browsing
from tests.browser.browsing import BUY, PHONE, SCREEN, reaches, says
from tests.browser.running_store import SMALL, RunningStore
from tests.support.archives import new_archive

LINK = {
    "kind": "link_down",
    "processes": ["frontend-0", "order-0"],
    "ms": None,
    "text": "the link between frontend-0 and order-0 is down",
}


def disk(name, ms=400):
    """The problem of a slow disk."""
    text = f"the disk of {name} is slow ({ms} ms per sync)"
    return {"kind": "slow_disk", "processes": [name], "ms": ms, "text": text}


def health(*problems, reason="", via=None):
    """The `health` of `/v1/cluster`."""
    routes = {"order": via, "catalog": None}
    return {"selling": not reason, "reason": reason, "problems": problems, "via": routes}


@pytest.mark.parametrize("size", [SCREEN, PHONE], ids=["desktop", "phone"])
def test_the_notice_names_the_faults_until_they_end(browser, fake, address, size):
    """It is visible without scrolling, accessible, and announced to screen readers."""
    with browser.visit(address, size) as page:
        notice = page.locator("#health")
        assert not notice.is_visible()
        fake.health = health(LINK, disk("catalog-2"), via=1)
        fake.silent.add("order-0")
        reaches(page, "#health", "degraded")
        for name in ("order-0", "catalog-2"):
            says(page, "#health", name)
            says(page, "#health-announcer", name)
        page.wait_for_selector('#picture [data-name="order-0"]:not(.dead)')
        assert browsing.violations(page, "#health") == []
        browsing.picture(page, f"degraded-{size['width']}")

        disks = (disk(f"catalog-{number}") for number in range(3))
        reason = "the order group has no known leader"
        fake.health = health(LINK, *disks, disk("order-2"), reason=reason)
        reaches(page, "#health", "stopped")
        says(page, "#health", reason)
        says(page, "#health-announcer", reason)
        box = notice.bounding_box()
        assert 0 <= box["y"] < box["y"] + box["height"] < size["height"] / 2
        assert page.evaluate("document.documentElement.scrollWidth") <= size["width"]
        assert browsing.violations(page, "#health") == []
        browsing.picture(page, f"cannot-sell-{size['width']}")
        page.click("#health summary")
        assert page.locator("#health li", has_text="order-2").is_visible()

        fake.health = health()
        notice.wait_for(state="hidden")


def test_a_new_measurement_is_shown_but_not_announced(browser, fake, address):
    """Markup from the server stays text, and on a desktop the shop does not move."""
    with browser.visit(address) as page:
        before = page.locator(BUY).first.bounding_box()
        fake.health = health(disk("<i>order-1</i>"))
        says(page, "#health", "<i>order-1</i>")
        announced = page.text_content("#health-announcer")
        fake.health = health(disk("<i>order-1</i>", 555))
        says(page, "#health", "555")
        assert page.text_content("#health-announcer") == announced
        assert page.locator(BUY).first.bounding_box() == before
        fake.dead = True
        page.locator("#health").wait_for(state="hidden")


def test_every_kind_is_shown_with_its_remedy(browser, fake, address):
    """Commands are set as code, and markup in a remedy stays text."""
    problems = [
        LINK | {"kind": kind, "severity": severity, "remedy": f"<i>Run</i> `repair {kind}`."}
        for kind, severity in SEVERITY.items()
    ]
    with browser.visit(address) as page:
        fake.health = health(*problems)
        page.click("#health.critical summary")
        assert "0 lost" not in page.inner_text("#promises.bad")
        shown = page.locator("#health code").all_inner_texts()
        assert shown == [f"repair {kind}" for kind in SEVERITY]
        says(page, "#health", "<i>Run</i>")


def test_a_process_that_is_down_is_drawn_as_offline(browser, fake, address):
    """Being named in a problem does not show that it runs."""
    fake.silent.add("order-2")
    fake.health = health(LINK | {"kind": "process_down", "processes": ["order-2"]})
    with browser.visit(address) as page:
        page.wait_for_selector('#picture [data-name="order-2"].dead')


def test_a_route_change_is_in_the_event_log(browser, fake, address):
    """It names the replica and the leader's title, and does not count as a new leader."""
    with browser.visit(address) as page:
        page.click("#events summary")
        fake.add("route", "order", 1, epoch=2)
        says(page, '#events [data-event="route"]', "order-1")
        assert "primary" in page.text_content('#events [data-event="route"]')
        says(page, "#leader-order", "order-0")


def test_a_late_archive_shows_until_it_has_caught_up(browser, tmp_path):
    """Both on the Cluster page and on the staff's Sale page."""
    target = tmp_path / "archive"
    target.write_text("a file is in the way")
    RunningStore(tmp_path, counts=SMALL).close()  # an empty store would not start
    with (
        contextlib.closing(RunningStore(tmp_path, "--archive", str(target), counts=SMALL)) as store,
        browser.visit(store.address, SCREEN) as page,
    ):
        says(page, "#health", "Not a directory")
        assert page.locator("#archive.bad").is_visible()
        says(page, "#archive", "not verified")
        assert browsing.violations(page, "#figures") == []
        browsing.picture(page, "late-archive")
        with browser.visit(f"{store.address}?view=sale", PHONE, shows="main") as sale:
            says(sale, "main", "Not a directory")
            browsing.picture(sale, "late-archive-sale")
        target.unlink()
        new_archive(target)
        page.wait_for_selector("#archive:not(.bad)")
        page.locator("#health").wait_for(state="hidden")
