"""Client timeouts for a store whose requests may take longer than usual."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, TypedDict

from emporium.client.http_client import ANSWER_TIMEOUT_S, DEADLINE_S, Client, StoreError

DEFAULT_REQUEST_TIMEOUT_MS: Final = 5_000
QUERY_S: Final = 2.0


class Timeouts(TypedDict):
    """Keyword arguments of `Client`."""

    deadline_s: float
    answer_timeout_s: float


def extra_time_s(frontends: Sequence[str]) -> float:
    """How far the store's request deadline exceeds the default; 0 if it does not report one."""
    try:
        with Client(frontends, deadline_s=QUERY_S, answer_timeout_s=QUERY_S / 2) as client:
            timeout_ms = client.get("/v1/cluster").get("request_timeout_ms")
    except StoreError:  # the caller's own request reports an unreachable store
        return 0.0
    if not isinstance(timeout_ms, int):
        return 0.0
    return max(0, timeout_ms - DEFAULT_REQUEST_TIMEOUT_MS) / 1000


def extended(extra_s: float, deadline_s: float = DEADLINE_S) -> Timeouts:
    """A client's timeouts, each `extra_s` longer."""
    return {"deadline_s": deadline_s + extra_s, "answer_timeout_s": ANSWER_TIMEOUT_S + extra_s}
