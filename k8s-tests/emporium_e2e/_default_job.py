"""What `make test-job` must do without arguments."""

import re
from typing import Final

DEFAULT_JOB_S: Final = 1800.0
"""The chart's deadline for the Job."""
DEFAULT_SCENARIOS: Final = [*range(1, 12), 13, 15, 16, 19, 21, 22, 24, 31]
"""Those that fit an unused store with the chart's default values."""


def passed_in(output: str) -> list[int]:
    """The numbers of the scenarios that the command's output reports as passed."""
    return [int(number) for number in re.findall(r"(?m)^ ?(\d+) [\w-]+: passed,", output)]
