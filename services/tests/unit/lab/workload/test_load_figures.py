"""The figures of overload and of costs by process."""

from typing import Any

import pytest

from emporium.lab.bench.load import overload
from emporium.lab.bench.profiling.process_costs import ProcessCost, Usage, total
from emporium.local.errors import LocalError


def answers(good: int, refused: int = 0, seconds: float = 2.0) -> dict[str, Any]:
    """What the generator has counted in a round."""
    statuses = {"201": good, "503": refused, "0": 1}
    counted = {"latencies_ms": [10.0] * good, "statuses": statuses}
    return {"seconds": seconds, "cpu": 0.1, **counted}


def test_the_curve_compares_each_point_with_the_best() -> None:
    """Goodput is the median of the rounds, in purchases a second; refusals are a share of all
    answers, and other failures are counted."""
    found = overload.curve(
        {1: [answers(100)] * 3, 512: [answers(10), answers(80, 19), answers(90)]},
    )
    assert [(point.goodput, point.ratio) for point in found] == [(50, 1), (40, 0.8)]
    assert (found[0].refused, found[0].failed, found[0].verdict) == (0, 3, "")
    assert found[0].generator == pytest.approx(0.1)
    assert found[1].refused == pytest.approx(19 / 202, abs=1e-4)
    assert found[1].verdict == overload.AIM.verdict(0.8) != overload.AIM.verdict(1)


def test_a_point_without_a_purchase_is_an_error() -> None:
    """No figure is made up for it."""
    with pytest.raises(LocalError, match=r"\b9\b"):
        overload.curve({9: [answers(0, 50)]})


def test_idle_time_is_taken_off_the_cost() -> None:
    """What a process does without a purchase isn't the purchase's."""
    used, idle = Usage(cpu_ms=300, steps=140), Usage(cpu_ms=50, steps=20)
    assert used.less(idle, 2).over(100) == Usage(cpu_ms=2, steps=1)
    costs = [ProcessCost("order-0", 1, Usage(2, 3)), ProcessCost("order-0", 9, Usage(1, 1))]
    assert total([*costs, ProcessCost("order-1", 1, Usage(1, 1))], 1).usage == Usage(3, 4)
