"""The plot of `emporium bench rush`: buyers, tickets and latency over time."""

import math
from pathlib import Path
from typing import Any

from emporium.lab.bench.rush.rush import Result
from emporium.lab.bench.rush.rush_sale import INTERVAL_S
from emporium.lab.report import plots

PLOT = "rush.svg"
BLUE, GREEN, AMBER, RED, GREY = "#2563b0", "#2e8b62", "#f0b441", "#c62f3e", "#555c66"


def draw(result: Result, folder: Path) -> list[Path]:
    """Write the plot. Raises LocalError without matplotlib."""
    return plots.save({PLOT: lambda pyplot: _plot(pyplot, result)}, folder)


def _plot(pyplot: Any, result: Result) -> Any:
    size, figures = result.size, result.figures
    figure, axes = pyplot.subplots(3, sharex=True, figsize=(8, 5.4), layout="constrained")
    buyers, tickets, waits = axes
    figure.get_layout_engine().set(w_pad=0.15, h_pad=0.07)
    figure.suptitle(
        f"{size.buyers:,} buyers, {size.connections:,} connections, {size.tickets:,} tickets"
        + (", looking first" if size.look_first else ""),
        fontsize=13,
        fontweight="bold",
    )
    # Fill in the intervals in which no buyer got a response. They repeat the previous total, and
    # have NaN latencies, which matplotlib draws as gaps.
    rows = {row[0]: row for row in result.answers}
    answers = [(0.0, 0, math.nan, math.nan)]
    while (at := len(answers) * INTERVAL_S) <= max(rows, default=0):
        answers.append(rows.get(at, (at, answers[-1][1], math.nan, math.nan)))
    times, total, p50, p99 = zip(*answers, strict=True)
    read, free, held = zip((0, size.tickets, 0), *result.stock, strict=True)
    end_s = max(times[-1], read[-1], INTERVAL_S)

    buyers.plot([*times, end_s], [*total, total[-1]], color=BLUE, linewidth=2)
    buyers.fill_between([*times, end_s], [*total, total[-1]], color=BLUE, alpha=0.12, linewidth=0)
    _title(buyers, "Buyers answered", "all after {:.1f} s", figures["all_answered_s"])
    confirmed = [size.tickets - a - b for a, b in zip(free, held, strict=True)]
    tickets.stackplot(read, confirmed, held, colors=(GREEN, AMBER), labels=("confirmed", "held"))
    _title(tickets, "Tickets", "all confirmed after {:.1f} s", figures["last_sale_s"])
    waits.plot(times, p99, ".-", color=GREY, linewidth=1, markersize=2, label="p99")
    waits.plot(times, p50, ".-", color=BLUE, linewidth=1.5, markersize=2, label="p50")
    _title(waits, "Wait for an answer (ms)", "overall p99 {:,.0f} ms", figures["p99_ms"])
    waits.set_xlabel("seconds since the sale opened")
    waits.margins(y=0.3)  # room for the legend
    for axis, place in ((tickets, "lower right"), (waits, "upper right")):
        axis.legend(loc=place, ncols=2, edgecolor="none", framealpha=0.95)
    for axis in axes:
        axis.set(xlim=(0, end_s), ylim=(0, None), axisbelow=True)
        axis.grid(axis="y", color="#e3e6ea")
        axis.yaxis.set_major_formatter("{x:,.0f}")
    if (killed_s := figures["killed_s"]) is not None:
        for axis in axes:
            axis.axvline(killed_s, color=RED, linestyle="--", linewidth=1.2)
        buyers.set_ylim(0, 1.25 * size.buyers)
        buyers.set_yticks([0, size.buyers / 2, size.buyers])
        text = f"catalog leader killed: {figures['downtime_ms']:,.0f} ms of write downtime"
        buyers.text(killed_s + end_s / 100, 1.12 * size.buyers, text, color=RED, va="center")
    return figure


def _title(axis: Any, title: str, form: str, value: float | None) -> None:
    axis.set_title(title, loc="left", fontsize=10, fontweight="bold")
    if value is not None:
        axis.set_title(form.format(value), loc="right", fontsize=10, color=GREY)
