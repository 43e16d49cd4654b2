"""Orders and their lines as the client sends and returns them, and the names of operations."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from emporium.client._attribute_fields import received, with_fields
from emporium.client._pickling import loads_old_pickles
from emporium.client._types import OrderState
from emporium.client._unwrap import Placed
from emporium.core.contracts.rules.attributes import EXTENDED_ORDER_ATTRIBUTES

READ, BUY, SELL, RESTOCK = "read", "buy", "sell", "restock"
CONFIRMED: Final = "confirmed"
CANCELLED: Final = "cancelled"


class Line(NamedTuple):
    """One item of an order. `quantity` defaults to 1, and `price` is the unit price in cents. In a
    request, a line with a `price` is rejected at any other price."""

    item: str
    quantity: int = 1
    price: int | None = None


Cart = Mapping[str, int] | Iterable[Line | tuple[str, int] | Mapping[str, Any]]
"""The forms in which a caller can pass a cart: a dict of quantities by item id, or its lines."""


@loads_old_pickles
@dataclass(frozen=True, slots=True, eq=False)
@with_fields(EXTENDED_ORDER_ATTRIBUTES)
class Order(Placed):
    """An order, whose `state` is `held`, `confirmed`, `cancelled` or `expired`.

    - With several lines, `item` is empty and `quantity` is their sum.
    - `request_id` and `customer` are empty if the caller may not see them.
    - `reference` is None if the order has none, or wherever `customer` is hidden.
    - `repeated` is true if an earlier attempt placed the order, or `cancel` found it cancelled.
    - `used` has the units that the lines took through `uses`, and is set only in orders from the
      event feed.
    - `total` is in cents, and times are RFC 3339.

    As the outcome of a write, it is true if it is held or confirmed, or if `cancel` returned it.
    `==` compares the first five fields, the state and the lines."""

    number: int
    request_id: str = field(repr=False)  # in a public edition, it can cancel the order
    item: str
    quantity: int
    side: str
    state: OrderState = CONFIRMED
    customer: str = ""
    lines: tuple[Line, ...] = ()
    total: int = 0
    expires_at: str | None = None
    committed_at: str = ""
    repeated: bool = False
    used: tuple[Line, ...] = ()
    if TYPE_CHECKING:  # the fields that the decorator adds
        replaces: int | None = None
        replaced_by: int | None = None
        reference: str | None = None

    def __eq__(self, other: object) -> bool:
        return _compared(self) == _compared(other) if isinstance(other, Order) else NotImplemented

    def __hash__(self) -> int:
        return hash(_compared(self))


_compared = attrgetter("number", "request_id", "item", "quantity", "side", "state", "lines")


class ReadOrder(Order):
    """An order from a read or an event. It is no outcome, so it is true in any state, and
    `if event.order:` tests only whether there is an order."""

    __slots__ = ()

    def __bool__(self) -> bool:
        return True


def order_from(
    fields: Mapping[str, Any], kind: type[Order] = ReadOrder, *, repeated: bool = False
) -> Order:
    """Build an order from its JSON object in a response."""
    lines = fields["lines"]
    return kind(
        fields["number"],
        fields.get("request_id") or "",
        fields.get("item") or "",
        sum(line["quantity"] for line in lines),
        fields["side"],
        fields["state"],
        fields.get("customer") or "",
        tuple(Line(line["item"], line["quantity"], line["price"]) for line in lines),
        sum(line["quantity"] * line["price"] for line in lines),
        fields.get("expires_at"),
        fields.get("committed_at", ""),
        repeated,
        tuple(Line(line["item"], line["quantity"], 0) for line in fields.get("used", ())),
        **received(fields, EXTENDED_ORDER_ATTRIBUTES),
    )


def request_lines(cart: Cart) -> list[dict[str, Any]]:
    """Convert a cart to the JSON field `lines` of a request. Raises TypeError."""
    lines = []
    for each in cart.items() if isinstance(cart, Mapping) else cart:
        if not isinstance(each, Mapping | tuple | list):
            raise TypeError(f"a line must be a Line, a tuple or a dict, not {each!r}")
        line = Line(**each) if isinstance(each, Mapping) else Line(*each)
        lines.append({name: value for name, value in line._asdict().items() if value is not None})
    return lines
