"""Words and plots for figures with a spread. No difference within the spread is stated."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from emporium.lab.bench.course.repeats import MIN_RUNS, Repeated
from emporium.lab.report.document import Block, Bullets, Paragraph, Section

Answers = Mapping[str, Sequence[str]]
"""The sentences that answer each question."""

LESS, MORE, RISES, FALLS = "less", "more", "rises", "falls"
UNCLEAR: Final = "the difference is within the spread"
TOO_FEW: Final = "there are too few runs to compare them"
MAX_CLIENT_SHARE: Final = 0.2
"""A client whose CPU time exceeds this fraction of a hit's latency hides the cache's effect."""
CLIENT_TOO_SLOW: Final = "That is over a fifth, so a hit's latency overstates the store's part."
SPREAD: Final = f"""Parentheses and error bars show the spread, which is the range over the runs. A
    difference is stated only if two ranges of at least {MIN_RUNS} runs neither overlap nor
    touch as printed. A trend compares the first setting with the last."""


def ms(latency: Repeated) -> str:
    """A latency with its spread, and with fewer decimals the longer it is."""
    return latency.text(" ms", _digits(latency))


def cell(latency: Repeated) -> str:
    """A latency in a table, with the digits that `ms` gives it in the text."""
    return latency.text(digits=_digits(latency))


def _digits(latency: Repeated) -> int:
    """The decimals that give a latency in ms about three significant digits."""
    return sum(latency.mean < limit for limit in (10, 100)) if latency else 0


def compare(own: Repeated, other: Repeated, digits: Callable[[Repeated], int] = _digits) -> int:
    """Like `Repeated.compare`, but also 0 if the ranges touch once they are rounded for print.
    `digits` gives a figure's decimals, by default those of a latency."""
    first, second = (
        Repeated.of(round(value, digits(each)) for value in each.values) for each in (own, other)
    )
    sign = own.compare(other)
    return sign if sign == first.compare(second) else 0


def listed(phrases: Sequence[str]) -> str:
    """Join phrases with commas and a final "and"."""
    return " and ".join(filter(None, [", ".join(phrases[:-1]), *phrases[-1:]]))


def versus(own: Repeated, other: Repeated, where: str) -> str:
    """Compare two latencies: "OWN, compared with OTHER `where`: 1.00 ms (50%) less"."""
    verdict = _gap(own, other) if compare(own, other) else _unclear(own, other)
    return f"{ms(own)}, compared with {ms(other)} {where}: {verdict}"


def _gap(own: Repeated, other: Repeated) -> str:
    gap = abs(own.mean - other.mean)
    word = MORE if own.mean > other.mean else LESS
    return f"{ms(Repeated((gap,)))} ({gap / other.mean:.0%}) {word}"


def differences(subject: str, pairs: Mapping[str, tuple[Repeated, Repeated]]) -> str:
    """Compare two latencies at every setting, such as "with 1 client". `subject` names both, and
    ends with the one that takes more or less time. Settings without both values are ignored."""
    measured = {place: pair for place, pair in pairs.items() if all(pair)}
    clear = {place: pair for place, pair in measured.items() if compare(*pair)}
    rest = [place for place in measured if place not in clear]
    unclear = _unclear(*(each for place in rest for each in measured[place]))
    if not clear:
        return f"{subject} shows no clear change at any setting: {unclear}." if rest else ""
    gaps = [f"{_gap(*pair)} {place}" for place, pair in clear.items()]
    others = f"; {listed(rest)}, {unclear}" if rest else ""
    return f"{subject} takes {listed(gaps)}{others}."


def trend(subject: str, series: Mapping[str, Repeated], unit: str = " ms") -> str:
    """A sentence on how a figure changes from its first setting to its last. Settings are phrases
    such as "with 1 client", and those without a value are ignored."""

    def digits(figure: Repeated) -> int:
        return _digits(figure) if unit == " ms" else 0

    measured = {place: figure for place, figure in series.items() if figure}
    texts = [f"{figure.text(unit, digits(figure))} {place}" for place, figure in measured.items()]
    if len(texts) <= 1:
        return f"{subject} is {texts[0]}." if texts else ""
    first, *_, last = measured.values()
    if sign := compare(last, first, digits):
        return f"{subject} {RISES if sign > 0 else FALLS} from {texts[0]} to {texts[-1]}."
    return (
        f"{subject} shows no trend over the whole range. It is {texts[0]} and {texts[-1]}:"
        f" {_unclear(first, last)}."
    )


def _unclear(*figures: Repeated) -> str:
    return TOO_FEW if any(len(each.values) < MIN_RUNS for each in figures) else UNCLEAR


def client_cost(cpu_ms: float, hit_ms: float | None) -> Paragraph:
    """Relate the client's CPU time per request to the latency of a cache hit, if there was one."""
    text = f"The client itself used {cpu_ms:.3f} ms of CPU time per request"
    if hit_ms is None:
        return Paragraph(f"{text}.")
    share = cpu_ms / hit_ms
    warning = CLIENT_TOO_SLOW if share >= MAX_CLIENT_SHARE else ""
    return Paragraph(f"{text}, {share:.0%} of a cache hit's latency ({hit_ms:.2f} ms). {warning}")


def sections(answers: Answers) -> list[Section]:
    """A section for each question."""

    def body(sentences: Sequence[str]) -> Block:
        return Bullets(sentences) if len(sentences) > 1 else Paragraph(sentences[0])

    return [Section(question, [body(sentences)]) for question, sentences in answers.items()]


def without_gaps(answers: Answers) -> dict[str, list[str]]:
    """Drop the empty sentences, and the questions that have no other."""
    return {key: list(filter(None, texts)) for key, texts in answers.items() if any(texts)}


def error_bars(figures: Sequence[Repeated]) -> list[list[float]]:
    """The distances from each mean to the ends of its range, for matplotlib's `yerr`."""
    return [
        [max(0.0, each.mean - min(each.values)) for each in figures],
        [max(0.0, max(each.values) - each.mean) for each in figures],
    ]


def draw_series[X: float](axis: Any, series: Mapping[X, Repeated], colour: str, label: str) -> None:
    """Draw a line through the means, with error bars. `series` is keyed by the position."""
    shown = {position: figure for position, figure in series.items() if figure}
    means = [figure.mean for figure in shown.values()]
    errors = error_bars(list(shown.values()))
    style = {"marker": "o", "markersize": 4, "capsize": 3, "elinewidth": 1}
    axis.errorbar(list(shown), means, errors, color=colour, label=label, **style)
