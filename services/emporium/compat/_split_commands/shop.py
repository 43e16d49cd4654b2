"""The released module `cli.shop`. Its other names are found through `aliases.py`."""

from emporium.compat._split_commands import registering

register = registering("items", "orders", "restock", "price", "add-item", "edit-item")
