"""Orders and their lines as the client sends and returns them, and the names of operations."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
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
@dataclass(frozen=True, slots=True)
@with_fields(EXTENDED_ORDER_ATTRIBUTES, compare=False)
class Order(Placed):
    """An order, whose `state` is `held`, `confirmed`, `cancelled` or `expired`. The state of an
    order from `buy` is `unknown` if it is read while the catalog is unavailable.

    - With several lines, `item` is empty and `quantity` is their sum.
    - `request_id` and `customer` are empty if the caller may not see them.
    - `reference` is None if the order has none, or wherever `customer` is hidden.
    - `repeated` is true if an earlier attempt placed the order, or `cancel` found it cancelled.
    - `used` has the units that the lines took through `uses`, and is set only in orders from the
      event feed.
    - `total` is in cents, and times are RFC 3339.

    `==` compares only the first five fields, so it ignores the state, customer and lines."""

    number: int
    request_id: str = field(repr=False)  # a credential, which must stay out of logs
    item: str
    quantity: int
    side: str
    # Not compared, so that an order still equals one built from the first five fields.
    state: OrderState = field(default=CONFIRMED, compare=False)
    customer: str = field(default="", compare=False)
    lines: tuple[Line, ...] = field(default=(), compare=False)
    total: int = field(default=0, compare=False)
    expires_at: str | None = field(default=None, compare=False)
    committed_at: str = field(default="", compare=False)
    repeated: bool = field(default=False, compare=False)
    used: tuple[Line, ...] = field(default=(), compare=False)
    if TYPE_CHECKING:  # the fields that the decorator adds
        replaces: int | None = None
        replaced_by: int | None = None
        reference: str | None = None


def order_from(fields: Mapping[str, Any], *, repeated: bool = False) -> Order:
    """Build an `Order` from its JSON object in a response."""
    lines = [line for line in fields["lines"] if not line.get("used")]
    used = [line for line in fields["lines"] if line.get("used")]
    return Order(
        fields["number"],
        fields.get("request_id") or "",
        lines[0]["item"] if used and len(lines) == 1 else fields.get("item") or "",
        sum(line["quantity"] for line in lines),
        fields["side"],
        fields.get("state", "unknown"),
        fields.get("customer") or "",
        tuple(Line(line["item"], line["quantity"], line["price"]) for line in lines),
        sum(line["quantity"] * line["price"] for line in lines),
        fields.get("expires_at"),
        fields.get("committed_at", ""),
        repeated,
        tuple(Line(line["item"], line["quantity"], 0) for line in used),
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
