"""With this directory on PYTHONPATH, the order replicas acknowledge order 100 and never list it."""

import contextlib

LOST = 100

with contextlib.suppress(ImportError):  # an image has only its own role
    from emporium.core.ledger.order_book import OrderBook

    page = OrderBook.page

    def page_without_the_order(*arguments):
        """A page of orders, and whether another follows."""
        orders, more = page(*arguments)
        return tuple(order for order in orders if order.number != LOST), more

    OrderBook.page = page_without_the_order
