"""Runs a few of a test's repetitions by default, and leaves the others to `make test-long`."""

from collections.abc import Iterable

import pytest


def sampled(cases: Iterable[object], count: int = 1) -> list[object]:
    """Parameters of which all but the first `count` are `long`. A tuple holds several arguments."""
    parameters = map(_as_parameter, cases)
    return [
        each if number < count else each._replace(marks=[*each.marks, pytest.mark.long])
        for number, each in enumerate(parameters)
    ]


def _as_parameter(case):
    if isinstance(case, type(pytest.param())):
        return case
    return pytest.param(*case) if isinstance(case, tuple) else pytest.param(case)
