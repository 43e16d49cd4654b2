"""A change is sent under its author's token or after a review, and unfit tokens are explained."""

import json
import uuid
from contextlib import closing
from http.client import HTTPConnection
from urllib.parse import urlsplit

import pytest

from tests.browser.browsing import CONFIRM, reaches, says
from tests.browser.staff import test_staff
from tests.browser.staff.staff import GATE, NOTICE, READY, agree, enter, inspect, press, sign_in
from tests.browser.staff.test_staff import new_item, order, restock, signed_in
from tests.support.waiting import eventually

store = test_staff.store
SETTLED = f'{NOTICE}:is([data-state="rejected"], [data-state="retrying"])'


def name_of(store, token):
    """The token's name, or None if the first frontend does not accept it."""
    with closing(HTTPConnection(urlsplit(store.address).netloc, timeout=30)) as connection:
        connection.request("GET", "/v1/access", headers={"Authorization": f"Bearer {token}"})
        return json.load(connection.getresponse())["name"]


def add_token(store):
    """The name and the token of a new manager."""
    name = f"clerk-{uuid.uuid4().hex[:8]}"
    token = store.run("token", "add", name, "--role", "manage").split()[0]
    eventually(lambda: name_of(store, token), "the new token")
    return name, token


def revoke(store, name, token):
    """Revoke a token, and wait until the store rejects it."""
    store.run("token", "revoke", name)
    eventually(lambda: not name_of(store, token), "the revocation")


def record_writes(page):
    """A growing list of the tokens with which the page sends changes."""
    tokens = []

    def record(request):
        if request.method != "GET" and "item-preview" not in request.url:
            tokens.append(request.headers.get("authorization", "").removeprefix("Bearer "))

    page.on("request", record)
    return tokens


@pytest.mark.parametrize("action", ["Save changes", "Cancel order"])
def test_a_change_with_a_revoked_token_is_over(browser, store, action):
    """The token is revoked while the request is on its way, and then someone else signs in."""
    item, (name, token) = new_item(store), add_token(store)
    number = order(store, item)["number"]
    is_edit = action == "Save changes"
    query = f"view=item&id={item}" if is_edit else f"view=order&id={number}"
    with browser.visit(f"{store.address}?{query}", shows=GATE) as page:
        sign_in(page, token)
        enter(page, **({"price": 1} if is_edit else {}))
        press(page, action)
        page.wait_for_selector(READY)
        sent, held = record_writes(page), []
        path = f"**/v1/items/{item}" if is_edit else "**/cancel?*"
        page.route(path, lambda route: held.append(route), times=1)  # noqa: PLW0108
        page.locator(CONFIRM).click()
        eventually(lambda: page.evaluate("1") and held, "the request")
        revoke(store, name, token)
        held[0].continue_()
        assert page.wait_for_selector(SETTLED).get_attribute("data-state") == "rejected"
        sign_in(page, store.token("manage"))
        press(page, "Restock" if is_edit else action)  # a pending change would prevent the dialog
        page.wait_for_selector("dialog")
        assert sent == [token]
    assert store.get(f"v1/items/{item}")["price"] == 1250
    assert store.get(f"v1/orders/{number}")["state"] == "confirmed"


def test_the_next_person_reviews_an_interrupted_change(browser, store):
    """It waits through a sign-out and a reload, and no token is stored with it."""
    item = new_item(store)
    with signed_in(browser, store, f"view=item&id={item}") as page:
        page.route(path := f"**/v1/items/{item}", lambda route: route.abort())
        restock(page)
        reaches(page, NOTICE, "retrying")
        press(page, "Sign out")
        page.wait_for_selector(GATE)
        assert store.token("manage") not in page.evaluate("JSON.stringify(sessionStorage)")
        page.reload()
        page.unroute(path)
        sent = record_writes(page)
        sign_in(page, store.token("operator"))
        page.wait_for_selector(f'{NOTICE}:is([data-state="unknown"], [data-state="done"])')
        assert sent == []
        page.reload()
        press(page, "Review")
        says(page, "dialog .warning", "manage")
        inspect(page, "review")
        assert sent == []
        agree(page)
        assert sent == [store.token("operator")]
    assert store.get(f"v1/items/{item}")["stock"] == 20


def test_every_tab_says_that_its_token_was_revoked(browser, store):
    """An ordinary sign-out has no such note."""
    name, token = add_token(store)
    with browser.visit(store.address, shows=GATE) as page:
        sign_in(page, token)
        page.wait_for_selector(GATE, state="detached")
        other = page.context.new_page()
        other.goto(f"{store.address}?view=items")
        other.wait_for_selector("tbody")
        revoke(store, name, token)
        for each in (page, other):
            says(each, ".gate [role=alert]", name)
        inspect(other, "revoked")
        sign_in(other, store.token("manage"))
        press(other, "Sign out")
        other.wait_for_selector(GATE)
        assert other.locator(".gate [role=alert]").count() == 0


@pytest.mark.parametrize(
    ("scope", "explained"),
    [("read", ["sale", "items", "item", "orders", "order"]), ("sell", ["items", "item"])],
)
def test_a_weak_token_is_told_why_it_has_no_controls(browser, store, scope, explained):
    """The sell token can change orders."""
    item = new_item(store)
    ids = {"item": item, "order": order(store, item)["number"]}
    found = []
    with signed_in(browser, store, "view=sale", scope) as page:
        for view in ("sale", "items", "item", "orders", "order"):
            page.goto(f"{store.address}?view={view}&id={ids.get(view, '')}")
            page.wait_for_selector("main h1")
            found += [view] * page.locator(f'main [data-access="{scope}"]:visible').count()
        inspect(page, f"{scope}-token")
    assert found == explained
