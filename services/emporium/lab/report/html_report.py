"""A report as one HTML file that needs no other: verdicts, and for each scenario its timeline with
purchases, gaps, leaderships and faults, and every check.

It is made from the plain form of a `Report`, so that it can be made again from the JSON file.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping, Sequence
from html import escape
from typing import Any, Final

WIDTH, LEFT, TOP, LANE, BARS, LABEL = 960, 84, 16, 17, 56, 54
STEPS_MS: Final = (500, 1_000, 2_000, 5_000, 10_000, 30_000, 60_000, 300_000, 600_000, 3_600_000)
MOST_STEPS: Final = 12
ROLES: Final = ("frontend", "order", "catalog", "cache")
SIGNS: Final = {"started": "▸", "resumed": "▸", "paused": "‖", "cut off": "⫽", "delayed": "~"}
WORDS: Final = {"healthy": "answers", "silent": "is silent", "voter": "votes", "leader": "leads"}

LEGEND: Final = (
    "Bars are purchases as the clients saw them, red columns times in which nobody bought."
    " Each process has a lane: a box while it leads, a red line while the frontends don't hear it,"
    " and a sign for each fault."
)
STYLE: Final = """
:root { color-scheme: light dark; --paper: light-dark(#f3f4f2, #121416);
  --card: light-dark(#fff, #1b1e21); --ink: light-dark(#171a1c, #eef0ee);
  --soft: light-dark(#575e62, #a7afb3); --line: light-dark(#d9dcd8, #343a3f);
  --bad: light-dark(#bd1515, #ff8d84); --good: light-dark(#0b6e3c, #6fd39b);
  --e0: light-dark(#8f5200, #e9ae4c); --e1: light-dark(#0b6e65, #45c9b9);
  --e2: light-dark(#6a3fc0, #b9a0ff); --e3: light-dark(#3f6b14, #a0cf68);
  --e4: light-dark(#a82a74, #f592c8); --on: light-dark(#fff, #14171a); }
body { margin: 0 auto; max-width: 62rem; padding: 1rem; background: var(--paper); color: var(--ink);
  font: 15px/1.45 system-ui, "Segoe UI", Roboto, sans-serif; font-variant-numeric: tabular-nums; }
h1 { font-size: 1.4rem; margin: .25rem 0; } h2 { font-size: 1.1rem; margin: 0 0 .25rem; }
p { margin: .25rem 0; } .soft { color: var(--soft); }
.passed { color: var(--good); } .failed, .not { color: var(--bad); }
b.verdict { font-size: 1.15rem; }
section, table { background: var(--card); border: 1px solid var(--line); border-radius: .5rem; }
section { padding: .75rem 1rem; margin: .75rem 0; }
table { width: 100%; border-spacing: 0; margin: .75rem 0; }
th, td { text-align: left; padding: .25rem .75rem; } th { font-weight: 500; color: var(--soft); }
tr + tr td { border-top: 1px solid var(--line); } td.n, th.n { text-align: right; }
a { color: inherit; } ul { list-style: none; margin: .5rem 0; padding: 0; }
li { padding-left: 1.4rem; text-indent: -1.4rem; } li pre { text-indent: 0; }
pre { white-space: pre-wrap; margin: .25rem 0; } summary { cursor: pointer; color: var(--soft); }
svg { display: block; width: 100%; height: auto; margin: .5rem 0; font-size: 11px; }
svg text { fill: var(--soft); } .grid { stroke: var(--line); } .alive { stroke: var(--soft); }
.silence { fill: var(--bad); } .bars { fill: var(--e1); opacity: .75; }
.gap { fill: var(--bad); opacity: .16; } svg text.stop { fill: var(--bad); font-weight: 650; }
svg text.on { fill: var(--on); } .mark circle { fill: var(--ink); }
svg .mark text { fill: var(--paper); font-size: 10px; text-anchor: middle; }
.e0 { fill: var(--e0); } .e1 { fill: var(--e1); } .e2 { fill: var(--e2); } .e3 { fill: var(--e3); }
.e4 { fill: var(--e4); }
@media print { details { display: none; } section { break-inside: avoid; } }
"""


def page(report: Mapping[str, Any]) -> str:
    """The report as HTML. `report` is `Report.to_plain()`."""
    results: Sequence[Mapping[str, Any]] = report["results"]
    title, began = escape(str(report["title"])), time.gmtime(report["started"])
    done = sum(result["verdict"] == "passed" for result in results)
    verdict, word = ("passed", "Passed") if report["passed"] else ("failed", "Not passed")
    return "\n".join(
        [
            '<!doctype html><html lang="en"><head><meta charset="utf-8">',
            '<meta name="viewport" content="width=device-width">',
            f"<title>{title}</title><style>{STYLE}</style></head><body>",
            f"<h1>{title}</h1>",
            f'<p><b class="verdict {verdict}">{word}</b>: {done} of {len(results)}',
            f'<span class="soft">· {time.strftime("%Y-%m-%d %H:%M", began)} UTC</span></p>',
            f'<p class="soft">{LEGEND}</p>' if any(each["timeline"] for each in results) else "",
            _overview(results) if len(results) > 1 else "",
            *map(_section, results),
            *(
                f'<p class="soft">{escape(name)}: left out, {escape(why)}</p>'
                for name, why in report["left_out"].items()
            ),
            "</body></html>\n",
        ]
    )


def _overview(results: Iterable[Mapping[str, Any]]) -> str:
    """The table of all scenarios."""
    rows = []
    for each in results:
        name = f"{each['number']} {each['name']}"
        gap = each["figures"].get("longest_gap_s")
        cells = (f"{each['seconds']:.1f} s", f"{gap:.2f} s" if isinstance(gap, float) else "")
        rows.append(
            f'<tr><td><a href="#s{each["number"]}">{escape(name)}</a></td>{_verdict(each, "td")}'
            + "".join(f'<td class="n">{cell}</td>' for cell in cells)
        )
    head = '<tr><th>scenario<th>verdict<th class="n">time<th class="n">without a buy</tr>'
    return f"<table>{head}{''.join(rows)}</table>"


def _verdict(result: Mapping[str, Any], tag: str) -> str:
    return f'<{tag} class="{result["verdict"]}">{result["verdict"]}</{tag}>'


def _section(result: Mapping[str, Any]) -> str:
    name = escape(f"{result['number']} {result['name']}".removeprefix("0 "))
    figures = {n: f"{v:.3f}" if isinstance(v, float) else v for n, v in result["figures"].items()}
    shown = ", ".join(f"{figure} {value}" for figure, value in figures.items())
    timeline = result["timeline"]
    return "\n".join(
        [
            f'<section id="s{result["number"]}"><h2>{name}: {_verdict(result, "span")}</h2>',
            f"<p>{escape(result['summary'])}</p>",
            f"<pre class=failed>{escape(result['error'])}</pre>" if result["error"] else "",
            _picture(timeline) if timeline else "",
            "<ul>",
            *(_finding(found, "") for found in result["checks"]),
            *(_finding(found, "the fault: ") for found in result["evidence"]),
            "</ul>",
            f'<p class="soft">{escape(shown)}</p>',
            _events(timeline) if timeline else "",
            "</section>",
        ]
    )


def _finding(found: Mapping[str, Any], kind: str) -> str:
    """One check, with its numbers or its first failures."""
    mark = '<span class="passed">✓</span>' if found["passed"] else '<b class="failed">✗</b>'
    detail = escape(found["detail"])
    detail = f"<pre>{detail}</pre>" if "\n" in detail else f' <span class="soft">{detail}</span>'
    return f"<li>{mark} {kind}{escape(found['name'])}{detail}</li>"


def _events(timeline: Mapping[str, Any]) -> str:
    """All events as a list."""
    rows = []
    for event in (event for event in timeline["events"] if event["at"] >= 0):
        what = WORDS.get(event["what"], event["what"].replace("_", " "))
        more = f", epoch {event['epoch']}" if event["what"] == "leader" else ""
        text = f"{event['process']} {what}{more} {event.get('detail', '')}"
        rows.append(f"<li>{event['at'] / 1000:.2f} s {escape(text)}</li>")
    return f"<details><summary>{len(rows)} events</summary><ul>{''.join(rows)}</ul></details>"


# --- the timeline ---


def _picture(timeline: Mapping[str, Any]) -> str:
    """Purchases on top, then a lane for each process: its leaderships, silence and faults."""
    span = max(int(timeline["ms"]), 1)

    def x(at: float) -> float:
        return round(LEFT + min(max(at, 0), span) / span * (WIDTH - LEFT - 4), 1)

    lanes = sorted(timeline["processes"], key=_place)
    lanes_top = TOP + BARS + 8
    bottom = lanes_top + LANE * len(lanes)
    parts = [*_axis(span, x, bottom), *_bars(timeline, x)]
    for number, name in enumerate(lanes):
        parts += _lane(name, timeline["events"], span, x, lanes_top + number * LANE)
    parts += _gaps(timeline["gaps"], x, bottom)
    for number, name in enumerate(lanes):
        middle = lanes_top + (number + 0.5) * LANE
        parts += [_mark(each, x, middle) for each in _faults(timeline["events"], name)]
    label = f"Purchases and {len(lanes)} processes over {span / 1000:.1f} s"
    size = f"0 0 {WIDTH} {bottom + 16}"
    return f'<svg viewBox="{size}" role="img" aria-label="{label}">{"".join(parts)}</svg>'


def _gaps(gaps: Iterable[Sequence[int]], x: Any, bottom: int) -> list[str]:
    """The times without a purchase. Where there is no room for all labels, the longest have one."""
    parts, labels = [], list[float]()
    for since, until in sorted(gaps, key=lambda gap: gap[0] - gap[1]):
        wide = max(x(until) - x(since), 2)
        parts.append(_box("gap", x(since), TOP, wide, bottom - TOP))
        middle = min(x(since) + wide / 2, WIDTH - 24)
        if all(abs(middle - other) > LABEL for other in labels):
            labels.append(middle)
            text = f'x="{middle:.1f}" y="11" text-anchor="middle">{until - since} ms'
            parts.append(f'<text class="stop" {text}</text>')
    return parts


def _place(name: str) -> tuple[int, int]:
    """Where a process stands among the lanes."""
    role, _, number = name.rpartition("-")
    return ROLES.index(role) if role in ROLES else len(ROLES), int(number)


def _box(kind: str, x: float, y: float, width: float, height: float) -> str:
    return f'<rect class="{kind}" x="{x}" y="{y}" width="{width:.1f}" height="{height}"/>'


def _axis(span: int, x: Any, bottom: int) -> list[str]:
    """A line and a label for each step of time."""
    step = next((each for each in STEPS_MS if span / each <= MOST_STEPS), STEPS_MS[-1])
    return [
        f'<path class="grid" d="M{x(at)} {TOP}V{bottom}"/>'
        f'<text x="{x(at)}" y="{bottom + 12}" text-anchor="middle">{at / 1000:g} s</text>'
        for at in range(0, span, step)
    ]


def _bars(timeline: Mapping[str, Any], x: Any) -> list[str]:
    """The purchases a second, as an area of bars."""
    each_ms, counts = timeline["bar_ms"], timeline["purchases"]
    most = max(*counts, 1)
    base = TOP + BARS
    bars = [f"M{x(0)} {base}"]
    for number, count in enumerate(counts):
        left, right = x(number * each_ms), x((number + 1) * each_ms)
        bars.append(f"L{left} {base - count / most * BARS:.1f}H{right}")
    rate = most * 1000 / each_ms
    return [
        f'<path class="bars" d="{"".join(bars)}V{base}z"/>',
        f'<text x="0" y="{TOP + 10}">{rate:.0f} buys/s</text>',
    ]


def _lane(name: str, events: Sequence[Mapping[str, Any]], span: int, x: Any, y: float) -> list[str]:
    """A process: a line while it runs, red where it is silent, a box while it leads."""
    middle, role = y + LANE / 2, name.rpartition("-")[0]
    parts = [
        f'<text x="0" y="{middle + 4}">{escape(name)}</text>',
        f'<path class="alive" d="M{x(0)} {middle}H{x(span)}"/>',
    ]
    own = [event for event in events if event["process"] == name]
    for since, until, _ in _spells(own, {"silent"}, {"healthy"}, span):
        parts.append(_box("silence", x(since), middle - 2, max(x(until) - x(since), 3), 4))
    leaders = [e for e in events if e["what"] == "leader" and e["process"].startswith(role)]
    turns = [{**each, "what": str(each["process"] == name)} for each in leaders]
    for since, until, event in _spells(turns, {"True"}, {"False"}, span):
        wide, epoch = max(x(until) - x(since), 2), event["epoch"]
        parts.append(_box(f"e{epoch % 5}", x(since), y + 2, wide, LANE - 4))
        if wide > len(f"epoch {epoch}") * 7:
            parts.append(
                f'<text class="on" x="{x(since) + 5}" y="{middle + 4}">epoch {epoch}</text>'
            )
    return parts


def _spells(
    events: Iterable[Mapping[str, Any]], begin: set[str], end: set[str], last: int
) -> list[tuple[int, int, Mapping[str, Any]]]:
    """The times between an event that begins something and the next that ends it or begins it
    anew, with the first event."""
    found = list[tuple[int, int, Mapping[str, Any]]]()
    since: Mapping[str, Any] | None = None
    for event in events:
        if event["what"] in begin | end:
            if since is not None:
                found.append((since["at"], event["at"], since))
            since = event if event["what"] in begin else None
    return found if since is None else [*found, (since["at"], last, since)]


def _faults(events: Iterable[Mapping[str, Any]], name: str) -> list[Mapping[str, Any]]:
    return [event for event in events if event.get("fault") and event["process"] == name]


def _mark(event: Mapping[str, Any], x: Any, y: float) -> str:
    """A fault, with its words for those who point at it."""
    what = f"{event['process']} {event['what']} {event.get('detail', '')}".strip()
    return (
        f'<g class="mark" transform="translate({x(event["at"])} {y})"><title>{escape(what)}</title>'
        f'<circle r="6.5"/><text y="3.5">{SIGNS.get(event["what"], "✕")}</text></g>'
    )
