"""The edition for real sales: only `/v1`, no built-in items and no automatic restocking.

This edition's access-control defaults are defined with the settings (`ops/config/`) instead of
here, so that they apply regardless of how a process is started.
"""

from emporium.contracts.edition import SHOP, Edition, StoreDefaults


class Shop(Edition):
    """A store that starts empty unless it is given an item file."""

    name = SHOP
    items = ()
    defaults = StoreDefaults(cache_mode="frontend")

    def __init__(self, design: str = "") -> None:
        """Raise LookupError if `design` is given, because this edition has no course presets."""
        if design:
            raise LookupError(design)


edition = Shop
