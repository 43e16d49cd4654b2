"""Generates the load of the sale benchmark.

A checkout holds tickets for a new customer and confirms them, without retries.
"""

import secrets
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from dataclasses import dataclass, field
from typing import Final

import msgspec

from emporium.core.contracts.messages.events import CONFIRMED
from emporium.lab.bench.cloud_sale.workload import CLIENTS, HOLD_SECONDS, QUANTITY, TICKET
from emporium.lab.workload import event_loop
from emporium.lab.workload.connection import LoadConnection
from emporium.lab.workload.event_loop import Steps, sleep
from emporium.lab.workload.generator import GOOD

TIMEOUT_S, PAUSE_AFTER_FAILURE_S, PROGRESS_S = 30.0, 0.1, 20.0
CART: Final = {"lines": [{"item": TICKET, "quantity": QUANTITY}], "hold_seconds": HOLD_SECONDS}


class _Order(msgspec.Struct):
    number: int
    state: str


@dataclass(slots=True)
class Checkouts:
    """The latencies of the successful checkouts, and the number of failures by cause."""

    latencies_ms: list[float] = field(default_factory=list)
    failures: Counter[str] = field(default_factory=Counter)
    seconds: float = 0.0


def random_key() -> str:
    """A random idempotency key or customer id. Like UUIDv4 values, such keys are scattered across a
    database index."""
    return secrets.token_hex(16)


def buy(
    address: str, token: str, seconds: float, rate: int, progress: Callable[[str], None]
) -> Checkouts:
    """Start `rate` checkouts per second, or as many as possible if `rate` is 0. Each is timed from
    its planned start, so a stall also counts for the checkouts that it delays."""
    done, began, shown_s = Checkouts(), time.monotonic(), 0.0
    starts = _starts(began, seconds, rate)

    def client(connection: LoadConnection) -> Steps[None]:
        nonlocal shown_s
        for start in starts:
            if (early_s := start - time.monotonic()) > 0:
                yield from sleep(early_s)
            if early_s < -TIMEOUT_S:
                done.failures["no free connection"] += 1
            elif failure := (yield from _check_out(connection, token)):
                done.failures[failure] += 1
                yield from sleep(PAUSE_AFTER_FAILURE_S)
            else:
                done.latencies_ms.append(1000 * (time.monotonic() - start))
            if start - began >= shown_s + PROGRESS_S:
                shown_s = start - began
                counts = f"{len(done.latencies_ms):,} checkouts, {done.failures.total():,} failed"
                progress(f"    {shown_s:.0f} of {seconds:g} s: {counts}")

    with ExitStack() as stack:
        event_loop.run(
            client(stack.enter_context(closing(LoadConnection(address, TIMEOUT_S))))
            for _ in range(CLIENTS)
        )
    done.seconds = max(seconds, time.monotonic() - began)
    return done


def _starts(began: float, seconds: float, rate: int) -> Iterator[float]:
    if rate:
        yield from (began + number / rate for number in range(round(rate * seconds)))
    else:
        while (now := time.monotonic()) < began + seconds:
            yield now


def _check_out(connection: LoadConnection, token: str) -> Steps[str]:
    """Hold and confirm tickets. Returns the cause of a failure, or an empty string."""
    key = random_key()
    headers = {
        "Authorization": f"Bearer {token}",
        "Content-Type": "application/json",
        "Idempotency-Key": key,
    }
    cart = msgspec.json.encode(CART | {"customer": random_key()})
    response = yield from connection.exchange(("POST", "/v1/orders", cart, headers))
    if response.status not in GOOD:
        return f"hold: {response.status or 'no response'}"
    number = msgspec.json.decode(connection.body(), type=_Order).number
    path = f"/v1/orders/{number}/confirm?request_id={key}"
    response = yield from connection.exchange(("POST", path, b"{}", headers))
    if response.status not in GOOD:
        return f"confirm: {response.status or 'no response'}"
    state = msgspec.json.decode(connection.body(), type=_Order).state
    return "" if state == CONFIRMED else f"confirm: {state}"
