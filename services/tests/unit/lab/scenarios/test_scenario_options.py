"""The options of a scenario run."""

from emporium.lab.scenarios.context import Options


def test_positional_arguments_keep_their_meaning():
    """New fields follow the released fields."""
    options = Options(500, 60, 40, 60.0, 30.0, 120.0, 30.0, 2.5, 3)
    assert (options.longest_gap_s, options.repeats) == (2.5, 3)
