"""A shop's backend that places orders until SIGTERM and never retries, so that every failure shows.

`customers.backend` runs this source in a pod. Its arguments are the store's URL, an item, the file
that will hold the sell token, and the first token.
"""

import signal
import sys
import time
import uuid
from http import HTTPStatus
from pathlib import Path

from emporium.client.addresses import direct_request

PAUSE_S, TIMEOUT_S = 0.3, 30.0


def place_order(url: str, item: str, token: str) -> str:
    """Send one order over a new connection. Returns the failure, if any."""
    headers = {"Authorization": f"Bearer {token}", "Idempotency-Key": uuid.uuid4().hex}
    body = {"lines": [{"item": item, "quantity": 1}]}
    try:
        response = direct_request(
            "POST", f"{url}/v1/orders", json=body, headers=headers, timeout=TIMEOUT_S
        )
    except OSError as error:
        return repr(error)
    # The frontend's own retry after a change of leader can turn a 201 into a 200.
    placed = response.status_code in (HTTPStatus.CREATED, HTTPStatus.OK)
    return "" if placed else f"{response.status_code} {response.text.strip()}"


def main(url: str, item: str, token_file: str, token: str) -> int:
    """Returns 0 if every order succeeded and was deducted from the stock once."""
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    Path(token_file).write_text(token, encoding="ascii")
    while (before := stock(url, item, token)) is None:  # NetworkPolicies may not apply yet
        time.sleep(PAUSE_S)
    print("customers: 1 backend without retries", flush=True)
    sent = failed = 0
    while not signal.sigtimedwait({signal.SIGTERM}, PAUSE_S):
        sent += 1
        if failure := place_order(url, item, Path(token_file).read_text("ascii")):
            failed += 1
            print(time.strftime("%T"), failure, flush=True)
    after = stock(url, item, Path(token_file).read_text("ascii"))
    print(f"{failed} of {sent} orders failed; the stock went from {before} to {after}")
    return 0 if sent and not failed and after == before - sent else 1


def stock(url: str, item: str, token: str) -> int | None:
    """The item's stock, or None if it cannot be read."""
    headers = {"Authorization": f"Bearer {token}"}
    try:
        response = direct_request("GET", f"{url}/v1/items/{item}", headers=headers, timeout=5)
        return int(response.json()["stock"])
    except OSError, KeyError:
        return None


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
