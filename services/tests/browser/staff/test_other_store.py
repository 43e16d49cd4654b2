"""A pending change never reaches another store that takes over its store's address."""

from tests.browser.browsing import reaches
from tests.browser.running_store import SMALL, running_store
from tests.browser.staff.staff import NOTICE, figures_are
from tests.browser.staff.test_staff import restock
from tests.browser.test_links import KEY, open_link
from tests.support.fakes.scripted_cluster import now_ms

ONE_FRONTEND = SMALL | {"frontend": 1, "cache": 0}


def test_the_next_store_on_the_port_gets_no_change(browser, tmp_path):
    """Neither store needs a token, and the tab retries before it learns of the second one."""
    with (
        running_store(tmp_path / "first", counts=ONE_FRONTEND) as first,
        browser.visit(f"{first.address}?view=item&id=1", shows=".tiles dd") as page,
    ):
        page.route("**/v1/items/1", lambda route: route.abort())
        restock(page)
        reaches(page, NOTICE, "retrying")
        page.route("**/v1/cluster**", lambda route: route.abort())
        first.close()
        with running_store(tmp_path / "second", replaces=first):
            with page.expect_response(lambda each: each.request.method == "PATCH") as retried:
                page.unroute("**/v1/items/1")
            assert not retried.value.ok
            page.unroute("**/v1/cluster**")
            page.reload()
            reaches(page, NOTICE, "unknown")
            assert page.locator("#notice button:visible").count() == 1  # none to review it
            figures_are(page, Remaining="100,000")


def test_a_change_that_moves_to_another_store_cannot_be_reviewed(browser, address):
    """That store has taken over the port of the next frontend."""
    url = f"{address}?view=orders"
    change = {"method": "PATCH", "path": "v1/items/1", "body": {"price": 1}, "key": KEY}
    with browser.visit(url, shows="#page h1") as page:
        sent = open_link(page, url, change=change | {"at": now_ms(), "store": "another"})
        reaches(page, NOTICE, "unknown")
        assert page.locator("#notice button:visible").count() == 1
        assert sent == []
