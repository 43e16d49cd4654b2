"""What a peer may send that has proved who it is, and is broken: no node ends by it.

A fixed budget; with FUZZ_MINUTES in the environment (as under `make fuzz`) it goes on with new
seeds for so long. A failure names its seed: FUZZ_SEED begins there.

A leader is believed in what it says of the log: entries that contradict ours, or a snapshot that
can't be read, end the replica that would have to go on from them, by rule. After such a word those
errors are no failures here.
"""

import os
import time
from collections.abc import Iterator
from random import Random

import pytest

from emporium.core.contracts.messages.catalog_requests import (
    ChangeItem,
    ForwardChange,
    RegisterOrders,
    RequestTake,
)
from emporium.core.ledger.json_text import BadState
from emporium.core.net import frames
from emporium.core.net.frames import FrameError
from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication.log.log import LogBroken
from emporium.core.replication.states import InvariantError
from emporium.core.replication.wire import Unsupported
from tests.fuzz.group import Group, Member
from tests.fuzz.messages import Odd
from tests.support.in_memory.catalog_data import DATA
from tests.support.sampling import sampled

SEED = int(os.environ.get("FUZZ_SEED", "1"))
MINUTES = float(os.environ.get("FUZZ_MINUTES", "0"))
SEEDS = 12
MESSAGES = 400
OF_THE_LOG = (m.Append, m.LogEntries, m.StatePart, m.ShowBootstrapEntry)
BY_RULE = (LogBroken, InvariantError, BadState, Unsupported)
HOLDERS = (m.Renew, m.Invalidated, m.ReturnLease)


def seeds() -> Iterator[int]:
    """A few, or as many as there is time for."""
    end = time.monotonic() + MINUTES * 20  # three tests share the time
    seed = SEED
    while seed < SEED + SEEDS or time.monotonic() < end:
        yield seed
        seed += 1


@pytest.mark.full
@pytest.mark.parametrize(("role", "data"), sampled([("catalog", DATA), ("order", "")]))
def test_no_message_of_a_broken_peer_ends_a_node(role: str, data: str) -> None:
    """Wrong types where anything may stand, huge numbers, other groups, strangers' ids."""
    for seed in seeds():
        group, random = Group(role, data), Random(seed)
        odd = Odd(random)
        member, believed = random.choice(group.members), False
        for _ in range(MESSAGES):
            event = event_of(odd, member, group.now)
            if isinstance(event, fx.Received):
                believed |= isinstance(event.envelope.message, OF_THE_LOG)
            try:
                member.step([event], group.now)
                group.now += random.choice((0.0, 1.0, 50.0, 300.0))
                member.step([], group.now)
            except Exception as error:
                if isinstance(event, fx.Seen) and isinstance(error, Unsupported):
                    break  # the catalog announced a feature level of a newer release
                if believed and isinstance(error, BY_RULE):
                    break
                raise AssertionError(f"FUZZ_SEED={seed} ({role}): {event}") from error


@pytest.mark.full
def test_every_command_that_a_request_appends_can_be_applied():
    """Otherwise one request would stop every replica."""
    kinds = (ChangeItem, ForwardChange, RegisterOrders, RequestTake)
    for seed in seeds():
        group, odd = Group("catalog", DATA), Odd(Random(seed))
        leader = next(each for each in group.members if each.core.replica.leading)
        before = leader.core.replica.applied
        for _ in range(MESSAGES // 4):
            record = odd.record(kinds)
            events = [
                fx.Request(object(), record, group.now + 100),
                fx.Pushed("order", 0, (record,)),
            ]
            leader.step(events, group.now)
        for _ in range(100):
            group.turn()
        assert before < leader.core.replica.applied == leader.core.replica.log.last_index, seed


def event_of(odd: Odd, member: Member, now: float) -> object:
    """A message as the transport hands it on."""
    random = odd.random
    payload = odd.record() if random.random() < 0.8 else odd.plain()
    if isinstance(payload, HOLDERS):
        return fx.FromLeaseHolder(payload)
    if isinstance(payload, m.Nominate):
        return fx.Nominated(payload.replica, payload.epoch)
    if isinstance(payload, m.Heartbeat) and random.random() < 0.5:
        return fx.Seen(payload)
    if random.random() < 0.5:
        return fx.Request(object(), payload, now + random.choice((0.0, 100.0, 1e300, -1e300)))
    sender = random.choice((0, 1, 2, 7, -1))
    name = random.choice((member.core.replica.group, member.core.replica.group, "", "another"))
    return fx.Received(m.Envelope(name, sender, f"life-{max(sender, 0)}", payload))


@pytest.mark.full
def test_whatever_is_decoded_can_be_sent_and_kept() -> None:
    """No surrogate, no NaN, no number beyond 64 bits comes through the decoder; nothing but
    FrameError comes out of it."""
    for seed in seeds():
        random = Random(seed)
        odd = Odd(random)
        for _ in range(MESSAGES):
            record = odd.record()
            if record is None:
                continue
            body = damaged(frames.pack(record), random)
            try:
                again = frames.unpack(body)
            except FrameError:
                continue
            assert frames.unpack(frames.pack(again)) == again, f"FUZZ_SEED={seed}: {body!r}"


DAMAGE = (
    b"\\ud800",
    b"NaN",
    b"Infinity",
    b"1e999",
    b"9" * 30,
    b"-",
    b"[",
    b'"',
    b"\xed\xa0\x80",
    b"null",
)


def damaged(body: bytes, random: Random) -> bytes:
    """The same text with something else in a place or two."""
    for _ in range(random.randrange(3)):
        at = random.randrange(len(body))
        body = body[:at] + random.choice(DAMAGE) + body[at + random.randrange(4) :]
    return body
