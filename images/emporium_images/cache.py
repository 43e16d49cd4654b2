"""The released import path of `emporium_tools.cache`."""

from emporium_tools.cache import cache_folder, key_of, only_one, provide

__all__ = ["cache_folder", "key_of", "only_one", "provide"]
