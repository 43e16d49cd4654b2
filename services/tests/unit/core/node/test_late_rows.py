"""A replica that began without rows turns out to lack many: when it begins anew, with a copy."""

import threading

import pytest

from emporium.core.node import replica
from emporium.core.node.row_copying import FEWEST, lacks_many
from emporium.core.ops.errors import NotServing
from tests.support.in_memory.driven_world import Folder, World, handled
from tests.support.waiting import eventually

LACKS = {"serving": False, "voter": False, "missing_rows": FEWEST}
BEGAN_ANEW = ["port closed", "port closed", "journal forgotten", "folder closed"]


@pytest.mark.parametrize(
    ("other", "expected"),
    [({}, True), ({"missing_rows": FEWEST - 1}, False), ({"voter": True}, False)],
)
def test_only_a_learner_that_lacks_many_rows_begins_anew(
    other: dict[str, object], *, expected: bool
) -> None:
    """A voter would lose its vote, and few rows come as quickly without a copy."""
    assert lacks_many({**LACKS, **other}) is expected
    assert not lacks_many({}), "the driver doesn't answer"


@pytest.mark.full
def test_a_replica_begins_anew_once_its_source_shows_many_rows() -> None:
    """Once: where there is no copy after all, it fetches them slowly."""
    world = World()
    statuses = iter([LACKS | {"missing_rows": 0}])
    with handled(world) as handle:
        world.status = lambda: dict(next(statuses, LACKS))
        handle.copy_what_it_lacks()
        assert world.happened == BEGAN_ANEW
        assert handle.up
        assert handle.starting == ""


@pytest.mark.full
def test_a_replica_that_became_a_voter_meanwhile_keeps_its_journal() -> None:
    """What it has promised counts from then on."""
    world = World()
    statuses = iter([LACKS, LACKS | {"voter": True}])
    with handled(world) as handle:
        world.status = lambda: dict(next(statuses, LACKS))  # type: ignore[method-assign]
        handle.copy_what_it_lacks()
        assert world.happened == [each for each in BEGAN_ANEW if each != "journal forgotten"]


def test_a_replica_that_cant_begin_anew_ends_its_process(monkeypatch: pytest.MonkeyPatch) -> None:
    """Whatever the error is. It would seem alive, and nobody would start it again."""
    ended: list[str] = []
    monkeypatch.setattr(replica, "leave_at_once", lambda sentence, _code: ended.append(sentence))
    world = World()
    world.seen = LACKS
    with handled(world) as handle:

        def fails() -> None:
            raise OSError("no certificate")

        monkeypatch.setattr(handle, "_assemble", fails)
        replica._or_exit(handle.copy_what_it_lacks)
        assert ended == ["OSError: no certificate"]


def test_while_rows_are_copied_it_isnt_started() -> None:
    """An error that ends the copy leaves no trace: the next `recover` tries again."""
    with handled(World()) as handle:
        handle.require_started()
        handle.starting = "copies the rows of order-1"
        with pytest.raises(NotServing, match=handle.starting):
            handle.require_started()


def test_a_replica_that_serves_or_was_shut_down_is_left_alone(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """So is one whose journal was there already."""
    world = World()
    with handled(world) as handle:
        handle.copy_what_it_lacks()
        world.seen = LACKS | {"missing_rows": 0}
        looks = threading.Thread(target=handle.copy_what_it_lacks)
        looks.start()
        eventually(lambda: handle.status()["up"], "it looks")
        handle.shutdown()
        looks.join(30)
        assert not looks.is_alive()
        assert not handle.up
        world.seen = LACKS
        monkeypatch.setattr(Folder, "began_empty", False)
        handle.start()
        handle.copy_what_it_lacks()
        assert "journal forgotten" not in world.happened
