"""Keeps imports of `emporium.cli.store` working, a module that was split after release 0.5.0.

Only `register`, which adds the module's commands to the argument parser, is defined here. The old
module's other functions and constants are looked up in the modules that `compat/aliases.py` lists.
"""

from emporium.compat.split_commands import registering

register = registering("up", "status", "down")
