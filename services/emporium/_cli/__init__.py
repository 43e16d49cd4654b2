"""The `emporium` command line. `main.py` runs it, and `_commands/` has the subcommands."""
