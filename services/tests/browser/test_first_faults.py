"""Faults of the project's first page, planted in this one: the test of each fails.

The fifth viewer of a frontend, who got no stream, had two causes. The page's is planted here; with
the server's (`MOST_VIEWERS = 4`) `test_forty_viewers_of_one_frontend` fails.
"""

import inspect
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

from emporium.roles.frontend.ui import page_files
from tests.browser import browsing, test_purchases, test_states
from tests.browser.browsing import Browser
from tests.support.fakes.fake_ui import FakeFrontend, serve

PATIENCE_MS = 4_000

FAULTS: dict[str, tuple[Callable[..., None], str, str, str]] = {
    "an unknown outcome loses its key": (
        test_purchases.test_a_second_purchase_needs_the_visitors_word,
        *("purchases.js", "if (!outcome.state) await pause(wait);", "forget(key);"),
    ),
    "what a dead frontend said stays as it was": (
        test_states.test_a_dead_frontend_is_reported,
        *("strip.js", 'const lost = state === "lost";', "const lost = false;"),
    ),
    "news take the focus away": (
        test_states.test_focus_stays_while_everything_changes,
        *("dom.js", "if (parent.children[place] !== node) parent", "parent"),
    ),
    "a phone shows the answer above the button": (
        test_states.test_the_answer_to_a_purchase_is_in_view_on_a_phone,
        *("style.css", ".items .said, .question {", ".items .said { position: absolute; top: 0;"),
    ),
    "the planned end of a stream looks like a fault": (
        test_states.test_the_planned_end_of_a_stream_is_no_fault,
        *("connection.js", "if (done) return received;", 'if (done) throw new Error("ended");'),
    ),
    "a late visitor sees nothing of a failover": (
        test_states.test_a_late_visitor_sees_the_failover,
        *("connection.js", "takeHistory(history);", ""),
    ),
    "a viewer without a stream gets no cluster": (
        test_states.test_viewers_without_a_stream_see_the_cluster,
        *(
            "connection.js",
            "if (!isStream) return false;",
            "if (!isStream) await new Promise(() => {});",
        ),
    ),
    "frontends aren't shown": (
        test_states.test_frontends_are_on_the_map_and_in_the_timeline,
        *("map.js", "const frontends = (cluster.frontends || [])", "const frontends = []"),
    ),
}


@pytest.mark.parametrize("fault", FAULTS)
def test_its_test_fails(browser: Browser, fault: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """With the fault, in one file of the page."""
    test, name, right, wrong = FAULTS[fault]
    files = page_files.read_files()
    text = files[name].content.decode()
    assert text.count(right) == 1
    planted = replace(files[name], content=text.replace(right, wrong).encode())
    monkeypatch.setattr(page_files, "read_files", lambda: files | {name: planted})
    monkeypatch.setattr(browsing, "PATIENCE_MS", PATIENCE_MS)
    in_vain = pytest.importorskip("playwright.sync_api").TimeoutError
    fake = FakeFrontend()
    with serve(fake) as address:
        given: dict[str, Any] = {"browser": browser, "fake": fake, "address": address}
        wanted = {argument: given[argument] for argument in inspect.signature(test).parameters}
        with pytest.raises((AssertionError, in_vain)):
            test(**wanted)
