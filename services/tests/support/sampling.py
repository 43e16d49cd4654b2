"""Divides a test's repetitions among the suites."""

from collections.abc import Iterable

import pytest


def sampled(cases: Iterable[object], count: int = 1, full: int = 20) -> list[object]:
    """Parameters of which the test's own suite runs the first `count`, the full suite the first
    `full`, and the release suite all. A tuple holds several arguments."""
    parameters = [_as_parameter(case) for case in cases]
    for number, each in enumerate(parameters[count:], count):
        mark = pytest.mark.full if number < full else pytest.mark.release
        parameters[number] = each._replace(marks=[*each.marks, mark])
    return parameters


def _as_parameter(case):
    if isinstance(case, type(pytest.param())):
        return case
    return pytest.param(*case) if isinstance(case, tuple) else pytest.param(case)
