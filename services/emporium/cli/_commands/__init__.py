"""The commands, each in the file of its name or noun. `cli/commands.py` lists them."""
