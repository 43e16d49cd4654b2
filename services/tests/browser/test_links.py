"""A link writes nothing, although a page on another port has set the cookie that goes with it."""

import json
import re
from typing import Any
from urllib.parse import quote, unquote, urlsplit

from tests.browser.browsing import Browser, reaches, says
from tests.browser.staff.staff import NOTICE, agree, inspect, press
from tests.support.fakes.fake_ui import FakeFrontend
from tests.support.fakes.scripted_cluster import now_ms

PROOF, KEY = "0" * 32, "a" * 32


def open_link(page: Any, url: str, **fields: object) -> list[tuple[str, str]]:
    """Returns a growing list of the page's requests, except for reads of its files and the API."""
    sent: list[tuple[str, str]] = []

    def record(request: Any) -> None:
        path = urlsplit(request.url).path
        if request.method != "GET" or path.split("/")[1] not in {"", "page", "v1"}:
            sent.append((path, request.headers.get("idempotency-key")))

    page.goto("about:blank")
    page.on("request", record)
    page.context.add_cookies([{"name": "emporium-moved", "value": PROOF, "url": url}])
    page.goto(f"{url}#moved={quote(json.dumps({'proof': PROOF, **fields}))}")
    return sent


def test_a_linked_change_waits_for_consent(browser: Browser, address: str) -> None:
    """It is described from its request, keeps its key, and can name only the staff's routes."""
    url = f"{address}?view=orders"
    change = {"scope": "manage", "method": "PATCH", "path": "v1/items/1", "body": {"price": 1}}
    change |= {"doing": "forged", "done": "forged", "key": KEY}
    with browser.visit(url, shows="#page h1") as page:
        for path in ("v1/cluster/faults", "v1/items/../cluster/faults", "v1/items/1?x"):
            sent = open_link(page, url, change={**change, "path": path, "at": now_ms()})
            says(page, "#page .empty", "No orders")
            assert (sent, page.locator(NOTICE).text_content()) == ([], "")
        sent = open_link(page, url, change={**change, "at": now_ms(), "foreign": False})
        reaches(page, NOTICE, "unknown")
        page.reload()
        press(page, "Review")
        says(page, "dialog", "$0.01")
        inspect(page, "moved")
        assert sent == []
        agree(page)
        assert sent == [("/v1/items/1", KEY)]
        assert "forged" not in page.content()


def test_linked_purchases_are_only_read(browser: Browser, fake: FakeFrontend, address: str) -> None:
    """Nothing is bought, confirmed or cancelled, and the titles come from the store."""
    line = {"item": "1", "title": "forged", "quantity": 2, "price": 1000}
    wanted = {**line, "side": "buy", "at": now_ms()}
    held = {**wanted, "state": "order", "status": "held", "number": 1}
    closed = [
        {**held, "key": "b" * 32, "number": "../../buy/1"},
        {**held, "key": "c" * 32, "intent": "confirm"},
        {**wanted, "key": "d" * 32, "state": "open"},
    ]
    opened = [{**wanted, "key": KEY, "intent": "cancel", "number": 1}]
    with browser.visit(address) as page:
        sent = open_link(page, address, open=opened, closed=closed, cart={"lines": [line]})
        page.wait_for_selector('.resumed .outcome:not([data-attempts="0"])')
        assert sent == []
        page.locator("#tab-mine").click()
        says(page, f'[data-key="{KEY}"] h3', fake.store.items["1"].title)
        assert "forged" not in page.content()
        page.locator(f'[data-key="{KEY}"] [name="retry"]').click()
        page.wait_for_selector(f'[data-key="{KEY}"] .state.order')
        assert sent == [("/v1/orders", KEY)]


def test_a_linked_id_stays_in_its_route(browser: Browser, address: str) -> None:
    """A browser resolves dots, and the server decodes a slash before it routes."""
    with browser.visit(f"{address}?view=orders", shows="#page h1") as page:
        for text in ("1/history", "..", ".", ""):
            with page.expect_request(re.compile(r"/v1/(orders|$)")) as sent:
                page.goto(f"{address}?view=order&id={text}")
            assert re.fullmatch(r"/v1/orders/[^/]+", unquote(urlsplit(sent.value.url).path))
            page.wait_for_selector('.problem[data-state="rejected"]')
