"""The subcommands, in modules named after a command or its subject. See `cli/command_table.py`."""
