"""How a group forms, and which replicas stay out of it (PROTOCOL 1.8, 1.12)."""

import json
from dataclasses import replace

import pytest
from msgspec.structs import replace as replace_fields

from emporium.core.leases.manager import LeaseManager
from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.core import Core
from emporium.core.replication.effects import Durable
from emporium.core.replication.membership.bootstrap import OtherGroupError, bootstrap_entry
from emporium.core.replication.membership.first_start import FirstStart
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.settings import CoreSettings
from emporium.core.replication.state import state_at_start
from tests.support.in_memory.core_script import Group
from tests.support.in_memory.core_script_words import Words
from tests.support.in_memory.parts import VOTERS, Parts

OTHERS = [("edition", "toys"), ("mode", "raft")]


def own_settings(**changed: str) -> CoreSettings:
    """Those of replica 0."""
    return CoreSettings("catalog", 0, (0, 1, 2), **{"edition": "bookstore"} | changed)  # type: ignore[arg-type]


def empty_replica(settings: CoreSettings) -> tuple[FirstStart, Outbox]:
    """The part alone."""
    outbox = Outbox()
    return FirstStart(state_at_start(settings, Durable("i0"), 0.0), outbox), outbox


def offer_of(settings: CoreSettings, incarnation: str) -> m.BootstrapOffer:
    """What a replica with these settings offers when it knows all three."""
    part, outbox = empty_replica(settings)
    part.tick()
    [*_, (_, offer)] = outbox.effects.send
    assert isinstance(offer, m.BootstrapOffer)
    seen = tuple(sorted(VOTERS.items()))
    return m.BootstrapOffer(True, incarnation, offer.digest, seen)  # noqa: FBT003 - a field


def test_a_group_forms_only_after_every_empty_replica_has_offered_the_same_settings() -> None:
    settings = own_settings()
    part, _ = empty_replica(settings)
    state = part.replica
    part.on_offer(state.peers[1], offer_of(settings, "i1"))
    assert part.tick() is None
    part.on_offer(state.peers[2], offer_of(settings, "i2"))
    formed = part.tick()
    assert formed == ev.GroupFormed(bootstrap_entry(settings, VOTERS), "")


@pytest.mark.parametrize(("name", "value"), OTHERS)
def test_replicas_with_different_modes_or_editions_form_no_group(name: str, value: str) -> None:
    part, outbox = empty_replica(own_settings())
    for replica in (1, 2):
        offer = offer_of(own_settings(**{name: value}), f"i{replica}")
        part.on_offer(part.replica.peers[replica], offer)
    assert part.tick() is None
    assert {event.name for event in outbox.effects.events} == {"bootstrap_differs"}


@pytest.mark.parametrize(("name", "value"), OTHERS)
def test_an_empty_replica_stays_out_of_a_group_with_another_mode_or_edition(
    name: str, value: str
) -> None:
    """The logged event names both values."""
    part, outbox = empty_replica(own_settings())
    entry = bootstrap_entry(own_settings(**{name: value}), VOTERS)
    assert part.on_bootstrap_entry(part.replica.peers[1], m.ShowBootstrapEntry(entry)) is None
    [event] = outbox.effects.events
    own = getattr(own_settings(), name)
    assert f"{name} {own!r} is set" in event.detail
    assert f"formed with {name} {value!r}" in event.detail


@pytest.mark.parametrize(("name", "value"), OTHERS)
def test_a_replica_refuses_to_start_on_a_log_with_another_mode_or_edition(
    name: str, value: str
) -> None:
    """The error names both values, and suggests a restore only for a mode."""
    entry = bootstrap_entry(own_settings(**{name: value}), VOTERS)
    assert json.loads(entry.command)[name] == value
    durable = Durable("i0", bootstrap=entry, entries=(entry,))
    own = getattr(own_settings(), name)
    text = f"{name} {own!r} is set, but the group was formed with {name} {value!r}"
    with pytest.raises(OtherGroupError, match=text) as raised:
        Core(own_settings(), Words(), durable, 0.0, LeaseManager)
    assert "another namespace" in str(raised.value)
    assert ("--mode" in str(raised.value)) == (name == "mode")


def test_one_replica_of_another_edition_blocks_group_formation_until_corrected() -> None:
    group = Group()
    group.play(["quiet", "group 3 edition=toys", "start 0 1"])
    group.play(["run 10"])
    group._settings["edition"] = "stocks"
    lines = group.play(["start 2", "run 1000"])
    assert any("bootstrap_differs" in line for line in lines)
    assert all(" empty " in line for line in group.play(["status"]))
    group._settings["edition"] = "toys"
    group.play(["crash 2", "start 2", "run 1000"])
    assert all(" voter " in line for line in group.play(["status"]))


def test_a_joining_replica_fetches_the_state_only_if_it_lacks_the_groups_initial_data() -> None:
    settings = replace(own_settings(), data='{"items": []}', bootstrap_bytes=1)
    shown = m.ShowBootstrapEntry(bootstrap_entry(settings, VOTERS))
    for data, expected in (
        (settings.data, ev.GroupFound(shown.entry, settings.data)),
        ('{"items": [1]}', ev.StateMissing(1, shown.entry)),
        ("", ev.StateMissing(1, shown.entry)),
    ):
        part, _ = empty_replica(replace(settings, data=data))
        assert part.on_bootstrap_entry(part.replica.peers[1], shown) == expected


def test_a_non_empty_replica_takes_no_part_in_forming_a_group() -> None:
    """Its offer is not counted, and it is not sent the bootstrap entry."""
    settings = own_settings()
    part, _ = empty_replica(settings)
    for replica in (1, 2):
        offer = replace_fields(offer_of(settings, f"i{replica}"), empty=replica == 1)
        part.on_offer(part.replica.peers[replica], offer)
    assert part.tick() is None
    parts = Parts(0)
    formed = FirstStart(parts.replica, parts.outbox)
    for empty in (False, True):
        formed.on_offer(parts.peer(1), replace_fields(offer_of(settings, "new"), empty=empty))
        assert bool(parts.take_sent()) is empty
