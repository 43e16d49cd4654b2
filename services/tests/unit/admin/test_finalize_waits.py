"""`upgrade finalize` without `--wait`."""

from itertools import repeat
from types import SimpleNamespace

import pytest

from emporium.admin import upgrade
from emporium.client.responses import PROBLEM_TYPE, HttpAnswer
from emporium.core.replication.feature_levels.levels import NEWEST


def problem(status, slug, detail):
    """A response with a problem document."""
    return HttpAnswer(status, {"type": PROBLEM_TYPE + slug, "status": status, "detail": detail}, {})


DONE = HttpAnswer(200, {"supported_feature_level": NEWEST}, {})
BLOCKED = problem(409, "upgrade-blocked", "unreachable: catalog-1")
COUNTING = [problem(503, "timed-out", f"{percent}%; retry") for percent in range(99)]


def finalize(monkeypatch, responses, frontends=1):
    """The lines of progress, if each response takes 4 s."""
    responses, passed, shown = iter(responses), [], []
    clock = SimpleNamespace(monotonic=lambda: sum(passed), sleep=passed.append)
    monkeypatch.setattr(upgrade, "time", clock)
    monkeypatch.setattr(
        upgrade.Client, "attempt", lambda *_: clock.sleep(4) or (next(responses), "")
    )
    urls = {f"frontend-{number}": "http://127.0.0.1:1" for number in range(frontends)}
    upgrade.Frontends(urls, "").finalize(0, shown.append)
    return shown


def test_it_waits_for_its_own_work(monkeypatch):
    """That work can make a replica unreachable for a while."""
    shown = finalize(monkeypatch, [*COUNTING, BLOCKED, DONE])
    assert len(shown) == 100 and "50%" in shown[50]


@pytest.mark.parametrize(
    "responses",
    [[BLOCKED, DONE], [problem(503, "timed-out", "No response."), DONE], repeat(COUNTING[0])],
    ids=["blocked", "silent", "stalled"],
)
def test_it_gives_up_without_progress(monkeypatch, responses):
    """At once, unless the work has begun."""
    with pytest.raises(upgrade.NotReadyError):
        finalize(monkeypatch, responses)


def blocked_at(level):
    return problem(409, "upgrade-blocked", f"cannot enable feature level {level}; down: order-1")


@pytest.mark.parametrize(("level", "named"), [(NEWEST - 1, "frontend-0"), (NEWEST, "order-1")])
def test_only_a_current_frontend_is_believed_about_the_blockers(monkeypatch, level, named):
    """A finalized store rejects an older frontend, which then sees every replica as down."""
    with pytest.raises(upgrade.NotReadyError) as raised:
        finalize(monkeypatch, [blocked_at(level)])
    assert [name for name in ("frontend-0", "order-1") if name in str(raised.value)] == [named]


def test_an_older_frontend_that_is_blocked_is_skipped(monkeypatch):
    assert finalize(monkeypatch, [blocked_at(NEWEST - 1), DONE], frontends=2) == []
