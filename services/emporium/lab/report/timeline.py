"""Draws a scenario's timeline as SVG: throughput, write downtime, leaders and faults."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from emporium.core.ops.terminal import plural
from emporium.lab.report.document import Bullets, Drawing
from emporium.lab.report.writer import element

WIDTH, LEFT, TOP, LANE, BARS, LABEL = 960, 84, 16, 17, 56, 54
STEPS_MS: Final = (500, 1_000, 2_000, 5_000, 10_000, 30_000, 60_000, 300_000, 600_000, 3_600_000)
MOST_STEPS: Final = 12
ROLES: Final = ("frontend", "order", "catalog", "cache")
SIGNS: Final = {
    "started": "▸",
    "resumed": "▸",
    "paused": "‖",
    "cut off": "⫽",
    "delayed": "~",
    "disk slowed": "~",
    "violated": "!",
}
WORDS: Final = {
    "healthy": "is reachable",
    "silent": "is unreachable",
    "voter": "became a voter",
    "leader": "became leader",
    "route": "now receives a frontend's requests for the leader",
}
LEGEND: Final = (
    "The top of each timeline shows purchase throughput as seen by the clients, and red columns"
    " mark write downtime. In the row of each process, a box marks leadership, a red line means"
    " that the frontends cannot reach it, and a symbol marks an injected fault."
)


def event_list(timeline: Mapping[str, Any]) -> Bullets:
    """List the timeline's events since the start of the scenario, each with its time."""
    rows = []
    for event in (event for event in timeline["events"] if event["at"] >= 0):
        what = WORDS.get(event["what"], event["what"].replace("_", " "))
        more = f", epoch {event['epoch']}" if event["what"] == "leader" else ""
        text = f"{event['process']} {what}{more} {event.get('detail', '')}"
        rows.append(f"{event['at'] / 1000:.2f} s {text}")
    return Bullets(rows, plural(len(rows), "event"))


def drawing(timeline: Mapping[str, Any]) -> Drawing:
    """Draw throughput on top, then a lane per process with its leadership, outages and faults."""
    span = max(int(timeline["ms"]), 1)

    def x(at: float) -> float:
        return round(LEFT + min(max(at, 0), span) / span * (WIDTH - LEFT - 4), 1)

    lanes = sorted(timeline["processes"], key=_place)
    lanes_top = TOP + BARS + 8
    checks = timeline.get("checks", ())
    bottom = lanes_top + LANE * (len(lanes) + len(checks))
    parts = [*_axis(span, x, bottom), *_bars(timeline, x)]
    for number, name in enumerate(lanes):
        parts += _lane(name, timeline["events"], span, x, lanes_top + number * LANE)
    for number, check in enumerate(checks, len(lanes)):
        parts += _check(check, x, lanes_top + number * LANE)
    parts += _gaps(timeline["gaps"], x, bottom)
    for number, name in enumerate(lanes):
        middle = lanes_top + (number + 0.5) * LANE
        parts += [_mark(each, x, middle) for each in _faults(timeline["events"], name)]
    label = f"Timeline of purchases and {len(lanes)} processes over {span / 1000:.1f} s"
    size = f"0 0 {WIDTH} {bottom + 16}"
    return Drawing(element("svg", *parts, viewBox=size, role="img", aria_label=label))


def _gaps(gaps: Iterable[Sequence[int]], x: Any, bottom: int) -> list[str]:
    """Draw the periods of write downtime. If labels would overlap, the longer period is labeled."""
    parts, labels = [], list[float]()
    for since, until in sorted(gaps, key=lambda gap: gap[0] - gap[1]):
        wide = max(x(until) - x(since), 2)
        parts.append(_box("gap", x(since), TOP, wide, bottom - TOP))
        middle = min(x(since) + wide / 2, WIDTH - 24)
        if all(abs(middle - other) > LABEL for other in labels):
            labels.append(middle)
            text, at = f"{until - since} ms", round(middle, 1)
            parts.append(element("text", text, class_="stop", x=at, y=11, text_anchor="middle"))
    return parts


def _place(name: str) -> tuple[int, int]:
    """The sort key of a process's lane: role, then id."""
    role, _, number = name.rpartition("-")
    place = ROLES.index(role) if role in ROLES else len(ROLES)
    return place, int(number) if number.isdecimal() else 0


def _box(kind: str, x: float, y: float, width: float, height: float) -> str:
    return element("rect", class_=kind, x=x, y=y, width=round(width, 1), height=height)


def _axis(span: int, x: Any, bottom: int) -> list[str]:
    """Draw a grid line and a label for each tick of the time axis."""
    step = next((each for each in STEPS_MS if span / each <= MOST_STEPS), STEPS_MS[-1])
    parts = []
    for at in range(0, span, step):
        parts += [
            element("path", class_="grid", d=f"M{x(at)} {TOP}V{bottom}"),
            element("text", f"{at / 1000:g} s", x=x(at), y=bottom + 12, text_anchor="middle"),
        ]
    return parts


def _bars(timeline: Mapping[str, Any], x: Any) -> list[str]:
    """Draw the purchases per second as a bar chart."""
    each_ms, counts = timeline["bar_ms"], timeline["purchases"]
    most = max(*counts, 1)
    base = TOP + BARS
    bars = [f"M{x(0)} {base}"]
    for number, count in enumerate(counts):
        left, right = x(number * each_ms), x((number + 1) * each_ms)
        bars.append(f"L{left} {base - count / most * BARS:.1f}H{right}")
    rate = most * 1000 / each_ms
    return [
        element("path", class_="bars", d=f"{''.join(bars)}V{base}z"),
        element("text", f"{rate:.0f}", x=0, y=TOP + 10),
        element("text", "purchases/s", x=0, y=TOP + 23),
    ]


def _lane(name: str, events: Sequence[Mapping[str, Any]], span: int, x: Any, y: float) -> list[str]:
    """Draw a process's lane: a line, red while it is unreachable, and a box while it leads."""
    middle, role = y + LANE / 2, name.rpartition("-")[0]
    parts = [
        element("text", name, x=0, y=middle + 4),
        element("path", class_="alive", d=f"M{x(0)} {middle}H{x(span)}"),
    ]
    own = [event for event in events if event["process"] == name]
    for since, until, _ in _spells(own, {"silent"}, {"healthy"}, span):
        parts.append(_box("silence", x(since), middle - 2, max(x(until) - x(since), 3), 4))
    leaders = [e for e in events if e["what"] == "leader" and e["process"].startswith(role)]
    leader_changes = [{**each, "what": str(each["process"] == name)} for each in leaders]
    for since, until, event in _spells(leader_changes, {"True"}, {"False"}, span):
        wide, epoch = max(x(until) - x(since), 2), event["epoch"]
        parts.append(_box(f"e{epoch % 5}", x(since), y + 2, wide, LANE - 4))
        if wide > len(f"epoch {epoch}") * 7:
            parts.append(
                element("text", f"epoch {epoch}", class_="on", x=x(since) + 5, y=middle + 4)
            )
    return parts


def _check(check: Mapping[str, Any], x: Any, y: float) -> list[str]:
    """Draw the lane of one check of `emporium check-lab`: a box while the check runs, and a marker
    at the time of any violation."""
    name, left, middle = check["title"], x(check["at"]), y + LANE / 2
    kind = {"passed": "e3", "failed": "silence"}.get(check["verdict"], "e0")
    parts = [
        element("text", name, x=0, y=middle + 4),
        _box(kind, left, y + 4, max(x(check["until"]) - left, 2), LANE - 8),
    ]
    if (at := check["violation"]) is not None:
        parts.append(_mark({"process": name, "what": "violated", "at": at}, x, middle))
    return parts


def _spells(
    events: Iterable[Mapping[str, Any]], begin: set[str], end: set[str], last: int
) -> list[tuple[int, int, Mapping[str, Any]]]:
    """The intervals from each `begin` event to the next `begin` or `end` event, as (start, end,
    opening event). An interval that is still open ends at `last`."""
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
    """Draw a fault's marker, with its description as a tooltip."""
    what = f"{event['process']} {event['what']} {event.get('detail', '')}".strip()
    return element(
        "g",
        element("title", what),
        element("circle", r=6.5),
        element("text", SIGNS.get(event["what"], "✕"), y=3.5),
        class_="mark",
        transform=f"translate({x(event['at'])} {y})",
    )
