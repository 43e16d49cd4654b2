"""The systems that the store is compared with, and those comparisons."""
