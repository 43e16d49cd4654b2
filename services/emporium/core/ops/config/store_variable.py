"""Names the environment variable that selects a store's directory, as the option `--data` does.

The variable is not a setting, and the store's services ignore it.
"""

from typing import Final

STORE_VARIABLE: Final = "EMPORIUM_STORE_DIR"
