"""Static types for the clients' keyword arguments and enumerated values."""

from datetime import datetime
from typing import TYPE_CHECKING, Literal, TypedDict
from uuid import UUID

if TYPE_CHECKING:
    OrderState = Literal["held", "confirmed", "cancelled", "expired"]
    RefusedState = OrderState | Literal[""]
    EventType = Literal[
        "order.held",
        "order.confirmed",
        "order.cancelled",
        "order.expired",
        "order.replaced",
        "item.created",
        "item.changed",
    ]
    Unavailability = Literal["out_of_stock", "not_on_sale", "sale_not_started", "sale_ended"]
    Reason = Literal[
        "conflict",
        "customer_limit",
        "customer_required",
        "feature_not_enabled",
        "hold_limit",
        "line_limit",
        "malformed",
        "not_on_sale",
        "order_state",
        "out_of_stock",
        "price_changed",
        "stock_limit",
        "unauthorized",
        "unknown_item",
        "unknown_order",
    ]
else:  # a validator such as msgspec must accept the values that a later release adds
    OrderState = RefusedState = EventType = Unavailability = Reason = str


class CartKeywords(TypedDict, total=False):
    """The attributes that `place_order` takes."""

    replaces: int | None
    replaces_request_id: str | UUID | None
    require_on_sale: bool | None
    keep_deadline: bool | None
    reference: str | None


class ItemKeywords(TypedDict, total=False):
    """The attributes that `create_item` takes."""

    uses: dict[str, int] | None
    sale_starts_at: str | datetime | None
    sale_ends_at: str | datetime | None
    deduct_earlier_sales: bool | None
    capacity: int | Literal[""] | None


class EditKeywords(ItemKeywords, total=False):
    """The attributes that `change` takes."""

    if_revision: str | None
