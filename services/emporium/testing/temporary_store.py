"""`emporium.testing.TemporaryStore`."""

import threading
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from datetime import datetime
from typing import Final, Self

from emporium.client.http_client import Client, Order
from emporium.core.ops.clock import SYSTEM
from emporium.testing.proxy import Loss, Proxy
from emporium.testing.shop import TIMEOUT_S, advance_time, running

_POLL_MS: Final = 20


class TemporaryStore:
    """An empty private shop without replication. Outside pytest, use it as a context manager.

    Give the backend under test the address `url`, and `manage_token`, `sell_token` or `read_token`.
    `client` is a `Client` that has the manage token and never loses a response."""

    url: str
    client: Client
    manage_token: str
    sell_token: str
    read_token: str

    def __init__(self, *, settings: Mapping[str, str] | None = None) -> None:
        """The constructor starts the shop, with `settings` such as `{"EMPORIUM_CURRENCY": "€"}`."""
        short = {name.removeprefix("EMPORIUM_"): text for name, text in (settings or {}).items()}
        with ExitStack() as stack:
            self._launcher = stack.enter_context(running(short))
            self.manage_token, self.sell_token, self.read_token = (
                self._launcher.folder.token_files[rank].read_text("ascii").strip()
                for rank in ("manage", "sell", "read")
            )
            (frontend,) = self._launcher.plan.of("frontend")
            self.client = Client(frontend.url, token=self.manage_token, deadline_s=TIMEOUT_S)
            stack.enter_context(self.client)
            self._proxy = proxy = stack.enter_context(Proxy(frontend.host, frontend.port))
            threading.Thread(
                target=proxy.serve_forever, args=[_POLL_MS / 1000], daemon=True
            ).start()
            stack.callback(proxy.shutdown)
            self.url = proxy.url
            self._stack = stack.pop_all()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop the shop and delete its data."""
        self._stack.close()

    def expire_hold(self, number: int) -> Order:
        """Advance the store's time to the end of this hold, and return the expired order. Holds
        that end earlier expire too. Raises ValueError unless the order is held or expired."""
        deadline_ms = SYSTEM.now_ms() + TIMEOUT_S * 1000
        while SYSTEM.now_ms() < deadline_ms:
            order = self.client.order(number)
            if order is None or order.expires_at is None:
                found = f"is {order.state}" if order else "does not exist"
                raise ValueError(f"order {number} {found}; only a held order can expire")
            if order.state == "expired":
                return order
            end = datetime.fromisoformat(order.expires_at)
            advance_time(self._launcher, round(end.timestamp() * 1000))
            SYSTEM.sleep_ms(_POLL_MS)
        raise TimeoutError(f"order {number} did not expire within {TIMEOUT_S:g} s")

    @contextmanager
    def lose_responses(self, count: int | None = None, *, path: str = "") -> Iterator[None]:
        """In this block, writes at `url` take effect, but their connections close without a
        response. It applies to the first `count` writes (default: all) whose path ends with `path`.
        Raises AssertionError if the block loses no response."""
        if count is not None and (type(count) is not int or count < 1):
            raise ValueError(f"count must be a positive integer or None, not {count!r}")
        block = object()
        loss = self._proxy.losses[block] = Loss(count, path)
        try:
            yield
        finally:
            del self._proxy.losses[block]
        if not loss.lost:
            wanted = f" whose path ends with {path!r}" if path else ""
            raise AssertionError(f"no response was lost: {self.url} answered no write{wanted}")
