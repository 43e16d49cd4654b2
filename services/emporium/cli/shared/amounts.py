"""Parses command-line prices, and converts them to the running store's minor units."""

import argparse
import re
from decimal import Decimal

from emporium.client.http_client import Client, StoreError
from emporium.core.contracts.rules.limits import PRICE_LIMIT
from emporium.core.contracts.rules.price_decimals import decimals_in, price_rule
from emporium.local.errors import CommandLineError


def amount(text: str) -> Decimal:
    """Parse a price such as 12.50, as an argparse `type`."""
    if not re.fullmatch(r"[0-9]{1,9}(\.[0-9]{1,3})?", text):
        raise argparse.ArgumentTypeError(f"{text!r} must be an amount such as 12 or 12.50")
    return Decimal(text)


def decimals_of(store: Client) -> int:
    """The decimal places of the store's prices. Raises StoreError."""
    cluster = store.get("/v1/cluster")
    try:
        if "detail" in cluster:
            # The response is an error. Assuming the default decimal places instead could make
            # prices wrong by a factor of 100.
            raise ValueError(cluster["detail"])  # noqa: TRY301
        return decimals_in(cluster)
    except ValueError as error:
        raise StoreError(f"/v1/cluster: {error}", status=cluster.get("status", 0)) from None


def minor_units(price: Decimal | int | None, decimals: int) -> int | None:
    """Convert a price to the minor units (such as cents) that the API uses. An integer is already
    in minor units, and is returned unchanged. Raises CommandLineError."""
    if not isinstance(price, Decimal):
        return price
    units = price.scaleb(decimals)
    # 12.000 could mean twelve thousand, so only a store with three decimal places accepts it.
    if units % 1 or units > PRICE_LIMIT or len(str(price).partition(".")[2]) > max(decimals, 2):
        raise CommandLineError(f"the price {price} {price_rule(decimals)}")
    return int(units)
