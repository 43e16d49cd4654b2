"""The plots of `emporium evaluate`."""

from collections.abc import Sequence
from functools import partial
from itertools import product
from pathlib import Path
from typing import Any

from emporium.core.ops.terminal import plural
from emporium.lab.bench.course.cost_by_tier import (
    FRONTEND,
    OFF,
    OPERATIONS,
    SERVER,
    STEPS,
    Evaluation,
)
from emporium.lab.bench.course.repeats import Repeated
from emporium.lab.report.comparisons import draw_series, error_bars
from emporium.lab.report.evaluation import (
    COPIES_PLOT,
    RESPONSE_PLOT,
    STEP_NAMES,
    TIERS_PLOT,
)
from emporium.lab.report.evaluation_answers import MODE_NAMES, shares
from emporium.lab.report.plots import legend_above, save

COLOURS = {OFF: "#9a6324", SERVER: "#4363d8", FRONTEND: "#3cb44b"}
TIER_COLOURS = {
    "HTTP": "#bdbdbd",
    "frontend": "#3cb44b",
    "cache": "#4363d8",
    "order": "#f58231",
    "catalog": "#9a6324",
}
UNIT = "latency (ms)"


def draw(found: Evaluation, folder: Path) -> list[Path]:
    """Write all plots into `folder`. Raises LocalError without matplotlib."""
    plots = {RESPONSE_PLOT: _response, TIERS_PLOT: _tiers, COPIES_PLOT: _copies}
    return save({name: partial(plot, found=found) for name, plot in plots.items()}, folder)


def _response(pyplot: Any, found: Evaluation) -> Any:
    figure, axes = pyplot.subplots(1, len(OPERATIONS), figsize=(9, 3), layout="constrained")
    for axis, operation in zip(axes, OPERATIONS, strict=True):
        for mode in found.modes:
            series = {n: found.cell(operation, mode, n).latency() for n in found.clients}
            draw_series(axis, series, COLOURS[mode], MODE_NAMES[mode])
        axis.set_title(operation)
        axis.set_xlabel("clients")
        axis.set_xticks(list(found.clients))
        axis.set_ylim(0, 1.1 * axis.get_ylim()[1])  # so that the top markers are not clipped
    axes[0].set_ylabel(f"mean {UNIT}")
    legend_above(figure, axes[1])
    return figure


def _tiers(pyplot: Any, found: Evaluation) -> Any:
    count = min(found.clients)
    bars = list(product(OPERATIONS, found.modes))
    cells = [found.cell(operation, mode, count) for operation, mode in bars]
    names = [f"{operation}, {MODE_NAMES[mode]}" for operation, mode in bars]
    figure, axis = pyplot.subplots(figsize=(9, 1.2 + 0.3 * len(bars)), layout="constrained")
    _stack(axis, names, [shares(cell) for cell in cells])
    totals = [cell.latency() for cell in cells]
    means = [total.mean for total in totals]
    axis.errorbar(means, names, xerr=error_bars(totals), fmt="none", ecolor="black", capsize=3)
    axis.invert_yaxis()
    axis.set_xlabel(f"mean {UNIT} with {plural(count, 'client')}, by each tier's own share")
    legend_above(figure, axis)
    return figure


def _stack(axis: Any, names: Sequence[str], parts: Sequence[dict[str, Repeated]]) -> None:
    left = [0.0] * len(names)
    for tier, colour in TIER_COLOURS.items():
        widths = [part[tier].mean if tier in part else 0.0 for part in parts]
        if any(widths):
            axis.barh(names, widths, left=left, color=colour, label=tier)
        left = [begin + width for begin, width in zip(left, widths, strict=True)]


def _copies(pyplot: Any, found: Evaluation) -> Any:
    figure, axis = pyplot.subplots(figsize=(9, 2.8), layout="constrained")
    width = 0.25
    middle = (len(found.modes) - 1) / 2
    for number, mode in enumerate(found.modes):
        steps = [found.lifetime(mode).latency(step) for step in STEPS]
        values = [each.mean for each in steps]
        positions = [index + (number - middle) * width for index in range(len(values))]
        style = {"color": COLOURS[mode], "label": MODE_NAMES[mode], "capsize": 3}
        axis.bar(positions, values, width, yerr=error_bars(steps), **style)
    axis.set_xticks(range(len(STEPS)), STEP_NAMES)
    axis.set_ylabel(UNIT)
    legend_above(figure, axis)
    return figure
