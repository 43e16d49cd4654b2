"""The chart's `shop` edition, which starts empty and requires the tokens of its Secret."""

import base64
import contextlib
from collections.abc import Iterator

from emporium import Client, Order, Refused
from emporium_e2e.fault_agent import NODE_S, ROLL_S
from emporium_e2e.settings import Settings
from emporium_e2e.steps import Steps
from emporium_e2e.workload import FRONTEND_PORT, LEADING, READY_S, STORE, Shop


def token_of(shop: Shop, scope: str) -> str:
    """The current operator, manage, sell or read token."""
    secret = shop.kubectl.get("secret", f"{STORE}-secrets")
    return base64.b64decode(secret["data"][f"{scope}-token"]).decode()


@contextlib.contextmanager
def connect(shop: Shop, token: str) -> Iterator[Client]:
    """A client with this token."""
    with (
        shop.kubectl.forward(f"service/{STORE}-frontend", FRONTEND_PORT) as url,
        Client(url, token=token, deadline_s=READY_S) as client,
    ):
        yield client


def expect_rejected(shop: Shop, token: str) -> None:
    """This token cannot place an order."""
    with connect(shop, token) as client:
        outcome = client.place_order({"ticket": 1})
    assert isinstance(outcome, Refused), outcome
    assert outcome.reason == "unauthorized"


def expect_accepted(shop: Shop, token: str, number: int) -> None:
    """This token can read a private order, which adds no event."""
    with connect(shop, token) as client:
        assert client.order(number) is not None


def test_a_hold_is_confirmed_with_the_sell_token(
    empty: Shop, settings: Settings, steps: Steps
) -> None:
    """Both leaders are deleted during the hold. The release suite also rotates a token."""
    with steps.step("install the shop edition"):
        empty.install("--set=edition=shop", "--set-literal=items=")
    empty.smoke()
    with empty.evidence_of_failure():
        with connect(empty, token_of(empty, "manage")) as staff:
            assert staff.items() == []
            staff.create_item("ticket", price=4500, capacity=3)
        sell, read = token_of(empty, "sell"), token_of(empty, "read")
        for token in ("", read):
            expect_rejected(empty, token)
        with connect(empty, sell) as backend:
            held = backend.place_order({"ticket": 2}, "ada", hold_seconds=3600)
        assert isinstance(held, Order), held
        for leader in LEADING:
            empty.kubectl.text("delete", "pod", f"{STORE}-{leader}", deadline_s=NODE_S)
        if settings.suite == "release":
            with steps.step("rotate the sell token"):
                for rotation in ("prepare", "switch", "none"):
                    values = f"secrets.sellTokenGeneration=2,secrets.tokenRotation={rotation}"
                    empty.helm.upgrade(f"--set={values}", wait_s=ROLL_S)
                    published = token_of(empty, "sell")
                    assert (published == sell) == (rotation == "prepare")
                    for token in {published} if rotation == "none" else {published, sell}:
                        expect_accepted(empty, token, held.number)
            expect_rejected(empty, sell)
        with connect(empty, token_of(empty, "sell")) as backend:
            assert backend.confirm(held.number, held.request_id).state == "confirmed"
        with connect(empty, read) as consumer:
            events = [event.type for event in consumer.events()]
        assert events == ["item.created", "order.held", "order.confirmed"]
