"""Argument types for argparse that several commands share."""

import argparse
import re
from collections.abc import Callable

from emporium.core.ops.config.setting_kinds import Kind


def of_kind[T](kind: Kind[T]) -> Callable[[str], T]:
    """A type for argparse that parses its argument like a setting of this `kind`."""

    def parse(text: str) -> T:
        try:
            return kind.parse(text)
        except ValueError, KeyError, OSError:
            raise argparse.ArgumentTypeError(f"{text!r} must be {kind.allowed}") from None

    return parse


def whole_number(least: int, most: int) -> Callable[[str], int]:
    """A type for argparse: an integer from `least` to `most`, in plain digits."""

    def parse(text: str) -> int:
        if not re.fullmatch(r"-?[0-9]{1,18}", text) or not least <= int(text) <= most:
            raise argparse.ArgumentTypeError(f"{text!r} must be an integer from {least} to {most}")
        return int(text)

    return parse


def whole_numbers(least: int, most: int) -> Callable[[str], tuple[int, ...]]:
    """A type for argparse: comma-separated integers, returned sorted and without duplicates."""
    number = whole_number(least, most)
    return lambda text: tuple(sorted({number(part) for part in text.split(",")}))


def share(text: str) -> float:
    """A type for argparse: a number from 0 to 1."""
    try:
        value = float(text)
    except ValueError:
        value = -1.0
    if not 0 <= value <= 1:
        raise argparse.ArgumentTypeError(f"{text!r} must be a number from 0 to 1")
    return value


def whole_range(least: int, most: int) -> Callable[[str], tuple[int, int]]:
    """A type for argparse: `N`, or a range `N-M` within `least` and `most`."""
    number = whole_number(least, most)

    def parse(text: str) -> tuple[int, int]:
        first, _, last = text.partition("-")
        found = number(first), number(last or first)
        if found[0] > found[1]:
            raise argparse.ArgumentTypeError(f"{text!r} must be a range N-M with N <= M")
        return found

    return parse
