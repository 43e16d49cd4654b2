"""Closes a payment page when its hold expires or staff change it, while the buyer is at Stripe."""

import fcntl
import logging
import threading
import time
from functools import cache
from pathlib import Path

from emporium import CursorInvalidError

from admission import HOLDS_FILE
from billing import sessions
from common import store
from purchases import paid_by, settle, with_sessions

POLL_SECONDS = 2


def close_pages(cursor: str) -> str:
    """Settle the open pages of the holds that have ended since this position in the event feed, or
    all open pages if it is empty. Returns the next position."""
    feed = store.events(cursor or "end")
    if cursor:
        holds = [each.order for each in feed if each.previous_state == "held"]
        purchases = with_sessions([x for x in holds if x.state != "confirmed"], status="open")
    else:
        purchases = filter(None, map(paid_by, sessions(status="open")))
    for purchase in list(purchases):
        settle(purchase, audit=False)
    return feed.cursor


def watch() -> None:
    """Follow the feed. A lock lets one worker of each machine do so, while the others stand by."""
    with Path(f"{HOLDS_FILE}.lock").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        cursor = ""
        while True:
            try:
                cursor = close_pages(cursor)
            except Exception as error:  # noqa: BLE001 - nothing would restart this thread
                logging.getLogger(__name__).warning("cannot close payment pages: %r", error)
                cursor = "" if isinstance(error, CursorInvalidError) else cursor
            time.sleep(POLL_SECONDS)


@cache
def start() -> None:
    """Start this process's thread. Call it in a worker, because a fork would lose the thread."""
    threading.Thread(target=watch, daemon=True).start()
