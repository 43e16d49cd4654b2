"""The `emporium` command line. `main.py` runs it, and `commands/` has the subcommands."""
