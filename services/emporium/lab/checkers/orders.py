"""Keys for comparing orders. `Order.__eq__` ignores the customer, the lines and the state."""

from dataclasses import replace

from emporium.client.orders import Order


def terms(order: object) -> tuple[object, ...]:
    """Return a comparison key with the immutable fields of an order. For any other value, such as
    None for a missing order, the key holds the value itself."""
    if not isinstance(order, Order):
        return (order,)
    return (replace(order, state="confirmed"), order.customer)


def in_full(order: object) -> tuple[object, ...]:
    """Return a comparison key with the immutable fields of an order and its state."""
    return (*terms(order), order.state) if isinstance(order, Order) else (order,)
