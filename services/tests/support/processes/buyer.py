"""Constant traffic for a `FaultyStore`."""

import contextlib
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import requests

from tests.support.waiting import eventually

PAUSE_S = 0.1


class Buyer:
    """Orders and reads. It fails after a 500, and after a sale by a store that has had proof of
    missing orders and still lacks them."""

    def __init__(self, store):
        self.store, self.seconds = store, set()
        self._stopping, self._pool = threading.Event(), ThreadPoolExecutor(1)
        self._proof = None, set()  # `store.era` then, and the orders that were acknowledged

    def __enter__(self):
        self._result = self._pool.submit(self._run)
        return self

    def __exit__(self, *_):
        self._stopping.set()
        self._pool.shutdown()
        self._result.result()

    def await_traffic(self, seconds):
        """Wait until requests have been answered in so many different seconds."""
        eventually(lambda: len(self.seconds) >= seconds or self._result.done(), "traffic", 120)

    def _run(self):
        while not self._stopping.wait(PAUSE_S):
            with contextlib.suppress(requests.ConnectionError):  # a remedy stops the store
                self._visit(self.store)
                self.seconds.add(int(time.monotonic()))

    def _visit(self, store):
        if (era := store.era) != self._proof[0] and (leader := store.has_proof()):
            assert store.absent_from(leader, store.acknowledged), "a stop without a lost order"
            self._proof = era, set(store.sold)
        if store.buy() and self._proof[0] == store.era:
            assert self._proof[1] <= store.orders(), "an order was sold after the proof"
        store.call("GET", "/v1/items/gala")
