"""The subcommands, in modules named after a command or its subject. See `_cli/command_table.py`."""
