"""In any order of events, the example shop keeps the price of the tickets, and its pages agree."""

import shutil

import pytest

from tests.support.processes.ticket_shop import EXAMPLES, HOST
from tests.support.processes.ticket_shop_simulation import simulate
from tests.support.sampling import sampled

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]

SEEDS = range(30)
# The file, its correct text, and the text with the bug.
BUGS = {
    "a new checkout ignores earlier payments": ("storefront.py", "cart.settle()  #", "#"),
    "the page ignores payments": ("storefront.py", "cart.settle(audit=True)", "pass"),
    "a changed hold keeps its page": ("purchases.py", "(is_same or not", "(True or not"),
    "the payer sees the new holder": ("templates/shop.html", "purchase.own[-1]", "purchase.order"),
    "a transfer is refunded": (
        "purchases.py",
        'total if self.order.state == "confirmed"',
        'total if self.state == "confirmed"',
    ),
    "a refund ignores earlier refunds": (
        "purchases.py",
        "self.kept - self.worth",
        "self.paid - self.worth",
    ),
    "a refund takes the new holder's tickets": (
        "staff.py",
        'if purchase.state == "transferred" and purchase.worth:',
        "if purchase.worth and not store.cancel(order.number, order.request_id):",
    ),
    "an expired hold keeps its page": ("watcher.py", '!= "confirmed"', '== "cancelled"'),
}


@pytest.fixture(autouse=True)
def _direct(monkeypatch):
    monkeypatch.setenv("no_proxy", HOST)


@pytest.mark.parametrize("seed", sampled(SEEDS, 2, full=5))
def test_the_money_kept_equals_the_tickets_held(seed, tmp_path):
    """Buyers pay amid expiry, outages, crashes, unreliable webhooks, call-offs and transfers."""
    assert simulate(seed, tmp_path)["payments"]


@pytest.mark.parametrize("bug", BUGS)
def test_an_injected_bug_still_fits_the_example(bug):
    """CI omits the next test, so it would not notice that the text has changed."""
    name, right, _ = BUGS[bug]
    assert (EXAMPLES / name).read_text("utf-8").count(right) == 1


@pytest.mark.parametrize("bug", BUGS)
def test_an_injected_bug_fails_a_seed(bug, tmp_path):
    """The failure names its seed."""
    name, right, wrong = BUGS[bug]
    example = shutil.copytree(EXAMPLES, tmp_path / "example", ignore=shutil.ignore_patterns("__*"))
    text = (example / name).read_text("utf-8")
    (example / name).write_text(text.replace(right, wrong), "utf-8")
    with pytest.raises(AssertionError, match=r"seed \d+"):
        [simulate(seed, tmp_path, example) for seed in SEEDS]
