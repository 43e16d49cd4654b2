"""The plots of `emporium evaluate`."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Any

from emporium.lab.bench.cost_by_tier import (
    BUY,
    FRONTEND,
    LOOK_UP,
    MODES,
    OFF,
    OPERATIONS,
    SERVER,
    Evaluation,
)
from emporium.lab.report.evaluation import (
    COPIES_PLOT,
    MODE_NAMES,
    RESPONSE_PLOT,
    TIERS_PLOT,
    shares,
)
from emporium.lab.report.plots import legend_above, save
from emporium.ops.terminal import plural

COLOURS = {OFF: "#9a6324", SERVER: "#4363d8", FRONTEND: "#3cb44b"}
TIER_COLOURS = {
    "HTTP": "#bdbdbd",
    "frontend": "#3cb44b",
    "cache": "#4363d8",
    "order": "#f58231",
    "catalog": "#9a6324",
}
UNIT = "latency (bare endpoint = 1)"


def draw(found: Evaluation, folder: Path) -> list[Path]:
    """Write all plots into `folder`. Raises LocalError without matplotlib."""
    plots = {RESPONSE_PLOT: _response, TIERS_PLOT: _tiers, COPIES_PLOT: _copies}
    return save({name: partial(plot, found=found) for name, plot in plots.items()}, folder)


def _response(pyplot: Any, found: Evaluation) -> Any:
    figure, axes = pyplot.subplots(1, len(OPERATIONS), figsize=(9, 3), layout="constrained")
    for axis, operation in zip(axes, OPERATIONS, strict=True):
        for mode in MODES:
            values = [
                found.cell(operation, mode, count).client_ms / found.unit_ms
                for count in found.clients
            ]
            axis.plot(
                found.clients, values, marker="o", color=COLOURS[mode], label=MODE_NAMES[mode]
            )
        if operation == LOOK_UP:
            bare = [found.bare_ms[count] / found.unit_ms for count in found.clients]
            axis.plot(found.clients, bare, color="#808080", linestyle="--", label="bare endpoint")
        axis.set_title(operation)
        axis.set_xlabel("clients")
        axis.set_xticks(list(found.clients))
        axis.set_ylim(bottom=0)
    axes[0].set_ylabel(UNIT)
    legend_above(figure, axes[1])
    return figure


def _tiers(pyplot: Any, found: Evaluation) -> Any:
    count = min(found.clients)
    bars = [(LOOK_UP, mode) for mode in MODES] + [(BUY, OFF), (BUY, SERVER)]
    parts = [shares(found.cell(operation, mode, count)) for operation, mode in bars]
    names = [f"{operation}, {MODE_NAMES[mode]}" for operation, mode in bars]
    figure, axis = pyplot.subplots(figsize=(9, 2.8), layout="constrained")
    _stack(axis, names, parts, found.unit_ms)
    axis.invert_yaxis()
    axis.set_xlabel(f"{UNIT}, {plural(count, 'client')}")
    legend_above(figure, axis)
    return figure


def _stack(
    axis: Any, names: Sequence[str], parts: Sequence[dict[str, float]], unit_ms: float
) -> None:
    left = [0.0] * len(names)
    for tier, colour in TIER_COLOURS.items():
        widths = [part.get(tier, 0.0) / unit_ms for part in parts]
        axis.barh(names, widths, left=left, color=colour, label=tier)
        left = [begin + width for begin, width in zip(left, widths, strict=True)]


def _copies(pyplot: Any, found: Evaluation) -> Any:
    figure, axis = pyplot.subplots(figsize=(9, 2.8), layout="constrained")
    width = 0.25
    for number, mode in enumerate(MODES):
        lifetime = found.lifetime(mode)
        values = [
            each / found.unit_ms
            for each in (lifetime.before_ms, lifetime.buy_ms, lifetime.after_ms)
        ]
        positions = [index + (number - 1) * width for index in range(len(values))]
        axis.bar(positions, values, width, color=COLOURS[mode], label=MODE_NAMES[mode])
    axis.set_xticks(range(3), ["lookup before", "buy", "lookup after"])
    axis.set_ylabel(UNIT)
    legend_above(figure, axis)
    return figure
