"""Saves matplotlib plots reproducibly: the same data always produces the same file."""

import importlib
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from emporium.lab.report.matplotlib import require_matplotlib

STYLE = {
    "svg.hashsalt": "emporium",
    "svg.fonttype": "none",
    "font.family": "sans-serif",
    "font.size": 9,
    "axes.spines.top": False,
    "axes.spines.right": False,
}
METADATA = {".svg": {"Date": None, "Creator": None}, ".png": {"Software": None}}


def save(plots: Mapping[str, Callable[[Any], Any]], folder: Path) -> list[Path]:
    """Write plots into `folder`. `plots` maps each file name (.svg or .png) to a function that
    takes pyplot and returns a figure. Raises LocalError without matplotlib."""
    matplotlib = require_matplotlib()
    matplotlib.use("Agg")
    pyplot = importlib.import_module("matplotlib.pyplot")
    folder.mkdir(parents=True, exist_ok=True)
    paths = [folder / name for name in plots]
    with matplotlib.rc_context(STYLE):
        for path, plot in zip(paths, plots.values(), strict=True):
            figure = plot(pyplot)
            figure.savefig(path, dpi=150, metadata=METADATA[path.suffix])
            pyplot.close(figure)
            if path.suffix == ".svg":
                _strip(path)
    return paths


def _strip(path: Path) -> None:
    """Remove the trailing whitespace that matplotlib writes."""
    lines = path.read_text("utf-8").splitlines()
    path.write_text("\n".join(line.rstrip() for line in lines) + "\n", "utf-8")


def legend_above(figure: Any, axis: Any) -> None:
    """Put the legend of the axis on one line above the plot."""
    handles, labels = axis.get_legend_handles_labels()
    figure.legend(handles, labels, loc="outside upper center", ncols=len(labels), frameon=False)
