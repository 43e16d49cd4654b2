"""Runs a few of a test's repetitions by default, and leaves the others to `make test-long`."""

from collections.abc import Iterable

import pytest


def sampled(cases: Iterable[object], count: int = 1) -> list[object]:
    """Parameters of which all but the first `count` are `long`. A tuple holds several arguments."""
    return [
        pytest.param(
            *(case if isinstance(case, tuple) else (case,)),
            marks=pytest.mark.long if number >= count else (),
        )
        for number, case in enumerate(cases)
    ]
