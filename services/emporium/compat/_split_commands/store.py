"""The released module `cli.store`. Its other names are found through `aliases.py`."""

from emporium.compat._split_commands import registering

register = registering("up", "status", "down")
