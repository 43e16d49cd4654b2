"""The web UI of a real store at an IPv6 address."""

import contextlib
import socket
from pathlib import Path

import pytest

from tests.browser.browsing import BUY, Browser, ordered
from tests.browser.running_store import SMALL, RunningStore


def test_the_ui_buys_and_changes_frontend_over_ipv6(browser: Browser, tmp_path: Path) -> None:
    """A content security policy cannot name the address, but must allow the other frontend."""
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine has no IPv6 loopback")
    store = RunningStore(tmp_path, counts=SMALL, host="[::1]")
    with contextlib.closing(store), browser.visit(store.address) as page:
        page.locator(BUY).first.click()
        ordered(page, 1)
        page.wait_for_selector('.box:not(.dead)[data-name="frontend-1"]')
        store.run("kill", "frontend-0")
        page.wait_for_url(store.addresses[1])
        page.locator(BUY).last.click()
        ordered(page, 2)
        assert page.locator("#view-mine .purchases > li").count() == store.orders() == 2
