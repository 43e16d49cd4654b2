"""How the order group tracks the catalog's leader and log time."""

from typing import Any

import pytest

from emporium.roles.order.catalog_watch import SILENCE_MS, CatalogWatch
from tests.support.fakes.fake_context import heartbeat
from tests.support.in_memory.catalog_data import START


def watching(now: float = 0.0, **changed: Any) -> CatalogWatch:
    """A watch that has heard one heartbeat."""
    watch = CatalogWatch()
    assert watch.observe(heartbeat(**changed), now)
    return watch


def view(watch: CatalogWatch) -> tuple[str, int, int, int, int]:
    """All that it tells."""
    return watch.group, watch.leader, watch.epoch, watch.stamp, watch.number


def test_no_catalog_leader_is_known_before_the_first_heartbeat() -> None:
    assert view(CatalogWatch()) == ("", -1, 0, 0, 0)


@pytest.mark.parametrize("now", [0.0, 1.0, SILENCE_MS, 1_000_000.0])
def test_the_first_catalog_leader_is_followed_at_once_whatever_the_local_clock_reads(
    now: float,
) -> None:
    """The clock of a process that has just started may have any value."""
    watch = watching(now, replica=2, epoch=3, stamp=START)
    assert view(watch) == ("catalog-group", 2, 3, START, 1)


@pytest.mark.parametrize(
    "changed", [{"role": "order"}, {"leading": False}, {"group": ""}, {"group": "", "epoch": 9}]
)
def test_a_heartbeat_from_another_role_a_follower_or_a_replica_without_a_group_is_ignored(
    changed: dict[str, Any],
) -> None:
    watch = CatalogWatch()
    assert not watch.observe(heartbeat(**changed), 1.0)
    assert view(watch) == ("", -1, 0, 0, 0)


def test_a_reordered_heartbeat_does_not_move_the_known_catalog_time_backward() -> None:
    watch = watching(replica=1, epoch=3, stamp=START)
    assert not watch.observe(heartbeat(replica=1, epoch=3, stamp=START + 5), 1.0)
    assert not watch.observe(heartbeat(replica=1, epoch=3, stamp=START + 2), 2.0)
    assert view(watch) == ("catalog-group", 1, 3, START + 5, 1)


@pytest.mark.parametrize(("replica", "epoch"), [(1, 4), (2, 3), (2, 4)])
def test_a_heartbeat_with_a_higher_epoch_or_a_new_sender_in_the_same_epoch_is_a_leader_change(
    replica: int, epoch: int
) -> None:
    """The same replica may be elected again, and a hint may have been right only about the
    epoch."""
    watch = watching(replica=1, epoch=3, stamp=START)
    assert watch.observe(heartbeat(replica=replica, epoch=epoch, stamp=START + 5), 1.0)
    assert view(watch) == ("catalog-group", replica, epoch, START + 5, 2)


def test_a_heartbeat_with_a_lower_epoch_is_ignored_right_after_one_from_the_known_leader() -> None:
    watch = watching(replica=1, epoch=3, stamp=START)
    assert not watch.observe(heartbeat(replica=2, epoch=2, stamp=START + 5), 1.0)
    assert view(watch) == ("catalog-group", 1, 3, START, 1)


def test_another_catalog_group_is_followed_only_after_the_known_group_falls_silent() -> None:
    """The silence is measured from the known leader's last heartbeat, not from its first."""
    watch = watching(1_000.0, epoch=12, stamp=START)
    watch.observe(heartbeat(epoch=12, stamp=START), 2_000.0)
    other = heartbeat(epoch=1, group="other", stamp=START - 9)
    assert not watch.observe(other, 2_000.0 + SILENCE_MS - 1)
    assert view(watch) == ("catalog-group", 0, 12, START, 1)
    assert watch.observe(other, 2_000.0 + SILENCE_MS)
    assert view(watch) == ("other", 0, 1, START - 9, 2)


def test_the_known_catalog_time_resets_to_zero_if_a_restored_catalog_reports_time_zero() -> None:
    watch = watching(0.0, stamp=START)
    assert watch.observe(heartbeat(group="other", stamp=0), SILENCE_MS)
    assert watch.stamp == 0


@pytest.mark.parametrize("primary", [0, 2])
def test_a_leader_hint_with_a_newer_epoch_is_followed_before_any_heartbeat_of_that_epoch(
    primary: int,
) -> None:
    watch = watching(replica=1, epoch=3, stamp=START)
    assert watch.hint(primary, 4)
    assert view(watch) == ("catalog-group", primary, 4, START, 2)
    assert not watch.observe(heartbeat(replica=primary, epoch=4, stamp=START), 1.0)


@pytest.mark.parametrize(("primary", "epoch"), [(-1, 9), (2, 3), (2, 2), (-1, 3)])
def test_a_hint_that_names_no_newer_leader_is_ignored(primary: int, epoch: int) -> None:
    watch = watching(replica=1, epoch=3, stamp=START)
    assert not watch.hint(primary, epoch)
    assert view(watch) == ("catalog-group", 1, 3, START, 1)


@pytest.mark.parametrize("epoch", [2, 3])
def test_a_rolled_back_catalog_is_followed_only_after_the_known_leader_falls_silent(epoch):
    """It counts as a newer leader, so the order leader compares the ledgers again."""
    watch = watching(replica=1, epoch=3, commit=50)
    rolled_back = heartbeat(replica=1, epoch=epoch, commit=10)
    assert not watch.observe(rolled_back, SILENCE_MS - 1)
    assert watch.observe(rolled_back, SILENCE_MS)
    assert watch.epoch == epoch
