"""What staff do on the Sale, Items and Orders pages. Every step uses only the keyboard."""

import re
from collections.abc import Iterable, Mapping
from typing import Any
from urllib.parse import urlsplit

from tests.browser import browsing
from tests.browser.browsing import PHONE, SCREEN, reaches
from tests.browser.running_store import RunningStore

GATE = ".gate input"
NOTICE = "#notice p"
READY = f"{browsing.CONFIRM}:enabled"
REVIEWED = 'dialog [name="reviewed"]'
MAX_TABS = 120
TOO_WIDE = """() => [...document.querySelectorAll("html, main > *, .card, dialog")]
  .filter(node => node.scrollWidth > node.clientWidth + 1)
  .map(node => node.outerHTML.slice(0, 80))"""


def reach(page: Any, target: Any) -> None:
    """Press Tab until the element has the focus."""
    handle = target.element_handle()
    handle.wait_for_element_state("visible")
    for _ in range(MAX_TABS):
        if handle.evaluate("node => node === document.activeElement"):
            return
        page.keyboard.press("Tab")
    raise AssertionError(f"Tab does not reach {target}")


def press(page: Any, name: str, role: str = "button") -> None:
    """Activate the control with this name, in the open dialog if there is one."""
    dialog = page.locator("dialog[open]")  # a closed one is removed only a moment later
    within = dialog if dialog.count() else page
    reach(page, within.get_by_role(role, name=name, exact=True).first)
    page.keyboard.press("Space" if role == "checkbox" else "Enter")


def follow(page: Any, name: str) -> None:
    """Follow a link."""
    press(page, name, "link")


def enter(page: Any, **values: object) -> None:
    """Replace the contents of the fields with these names or ids."""
    for name, value in values.items():
        field = page.locator(f'input:is([name="{name}"], #{name})')
        reach(page, field)
        field.fill(str(value))


def agree(page: Any) -> None:
    """Answer the open question with yes, and wait until the change has succeeded."""
    reach(page, page.locator(READY))
    page.keyboard.press("Enter")
    page.wait_for_selector("dialog", state="detached")
    reaches(page, NOTICE, "done")


def sign_in(page: Any, token: str) -> None:
    """Type a token into the field that has the focus."""
    page.wait_for_selector(f"{GATE}:focus")
    page.keyboard.type(f"{token}\n")


def choose(page: Any, item: str, units: int = 1, row: int = 0) -> None:
    """Fill in a row of the form's Uses."""
    fields = page.locator(".use").nth(row)
    reach(page, select := fields.get_by_role("combobox"))
    select.select_option(item)
    fields.get_by_role("spinbutton").fill(str(units))


def choose_uses(page: Any, uses: Mapping[str, int]) -> None:
    """Make these the only rows of the form's Uses."""
    page.wait_for_selector(".uses")
    while page.locator(".use").count() > len(uses):
        press(page, "Remove")
    while page.locator(".use").count() < len(uses):
        press(page, "Add a row")
    for row, (item, units) in enumerate(uses.items()):
        choose(page, item, units, row)


def describe_item(page: Any, kind: str, room: str = "", **fields: object) -> None:
    """Fill in the form for a new `room`, `ticket` or `goods`."""
    page.locator(f"#kind-{kind}").press("Space")
    enter(page, **fields)
    if room:
        choose(page, room)


def add_item(page: Any, kind: str, room: str = "", **fields: object) -> None:
    """Create an item, and wait for its page."""
    follow(page, "Items")
    follow(page, "Add item")
    describe_item(page, kind, room, **fields)
    press(page, "Create item")
    agree(page)
    page.wait_for_selector(".tiles dd")


def changes(page: Any, old: object, new: object) -> None:
    """Wait until the dialog shows this change of a value."""
    page.wait_for_selector(f'dialog del:text-is("{old}") + ins:text-is("{new}")')


def warns(page: Any, kind: str, words: str = "") -> None:
    """Wait until the dialog shows a harmful effect."""
    browsing.says(page, f'dialog .warning[data-effect="{kind}"]', words)


def figures_are(page: Any, **figures: str) -> None:
    """Wait until the tiles, named by their first word, show these values."""
    for name, value in figures.items():
        page.wait_for_selector(f'[data-figure^="{name}"] dt + dd:text-is("{value}")')


def rows_are(page: Any, *names: str) -> None:
    """Wait until the page's first table has rows with exactly these names."""
    shown = "[...document.querySelectorAll('main tbody th a')].map(a => a.textContent)"
    page.wait_for_function(f"wanted => String({shown}) === wanted", arg=",".join(names))


def inspect(page: Any, name: str) -> None:
    """Check the page on a screen and a phone in both themes, and keep its screenshots."""
    for size, theme in ((PHONE, "dark"), (PHONE, "light"), (SCREEN, "dark"), (SCREEN, "light")):
        page.set_viewport_size(size)
        page.emulate_media(color_scheme=theme)
        browsing.picture(page, f"staff-{name}-{theme}-{size['width']}", whole=True)
        assert page.evaluate(TOO_WIDE) == [], (name, size)
        if (size == PHONE) == (theme == "dark"):
            assert not (found := browsing.violations(page)), (name, theme, found)


def undocumented(store: RunningStore, urls: Iterable[str]) -> list[str]:
    """The URLs whose paths are not in the store's OpenAPI document."""
    paths = [re.sub(r"\{\w+\}", "[^/]+", each) for each in store.get("v1/openapi.json")["paths"]]
    known = re.compile("|".join([*paths, "/page/.+"]))
    return [url for url in urls if url[:4] == "http" and not known.fullmatch(urlsplit(url).path)]
