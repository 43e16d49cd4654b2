"""The recovery command that the messages of replicas and tools recommend."""

from typing import Final

FORCE_NEW: Final = "group force-new"
RECOVER_CATALOG: Final = f"{FORCE_NEW} catalog"
STOP_AND_RECOVER: Final = f"stop the store and run `emporium {RECOVER_CATALOG}`"
"""The advice in a replica's messages. The command lacks the options that select the store, because
a replica does not know them."""
