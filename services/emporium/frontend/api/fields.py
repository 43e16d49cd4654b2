"""The request bodies and parameters of `/v1`. Validation and OpenAPI both derive from them."""

from __future__ import annotations

from dataclasses import replace
from typing import Annotated, Any, Final, Literal, TypeAlias

import msgspec
from msgspec import UNSET, Meta, Struct, UnsetType

from emporium.contracts.catalog_requests import BUY
from emporium.contracts.limits import (
    ITEM_ID,
    LAST_NUMBER,
    LEVELS,
    LINEARIZABLE,
    LONGEST_TOPIC,
    PRICE_LIMIT,
    QUANTITY_LIMIT,
)
from emporium.contracts.text import PATTERN, RULE
from emporium.frontend.monitor.controls import GROUPS, OF_PROCESSES, OF_STREAMS
from emporium.http import web
from emporium.http.validation import Parameter, string
from emporium.net.faults import MAXIMUM_DELAY_MS
from emporium.replication.settings import GROUP_SIZES

MOST_PIECES: Final = 1_000
MOST_LISTED: Final = 1_000  # items in a page; long texts may make it shorter
MOST_ORDERS: Final = 256
USUAL_ORDERS: Final = 50
MOST_CLIENTS: Final = 64
DELAY_MS: Final = 300
"""Of a delay without `ms`: below the failure timeout and above the heartbeat interval of the
default settings."""
MOST_SCENARIOS: Final = 99
READING_MS: Final = 4_000
LONGEST_READING_MS: Final = 60_000
ITEM_PATTERN: Final = f"^{ITEM_ID.pattern}$"
REQUEST_ID_PATTERN: Final = f"^{web.ID_FORM.pattern}$"
_ITEM_RULE: Final = (
    "must be 1 to 64 characters from A-Z a-z 0-9 . _ -, starting with a letter or digit"
)

ItemId = Annotated[str, string(ITEM_PATTERN, _ITEM_RULE), Meta(title="ItemId")]
TopicName = Annotated[
    str,
    string(PATTERN, f"must be 1 to {LONGEST_TOPIC} characters, {RULE}"),
    Meta(title="TopicName", min_length=1, max_length=LONGEST_TOPIC),
]
Key = Annotated[str, string(REQUEST_ID_PATTERN, web.ID_RULE)]
ProcessName = Annotated[
    str,
    string("^(frontend|cache|catalog|order)-[0-9]{1,4}$", "must be a process name such as order-2"),
]
ReplicaId = Annotated[int, Meta(ge=0, le=max(GROUP_SIZES) - 1)]
Action: TypeAlias = Literal[OF_PROCESSES + OF_STREAMS]  # type: ignore[valid-type]


class Purchase(Struct, forbid_unknown_fields=True):
    """A request to buy or sell an item."""

    item: ItemId
    quantity: Annotated[int, Meta(ge=1, le=MOST_PIECES)]
    side: str = BUY  # the edition decides which values are allowed


class ItemChange(Struct, forbid_unknown_fields=True):
    """A new price in cents, a quantity to add to the stock (negative to reduce it), or both."""

    price: Annotated[int, Meta(ge=0, le=PRICE_LIMIT)] | UnsetType = UNSET
    restock: Annotated[int, Meta(ge=-QUANTITY_LIMIT, le=QUANTITY_LIMIT)] | UnsetType = UNSET


class FaultRequest(Struct, forbid_unknown_fields=True):
    """A fault to inject or remove. `target` is required, except that `heal` defaults to all
    replicas. `from` is the other end of a `cut` or `delay`, and defaults to all processes."""

    action: Action
    target: ProcessName | UnsetType = UNSET
    peer: ProcessName | UnsetType = msgspec.field(name="from", default=UNSET)
    ms: Annotated[int, Meta(ge=1, le=int(MAXIMUM_DELAY_MS))] = DELAY_MS


class ChosenLeader(Struct, forbid_unknown_fields=True):
    """The replica that is to become the leader."""

    id: ReplicaId


class Load(Struct, forbid_unknown_fields=True):
    """The number of simulated clients; 0 stops the load."""

    clients: Annotated[int, Meta(ge=0, le=MOST_CLIENTS)]


def _integer(low: int, high: int) -> Any:
    return Annotated[int, Meta(ge=low, le=high)]


ITEM: Final = Parameter[str]("item", "path", ItemId, "The item id")
TOPIC: Final = Parameter[str](
    "topic", "query", TopicName, "The topic, matched exactly; all topics by default"
)
READ: Final = Parameter[str](
    "read", "query", Literal[LEVELS], "The read consistency level", LINEARIZABLE
)
AFTER_ITEM: Final = Parameter[str](
    "after", "query", ItemId, "The `next` value of the previous page"
)
ITEM_LIMIT: Final = Parameter[int](
    "limit", "query", _integer(1, MOST_LISTED), "The maximum number of items"
)
KEY: Final = Parameter[str](web.KEY_HEADER, "header", Key, "The idempotency key")
KEY_IN_PATH: Final = replace(KEY, name="request_id", location="path")
KEY_IN_QUERY: Final = replace(KEY, name="request_id", location="query")
ORDER_NUMBER: Final = Parameter[int]("number", "path", _integer(1, LAST_NUMBER), "The order number")
AFTER_ORDER: Final = Parameter[int](
    "after", "query", _integer(0, LAST_NUMBER), "Return orders with higher numbers", 0
)
BEFORE_ORDER: Final = Parameter[int](
    "before",
    "query",
    _integer(0, LAST_NUMBER),
    "Return orders with lower numbers; 0 for the newest",
)
ORDER_LIMIT: Final = Parameter[int](
    "limit", "query", _integer(1, MOST_ORDERS), "The maximum number of orders", USUAL_ORDERS
)
ROLE: Final = Parameter[str]("role", "path", Literal[GROUPS], "The replica group")
SCENARIO: Final = Parameter[int](
    "number", "path", _integer(1, MOST_SCENARIOS), "The scenario number"
)
STEP_DURATION: Final = Parameter[int](
    "reading_ms", "query", _integer(0, LONGEST_READING_MS), "The minimum time per step", READING_MS
)


def item(value: object, field: str = "item") -> str:
    """An item id under any field name, for the routes of editions. Raises BadRequest."""
    return web.formed(field, value, ITEM_ID, _ITEM_RULE)
