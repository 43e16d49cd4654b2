"""Lessons that fail midway."""

import itertools
import math
from collections import Counter
from itertools import cycle
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from emporium.lab.cluster.port import MemberStatus
from emporium.lab.lessons import player as lesson_player
from emporium.lab.lessons.player import FAILED, LessonPlayer
from emporium.lab.scenarios.needs import StoreProfile
from emporium.lab.scenarios.runner import SCENARIOS
from emporium.roles.frontend.ui.lessons import CUT, LESSONS
from tests.support.waiting import eventually


def test_a_lesson_that_fails_leaves_no_cut(monkeypatch: pytest.MonkeyPatch) -> None:
    """No new leader comes, so its own step that heals isn't reached."""
    lesson = next(each for each in LESSONS if any(step.verb == CUT for step in each.steps))
    faults, orders = list[str](), itertools.count(0, 10)

    def ask(_address: object, method: str, *rest: Any) -> tuple[int, dict[str, Any]]:
        if method == "POST":
            faults.append(rest[-1]["action"])
        return 200, {"orders": [{"number": next(orders)}], "items": [{}]}

    monkeypatch.setattr(lesson_player, "ask_json", ask)
    leader = MemberStatus("catalog-0", "catalog", 0, "", 1, "", answers=True, leading=True, epoch=1)
    monkeypatch.setattr(lesson_player.LocalCluster, "replicas", lambda *_: [leader])
    monkeypatch.setattr(lesson_player, "DEADLINE_S", 0.2)
    endpoint = SimpleNamespace(name="catalog-0", host="127.0.0.1", port=1)
    launcher: Any = SimpleNamespace(
        plan=SimpleNamespace(of=lambda _: [endpoint] * 3),
        state=lambda _: "up",
        folder=SimpleNamespace(token=lambda: ""),
    )
    ended = list[int]()
    load: Any = SimpleNamespace(clients=0, run=ended.append)
    player = LessonPlayer(launcher, load, lambda: None)
    player.play(lesson.number, 0.0)
    eventually(lambda: ended[-1:] == [0], "the end of the load")
    assert player.steps[-1]["state"] == FAILED
    assert faults == ["cut", "heal"]


@pytest.mark.parametrize("good", [True, False])
def test_an_inconclusive_audit_does_not_decide_the_verdict(monkeypatch, good):
    """A replica that restarts or hands over leadership can miss an audit."""
    audits = cycle([{"good": each, "replicas_equal": each} for each in (None, good)])
    others = {"checks": {"at": math.inf, "lost": 0, "double": 0, "oversold": 0}, "gaps": []}
    player = LessonPlayer(Mock(), Mock(), Mock())
    monkeypatch.setattr(player, "_get", lambda path: next(audits) if "audit" in path else others)
    assert player._verdict(0)[1] is good


@pytest.mark.parametrize("lesson", LESSONS, ids=lambda each: each.name)
def test_a_lesson_needs_the_same_replicas_as_the_commands_scenario(lesson):
    (needs,) = (each.needs for each in SCENARIOS if each.number == lesson.number)
    for catalog, order in itertools.product((1, 3, 5), repeat=2):
        counts = Counter(catalog=catalog, order=order)
        store = StoreProfile(
            "bookstore", counts, frozenset(needs.faults), {}, "course", frozenset()
        )
        assert lesson.unmet(counts) == needs.unmet(store, Mock(volumes=True))
