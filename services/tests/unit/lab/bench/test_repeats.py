"""Figures over repeated runs, and the words for their differences."""

import pytest

from emporium.lab.bench.course.repeats import Repeated
from emporium.lab.report.comparisons import (
    CLIENT_TOO_SLOW,
    FALLS,
    LESS,
    MORE,
    RISES,
    client_cost,
    error_bars,
    trend,
    versus,
)

BASE = Repeated((4.0, 5.0, 6.0))


@pytest.mark.parametrize(
    ("values", "words"),
    [
        ((6.1, 6.2, 6.3), {MORE, RISES}),
        ((3.9, 1.0, 1.0), {LESS, FALLS}),
        ((5.9, 50.0, 50.0), set()),
        ((0.1, 0.1, 4.0), set()),
        ((6.004, 7.0, 8.0), set()),
        ((6.04, 50.0, 50.0), set()),
        ((50.0, 51.0), set()),
    ],
    ids=["above", "below", "overlapping", "touching", "rounded", "one decimal", "two runs"],
)
def test_only_a_difference_beyond_the_spread_is_stated(values, words):
    """However far apart the means are."""
    figure = Repeated(values)
    text = f"{versus(figure, BASE, 'there')} {trend('It', {'first': BASE, 'last': figure})}"
    assert {MORE, LESS, RISES, FALLS}.intersection(text.split()) == words
    assert text.count("5.00 ms (4.00-6.00)") == 2


def test_a_trend_ignores_settings_without_requests():
    """Nobody trades at p = 0."""
    series = {"never": Repeated.of([None]), "first": BASE, "last": Repeated((7.0, 8.0, 9.0))}
    assert RISES in trend("It", series) and "never" not in trend("It", series)
    assert not trend("It", {"never": series["never"]})


@pytest.mark.parametrize("middle", [(1.0, 2.0, 3.0), (7.0, 8.0, 9.0)])
def test_a_trend_is_that_of_the_whole_range(middle):
    """A setting between the first and the last neither makes a trend nor shortens it."""
    series = {"first": BASE, "middle": Repeated(middle), "last": BASE}
    assert not {RISES, FALLS, "middle"}.intersection(trend("It", series).split())
    words = trend("It", series | {"last": Repeated((6.5, 7.0, 7.5))}).split()
    assert {RISES, FALLS, "middle"}.intersection(words) == {RISES}


def test_rates_are_compared_as_printed():
    """They have no decimals, so both ranges end at 23."""
    series = {"first": Repeated((23.2, 23.3, 23.4)), "last": Repeated((19.0, 20.0, 22.8))}
    assert FALLS not in trend("It", series, " requests/s")


def test_error_bars_reach_the_ends_of_the_range():
    """They are not symmetric."""
    assert error_bars([Repeated((1.0, 1.0, 4.0))]) == [[1.0], [2.0]]


@pytest.mark.parametrize(("cpu_ms", "warns"), [(0.19, False), (0.21, True)])
def test_a_slow_client_is_pointed_out(cpu_ms, warns):
    """The limit is a fifth of a hit's latency."""
    assert (CLIENT_TOO_SLOW in client_cost(cpu_ms, 1.0).text) == warns
