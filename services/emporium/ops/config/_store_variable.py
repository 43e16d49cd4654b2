"""The variable that replaces `--data`. It is not a setting: services ignore it."""

from typing import Final

STORE_VARIABLE: Final = "EMPORIUM_STORE_DIR"
