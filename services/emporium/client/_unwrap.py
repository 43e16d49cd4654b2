"""The truth value and `unwrap` of `Order` and `Recorded`."""

from typing import TYPE_CHECKING, Self

from emporium.client._types import OrderState
from emporium.client.errors import RejectedError


class Placed:
    """The base of `Order` and `Recorded`."""

    __slots__ = ("_requested",)  # not a field, so it stays out of `asdict` and the CLI's JSON
    if TYPE_CHECKING:
        number: int
        state: OrderState

    def __bool__(self) -> bool:
        """True if `unwrap` returns the order, and False if it raises RejectedError."""
        try:
            self.unwrap()
        except RejectedError:
            return False
        return True

    def unwrap(self) -> Self:
        """This order, if it is held or confirmed, or if `cancel` returned it. Otherwise raises
        RejectedError."""
        if self.state not in ("held", "confirmed") and not hasattr(self, "_requested"):
            raise RejectedError(f"order {self.number} is {self.state}", "order_state")
        return self


def mark_as_requested(order: Placed) -> None:
    """Mark an order whose state the caller requested, as with `cancel`, so `unwrap` accepts it."""
    object.__setattr__(order, "_requested", True)
