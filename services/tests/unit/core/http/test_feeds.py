"""A feed: what its viewers get, and when their places are free again."""

import pytest

from emporium.core.http.web.feeds import LOOKING_MS, REMEMBERED_FACTS, Feed
from emporium.core.ops.clock import ManualClock
from emporium.core.ops.errors import Overloaded


def feed(most: int = 2, facts: int = 3) -> Feed:
    """With so many facts, and the state after them."""
    made = Feed(most, ManualClock())
    made.publish([(number, b"f%d " % number) for number in range(1, facts + 1)], lambda: b"s1")
    return made


def test_who_comes_gets_the_state_and_later_what_is_new() -> None:
    """Nothing twice."""
    made = feed()
    viewer = made.enter(None)
    assert viewer.new_events() == b"s1"
    assert viewer.new_events() == b""
    made.publish([(4, b"f4 ")], lambda: b"s2")
    assert viewer.new_events() == b"f4 s2"
    made.publish([], lambda: b"s3")
    assert viewer.new_events() == b"s3"


def test_who_is_slow_misses_states_and_no_fact() -> None:
    """What is kept for it is one helping."""
    made = feed()
    viewer = made.enter(None)
    viewer.new_events()
    made.publish([(4, b"f4 ")], lambda: b"s2")
    made.publish([(5, b"f5 ")], lambda: b"s3")
    assert viewer.new_events() == b"f4 f5 s3"


@pytest.mark.parametrize(
    ("after", "told"), [(0, b"f1 f2 f3 s1"), (2, b"f3 s1"), (3, b"s1"), (2**53, b"s1")]
)
def test_who_comes_back_gets_what_it_missed(after: int, told: bytes) -> None:
    """By the number of the last fact that it had; one that isn't there yet is none to skip to."""
    made = feed()
    viewer = made.enter(after)
    assert viewer.new_events() == told
    made.publish([(4, b"f4 ")], lambda: b"s2")
    assert viewer.new_events() == b"f4 s2"


def test_old_facts_are_forgotten() -> None:
    """Whatever happens, memory is bounded."""
    viewer = feed(facts=REMEMBERED_FACTS + 10).enter(0)
    assert viewer.new_events().startswith(b"f11 f12 ")


def test_places_are_few_and_free_again() -> None:
    """However often somebody leaves."""
    made = feed(most=1)
    viewer = made.enter(None)
    with pytest.raises(Overloaded):
        made.enter(None)
    assert made.viewers == 1
    viewer.leave()
    viewer.leave()
    assert made.viewers == 0


def test_answers_end_in_time_and_when_the_process_leaves() -> None:
    """With what there is; whoever comes after the end gets one helping."""
    clock = ManualClock()
    told: list[int] = []
    made = Feed(3, clock)
    made.on_news(lambda: told.append(1))
    viewer = made.enter(None)
    clock.advance(LOOKING_MS - 1)
    early = viewer.over
    clock.advance(1)
    assert (early, viewer.over) == (False, True)
    assert not made.enter(None).over
    made.end()
    assert made.enter(None).over
    assert told == [1]
