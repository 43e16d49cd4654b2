"""Pages in Chromium, and what tests wait for on them. Playwright has types only where it is
installed, so its objects are `Any` here."""

import contextlib
import re
import shutil
from collections.abc import Iterator
from importlib import resources
from pathlib import Path
from typing import Any

CHROMIUM = shutil.which("chromium") or shutil.which("chromium-browser")
OUTPUT = Path(__file__).parents[3] / "output" / "page"
PATIENCE_MS = 20_000
SCREEN = {"width": 1280, "height": 800}
PHONE = {"width": 390, "height": 844}
PROJECTOR = {"width": 1920, "height": 1080}
BUY = '.items button[name="buy"]'
SAID = ".items .said"
LIVE = '#link[data-state="live"]'
RETRYING = '.outcome.open:not([data-attempts="0"])'
CONFIRM = "dialog button:not(.quiet)"
DISABLED_FEATURES = (
    # Each context would start a renderer for its invisible address bar.
    "WebUIOmniboxPopup",
    "WebUIOmniboxAimPopup",
    # The flag replaces Playwright's own list. These entries of it matter here.
    "AimEnabled",
    "AvoidCorsURLLoaderRestartOnRedirect",
    "AvoidUnnecessaryBeforeUnloadCheckSync",
    "DestroyProfileOnBrowserClose",
    "HttpsFirstBalancedModeAutoEnable",
    "HttpsUpgrades",
    "NetworkTimeServiceQuerying",
    "OptimizationHints",
    "PaintHolding",
    "PreconnectToSearch",
)


class Browser:
    """A Chromium without a window."""

    def __init__(self, driver: Any) -> None:
        """Start it; `driver` is Playwright."""
        arguments = ["--no-sandbox", "--disable-background-networking", "--no-proxy-server"]
        arguments.append("--host-resolver-rules=MAP *.example 127.0.0.1")
        arguments += ["--disable-gpu", f"--disable-features={','.join(DISABLED_FEATURES)}"]
        self.chromium = driver.chromium.launch(executable_path=CHROMIUM, args=arguments)

    @contextlib.contextmanager
    def visit(
        self, address: str, size: dict[str, int] = SCREEN, shows: str = BUY, **more: Any
    ) -> Iterator[Any]:
        """A page of a browser without history, once it has the cluster and the element `shows`. A
        script error, or something that the content security policy refuses, fails the test."""
        problems: list[str] = []
        with contextlib.closing(self.chromium.new_context(viewport=size, **more)) as context:
            context.set_default_timeout(PATIENCE_MS)
            page = context.new_page()
            page.on("pageerror", lambda error: problems.append(str(error)))
            page.on("console", lambda line: problems.extend(_refusal(line.text)))
            page.goto(address)
            ready(page, shows)
            yield page
        assert problems == []


def _refusal(line: str) -> list[str]:
    return [line] if "Content Security Policy" in line else []


def ready(page: Any, shows: str = BUY) -> None:
    """Wait until the page shows this element, and the Cluster page also a leader."""
    page.wait_for_selector("#picture .leader .name, #page h1")
    page.wait_for_selector(shows)


def says(page: Any, selector: str, words: str, timeout_ms: int | None = None) -> None:
    """Wait until an element has these words; None: for the usual time."""
    script = (
        "([selector, words]) => [...document.querySelectorAll(selector)]"
        ".some(node => !node.closest('[hidden]') && node.textContent.includes(words))"
    )
    page.wait_for_function(script, arg=[selector, words], timeout=timeout_ms, polling=25)


def reaches(page: Any, selector: str, state: str) -> None:
    """Wait until a visible status message has this `data-state`."""
    page.wait_for_selector(f'{selector}[data-state="{state}"]')


def ordered(page: Any, number: int | None = None, within: str = SAID) -> None:
    """Wait until the UI confirms the order with this number, or any order."""
    wanted = f'[data-order="{number}"]' if number else ""
    says(page, f"{within} .outcome.order{wanted}", str(number or ""))


def checks_pass(page: Any) -> None:
    """Wait until a recent check shows no lost, duplicate or oversold order."""
    zeros = re.compile(r"^\D*(0\D*){3}$")
    page.locator("#promises:not(.unsure, .bad) dd", has_text=zeros).wait_for()


def disconnected_for(page: Any, seconds: float) -> None:
    """Wait until the UI reports that its frontend has not responded for this long."""
    shown = r"s => document.querySelector('#old').textContent.match(/\d+\.\d/)?.[0] >= s"
    page.wait_for_function(shown, arg=seconds, polling=100)


def start_customers(page: Any) -> None:
    """Start four simulated customers."""
    page.locator('#load [value="4"]').click()
    page.locator(CONFIRM).click()


def is_focused(page: Any, selector: str) -> bool:
    """Whether the first such element has the focus."""
    found: bool = page.evaluate(
        "selector => document.querySelector(selector) === document.activeElement", selector
    )
    return found


def picture(page: Any, name: str, *, whole: bool = False) -> None:
    """Keep a screenshot for people to look at."""
    OUTPUT.mkdir(parents=True, exist_ok=True)
    page.screenshot(path=str(OUTPUT / f"{name}.png"), full_page=whole)


def sizes(page: Any) -> dict[str, float]:
    """What Chromium counts of a page, without what its garbage collector can free."""
    session = page.context.new_cdp_session(page)
    session.send("Performance.enable")
    session.send("HeapProfiler.collectGarbage")
    metrics = session.send("Performance.getMetrics")["metrics"]
    session.detach()
    return {each["name"]: each["value"] for each in metrics}


def violations(page: Any, part: str = "html", *rules: str) -> list[str]:
    """What axe finds wrong for people who can't see, hear or use a mouse: by all rules, or some."""
    script = (resources.files("axe_playwright_python") / "axe.min.js").read_text(encoding="utf-8")
    page.evaluate(script)
    experimental = {"label-content-name-mismatch": {"enabled": True}}
    options = {"runOnly": list(rules)} if rules else {"rules": experimental}
    run = "([part, options]) => axe.run(part, options)"
    found = page.evaluate(run, [part, options])["violations"]
    return [f"{each['id']}: {node['html'][:200]}" for each in found for node in each["nodes"]]
