"""The released module `cli.data`. Its other names are found through `aliases.py`."""

from emporium.compat._split_commands import registering

register = registering("verify", "export", "backup", "restore")
