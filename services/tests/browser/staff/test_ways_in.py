"""The matrix of `tests/ways_in` for the staff form."""

import pytest

from emporium import Client
from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT, TimeKind
from emporium.core.contracts.rules.attributes import ITEM_KINDS
from tests.browser.staff import test_staff
from tests.browser.staff.staff import (
    READY,
    REVIEWED,
    agree,
    choose_uses,
    describe_item,
    enter,
    press,
)
from tests.browser.staff.test_staff import signed_in
from tests.support.processes.up_process import SERVICES
from tests.ways_in.matrix import Matrix, NotWrittenError, Way, prepare
from tests.ways_in.python_ways import text_of

store = test_staff.store
FIELDS = SERVICES / "emporium/roles/frontend/ui/page/staff/item-fields.js"
REJECTED = 'form footer [data-state="rejected"]'


class StaffForm(Way):
    """The page of an item, with its dialogs for the stock and the capacity."""

    def __init__(self, browser, running):
        self._browser, self._store = browser, running

    def _visit(self, query):
        return signed_in(self._browser, self._store, query, timezone_id="UTC")

    def offers(self, name, _value):
        """The form hides `deduct_earlier_sales` of an item with a capacity."""
        return name != "deduct_earlier_sales" and f"{name}:" in FIELDS.read_text()

    def create(self, item, fields):
        with self._visit("view=item") as page:
            describe_item(page, "ticket", item=item)
            for name, value in fields.items():
                _fill(page, "own_limit" if name == "capacity" else name, value)
            press(page, "Create item")
            _confirm(page)

    def change(self, item, name, value):
        before = self._store.get(f"v1/items/{item}")
        with self._visit(f"view=item&id={item}") as page:
            page.wait_for_selector(".tiles dd")
            if name == "stock":
                press(page, "Restock")
                enter(page, restock=value - before["stock"])
            elif name == "capacity":
                press(page, "Set own limit" if "uses" in before else "Resize")
                if value in {None, NO_OWN_LIMIT}:
                    page.check('dialog [name="remove"]')
                else:
                    enter(page, capacity=value)
            else:
                _fill(page, name, value)
                press(page, "Save changes")
            _confirm(page)


def _fill(page, name, value):
    if name == "uses":
        choose_uses(page, value or {})
    elif isinstance(value, bool):
        page.set_checked(f'[name="{name}"]', value)
    elif value is None:
        enter(page, **{name: ""})
    elif isinstance(ITEM_KINDS.get(name), TimeKind):
        enter(page, **{name: value.removesuffix(":00.000Z")})
    else:
        enter(page, **{name: text_of(name, value)})


def _confirm(page):
    """Accept the preview, including its warnings."""
    page.wait_for_selector(f"{READY}, {REVIEWED}:visible, {REJECTED}")
    if page.locator(REJECTED).count():
        raise NotWrittenError(page.inner_text(REJECTED))
    if page.locator(REVIEWED).is_visible():
        page.check(REVIEWED)
    agree(page)


@pytest.fixture(scope="module")
def manager(store):
    """Prepares and reads the items."""
    with Client(store.address, token=store.token("manage"), direct=True) as client:
        prepare(client)
        yield client


@pytest.fixture
def way(browser, store):
    """The form in Chromium."""
    return StaffForm(browser, store)


class TestForm(Matrix):
    """The staff form."""
