"""One Chromium for all tests of the page."""

import importlib
import sys
from collections.abc import Iterator

import pytest

from tests.browser.browsing import CHROMIUM, Browser
from tests.browser.running_store import RunningStore, running_store
from tests.support.fakes.fake_ui import FakeFrontend, serve
from tests.support.tools import installed


@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    """Headless Chromium. Its driver occupies the event loop, so it ends with this package."""
    sys.path.append(str(installed("page")))
    sync_api = importlib.import_module("playwright.sync_api")
    assert CHROMIUM, "there is no chromium on the PATH"
    with sync_api.sync_playwright() as driver:
        started = Browser(driver)
        yield started
        started.chromium.close()


@pytest.fixture
def fake() -> FakeFrontend:
    """What a fake frontend shows."""
    return FakeFrontend()


@pytest.fixture
def address(fake: FakeFrontend) -> Iterator[str]:
    """Where that frontend answers."""
    with serve(fake) as served:
        yield served


@pytest.fixture(scope="module")
def store(browser: Browser, tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningStore]:
    """One real store for all tests of a module. Each leaves it whole."""
    assert browser.chromium.is_connected()  # else there is nothing to test the store with
    with running_store(tmp_path_factory.mktemp("store")) as started:
        yield started
