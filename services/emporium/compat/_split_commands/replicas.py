"""The released module `cli.replicas`. Its other names are found through `aliases.py`."""

from emporium.compat._split_commands import registering

register = registering("kill", "start", "restart", "pause", "resume", "logs")
