"""The released module `cli.proof`. Its other names are found through `aliases.py`."""

from emporium.compat._split_commands import registering

register = registering("demo", "scenarios", "kill-loop")
