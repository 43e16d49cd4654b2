"""The text by which a client tells an unknown route from an unknown item or order."""

from typing import Final

NO_ROUTE: Final = "no such path"
"""The start of the 404's message. Released clients match it, so it must not change."""
