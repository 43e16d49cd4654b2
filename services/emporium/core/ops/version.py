"""The version of this release, which `make release` sets."""

from typing import Final

VERSION: Final = "0.9.0"
"""Repeats the version in pyproject.toml, because container images lack that file."""
