"""The packages, as users install them."""
