"""The environment variable for `--data`. It is not a setting, and services ignore it."""

from typing import Final

STORE_VARIABLE: Final = "EMPORIUM_STORE_DIR"
