"""The driver: applies effects in order, never waits, answers everybody, and dies loudly."""

import math
import threading

import pytest
from msgspec import structs

from emporium.core.contracts.messages import failures
from emporium.core.net import gathering
from emporium.core.node import driver as driver_module
from emporium.core.node.driver import DriverSettings
from emporium.core.node.replica import Waiter
from emporium.core.ops import errors
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.lifecycle import Lifecycle
from emporium.core.replication.effects import (
    Call,
    CallReply,
    Effects,
    Event,
    Persist,
    Persisted,
    Pushed,
    Received,
    Reply,
    Request,
    ShutDown,
    VotedFor,
)
from emporium.core.replication.heartbeats.vital_signs import Vitals
from emporium.core.replication.messages import Envelope, Heartbeat, StaleEpoch
from tests.support.in_memory.driven_world import (
    HEARTBEAT,
    QUERY,
    World,
    answering,
    driven,
    handled,
    request,
)
from tests.support.waiting import eventually, never

# --- stepping ---


def test_effects_are_applied_in_the_order_of_their_fields() -> None:
    """Persist before send, apply before answer: the order is the protocol."""
    world = World()
    persist = Persist(voted_for=VotedFor(1, 0))
    waiter = Waiter()

    def react(events: list[object], effects: Effects) -> None:
        if not any(isinstance(event, Request) for event in events):
            return
        effects.events.append(Event("reign_begins"))
        effects.replies.append(Reply(waiter, QUERY))
        effects.calls.append(Call("catalog", 1, "token", QUERY, SYSTEM.now_ms() + 60_000))
        effects.pushes["order", 2] = [QUERY, QUERY]
        effects.activity.append("a line")
        effects.heartbeat = HEARTBEAT
        effects.to_holders.append(("holder", StaleEpoch(1)))
        effects.probe.append(2)
        effects.send.append((2, StaleEpoch(2)))
        effects.persist = persist
        effects.send_early.append((1, StaleEpoch(3)))

    world.react = react
    with driven(world) as driver:
        driver.submit(request())
        assert waiter.wait(30_000)
        eventually(lambda: len(world.steps) == 2, "the step after the journal")
    assert world.happened == [
        ("send", 1, StaleEpoch(3)),
        ("tell", "holder", StaleEpoch(1)),
        persist,
        ("send", 2, StaleEpoch(2)),
        ("probe", 2),
        HEARTBEAT,
        ("call", "catalog", 1, QUERY, True),
        ("push", "order", 2, (QUERY, QUERY)),
        "a line",
    ]
    assert world.steps[1] == [Persisted()]


def test_the_calls_of_a_step_share_a_frame() -> None:
    """So the purchases that a follower forwards wake the leader once."""
    world, frames = World(), []
    world.call = lambda *_: gathering.gather(frames.append, b"call") or frames.append([b"call"])

    def react(events: list[object], effects: Effects) -> None:
        if any(isinstance(event, Request) for event in events):
            effects.calls.extend(Call("order", 0, each, QUERY, math.inf) for each in range(3))

    world.react = react
    with driven(world) as driver:
        driver.submit(request())
        eventually(lambda: frames, "the calls")
    assert frames == [[b"call"] * 3]


def test_vitals_are_published() -> None:
    world, waiter, vitals = World(), Waiter(), Vitals("catalog", 0, 0.0, ())

    def react(events: list[object], effects: Effects) -> None:
        if any(isinstance(event, Request) for event in events):
            effects.vitals = vitals
            effects.replies.append(Reply(waiter, QUERY))

    world.react = react
    with driven(world) as driver:
        driver.submit(request())
        eventually(lambda: waiter.wait(0) or world.fatal, "the end of the step")
    assert not world.fatal
    assert world.happened == [vitals]


def test_what_comes_while_the_disk_syncs_is_one_step() -> None:
    """Group commit: one sync for all that wait."""
    world = World()
    world.disk.clear()

    def react(events: list[object], effects: Effects) -> None:
        if any(isinstance(event, Request) for event in events):
            effects.persist = Persist()

    world.react = react
    with driven(world) as driver:
        driver.submit(request())
        assert world.writing.wait(30)
        later = [request() for _ in range(20)]
        for one in later:
            driver.submit(one)
        world.disk.set()
        eventually(lambda: len(world.steps) == 4, "all steps")
    assert world.steps[1:] == [[Persisted()], later, [Persisted()]]


def test_a_sync_that_nothing_waits_for_is_no_step_of_its_own(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A follower learns of its own disk with the next event."""
    monkeypatch.setattr(driver_module, "LONGEST_WAIT_MS", 60_000.0)
    world = World()
    world.waits = False
    world.react = lambda events, effects: setattr(effects, "persist", Persist() if events else None)
    with driven(world) as driver:
        driver.submit(first := request())
        eventually(lambda: world.happened, "the sync")
        never(lambda: len(world.steps) > 1, "a step without an event", for_s=0.05)
        driver.submit(second := request())
        eventually(lambda: len(world.steps) == 2, "the next step")
    assert world.steps == [[first], [Persisted(), second]]


def test_an_event_that_nobody_waits_for_goes_with_the_next_one(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Unless somebody waits for it when a step has ended."""
    monkeypatch.setattr(driver_module, "LONGEST_WAIT_MS", 60_000.0)
    world = World()
    late = Received(Envelope("g", 1, "a", StaleEpoch(1)))
    world.unhurried = (late,)
    with driven(world) as driver:
        before = SYSTEM.now_ms()
        driver.submit(late)
        after = SYSTEM.now_ms()
        never(lambda: bool(world.steps), "a step for it alone", for_s=0.05)
        driver.submit(first := request())
        eventually(lambda: bool(world.steps), "the step")
        driver.status()  # so the step is over
        driver.submit(late)
        world.unhurried = ()
        driver.status()
        eventually(lambda: len(world.steps) == 2, "the step that somebody waits for now")
    assert world.steps == [[late, first], [late]]
    assert before <= world.steps[0][0].arrived <= after


def test_a_status_needs_no_step(monkeypatch):
    """The gauges ask for it several times a second."""
    monkeypatch.setattr(driver_module, "LONGEST_WAIT_MS", 60_000.0)
    world, steps = World(), []
    world.react = lambda events, _effects: steps.append(events)
    with driven(world) as driver:
        eventually(lambda: steps, "the first step")
        assert [driver.status(may_block=n < 10) for n in range(20)] == [world.seen] * 20
    assert len(steps) == 1


def test_a_stuck_status_does_not_block_its_caller(monkeypatch):
    """A status may read a hung disk, and a health check must still end."""
    world, disk = World(), threading.Event()
    with driven(world) as driver:
        assert driver.status()
        monkeypatch.setattr(world, "status", lambda: {"read": disk.wait(5)})
        assert driver.status(timeout_s=0.01) == {}
        disk.set()


def test_an_event_that_can_wait_does_not_overtake_a_queued_one():
    """A peer's last heartbeat must be the one that counts."""
    world, disk = World(), threading.Event()
    first, last = (Received(Envelope("g", 1, "a", StaleEpoch(n))) for n in (1, 2))
    world.unhurried = (last,)
    world.react = lambda events, _effects: events and disk.wait(5)
    with driven(world) as driver:
        driver.submit(request())
        eventually(lambda: world.steps, "a slow step")
        driver.submit(first)
        driver.submit(last)
        disk.set()
        eventually(lambda: world.steps[1:], "the next step")
    assert world.steps[1] == [first, last]


def test_an_error_in_a_status_ends_the_process():
    """A status reads the journal, like a step."""
    world = World()
    with driven(world) as driver:
        assert driver.status()
        world.seen = None
        assert driver.status(timeout_s=0.01) == {}
        eventually(lambda: world.fatal, "the end")
        world.seen = {}


def test_a_node_that_persists_for_ever_does_not_starve_the_queue() -> None:
    """Every second step takes what waits."""
    world = World()
    world.react = lambda _events, effects: setattr(effects, "persist", Persist())
    with driven(world) as driver:
        one = request()
        driver.submit(one)
        eventually(lambda: any(one in step for step in world.steps), "the request's step")


@pytest.mark.parametrize(
    ("leading", "failure_timeout_ms", "repeats"),
    [(True, 60_000.0, True), (False, 60_000.0, False), (True, 0.0, False)],
)
def test_a_leaders_heartbeats_go_on_while_its_disk_stands_still(
    leading: bool,
    failure_timeout_ms: float,
    repeats: bool,
) -> None:
    """Until another one is to lead."""
    world, last = World(), structs.replace(HEARTBEAT, leading=leading)
    world.disk.clear()

    def react(events: list[object], effects: Effects) -> None:
        effects.heartbeat = None if events else last
        effects.persist = Persist() if events else None

    world.react = react
    with driven(world, DriverSettings(1, 5.0, failure_timeout_ms)) as driver:
        eventually(lambda: last in world.happened, "a heartbeat")
        driver.submit(request())
        assert world.writing.wait(30)
        world.happened.clear()
        if not repeats:
            never(lambda: world.happened, "one more", for_s=0.05)
            return
        eventually(lambda: len(world.happened) >= 3, "more of them")
        for each in world.happened[:3]:
            assert isinstance(each, Heartbeat)
            assert each.clock > 0  # the others compare it with theirs
            assert structs.replace(each, clock=last.clock) == last


def test_the_node_is_stepped_when_it_wants_to_wake() -> None:
    """Timers are the node's own."""
    world = World()
    woken = threading.Event()
    due = SYSTEM.now_ms() + 20

    def react(_events: list[object], _effects: Effects) -> None:
        if SYSTEM.now_ms() >= due:
            woken.set()
            world.wake = math.inf

    world.react = react
    world.wake = due
    with driven(world):
        assert woken.wait(30)


def test_the_clock_is_read_after_the_requests_were_taken() -> None:
    """Else a read could meet a lease that was over when it arrived (PROTOCOL 1.11)."""
    times: list[float] = []

    class Timed(World):
        def step(self, events: list[object], now_ms: float, clock_ms: int) -> Effects:
            times.extend([now_ms] * bool(events))
            return super().step(events, now_ms, clock_ms)

    with driven(world := Timed()) as driver:
        driver.status()  # it waits for the next event from here on
        submitted = SYSTEM.now_ms()
        driver.submit(request())
        eventually(lambda: bool(world.steps), "the step")
    assert times[0] >= submitted


def test_calls_are_answered_once_by_reply_or_deadline() -> None:
    """The service learns of each call's end: an answer, no answer any more, or the time."""
    world = World()
    deadlines = {"quick": 60_000.0, "slow": 20.0}
    asked = {"first": True}

    def ends() -> list[CallReply]:
        return [event for step in world.steps for event in step if isinstance(event, CallReply)]

    def react(_events: list[object], effects: Effects) -> None:
        if asked.pop("first", False):
            for correlation_id, left in deadlines.items():
                call = Call("catalog", 0, correlation_id, QUERY, SYSTEM.now_ms() + left)
                effects.calls.append(call)

    world.react = react
    with driven(world) as driver:
        driver.submit(ShutDown())
        eventually(lambda: len(world.dones) == 2, "both calls")
        world.dones[0](QUERY, {})
        world.dones[0](QUERY, {})
        eventually(lambda: len(ends()) == 2, "both ends")
        world.dones[1](QUERY, {})
        never(lambda: len(ends()) > 2, "a third end", for_s=0.1)
    assert {each.correlation_id: each.payload for each in ends()} == {"quick": QUERY, "slow": None}


def test_a_full_queue_refuses_requests_first_and_messages_later(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Requests can be refused honestly; messages are repeated by the core; the rest gets in."""
    monkeypatch.setattr(driver_module, "QUEUE_REQUESTS", 2)
    monkeypatch.setattr(driver_module, "QUEUE_MESSAGES", 4)
    world = World()
    world.disk.clear()
    world.react = lambda events, effects: setattr(effects, "persist", Persist() if events else None)
    message = Received(Envelope("g", 1, "a", StaleEpoch(1)))
    with driven(world) as driver:
        driver.submit(ShutDown())
        assert world.writing.wait(30)
        assert [driver.submit(request()) for _ in range(4)] == [True, True, True, False]
        assert [driver.submit(message) for _ in range(3)] == [True, True, False]
        assert driver.submit(ShutDown())
        assert driver.refused == 2


def test_a_full_disk_ends_the_process_with_one_sentence() -> None:
    """Nothing is sent after a failed write (PROTOCOL 1.7, 5.3)."""
    world = World()
    world.failure = errors.DiskFull("no space is left for the journal")

    def react(events: list[object], effects: Effects) -> None:
        if events:
            effects.persist = Persist()
            effects.send.append((1, StaleEpoch(1)))

    world.react = react
    with driven(world) as driver:
        driver.submit(ShutDown())
        eventually(lambda: world.fatal, "the end")
        [(reason, code)] = world.fatal
        assert reason.startswith(errors.DiskFull.title)
        assert code == 3
        assert not driver.submit(ShutDown())
        assert driver.status() == {}
    assert world.happened == []


def test_a_core_that_raises_ends_the_process() -> None:
    """An impossible state is never stepped over."""
    world = World()

    def react(events: list[object], _effects: Effects) -> None:
        if events:
            raise RuntimeError("no transition from leading to empty")

    world.react = react
    with driven(world) as driver:
        driver.submit(ShutDown())
        eventually(lambda: world.fatal, "the end")
    assert world.fatal == [("RuntimeError: no transition from leading to empty", 3)]


def test_the_age_of_the_last_step_grows_while_the_disk_is_stuck() -> None:
    """Liveness sees a driver that doesn't come back."""
    world = World()
    world.disk.clear()
    world.react = lambda events, effects: setattr(effects, "persist", Persist() if events else None)
    with driven(world) as driver:
        driver.submit(ShutDown())
        assert world.writing.wait(30)
        eventually(lambda: driver.step_age_ms > 100, "age")
        assert driver.status(timeout_s=0.01) == {}
        world.disk.set()
        eventually(lambda: driver.step_age_ms < 100, "a step")


# --- asking ---


def test_asking_gives_the_answer_and_the_timings() -> None:
    """The replica's own time is added under its role."""
    world = World()
    world.react = answering
    with handled(world) as handle:
        answer, timings = handle.ask(QUERY, 30_000)
        assert answer == QUERY
        assert timings.keys() == {"order", "catalog"}


@pytest.mark.parametrize(
    ("answer", "error"),
    [
        (failures.NotLeader(1, 2), errors.Misdirected),
        (failures.Overloaded(50), errors.Overloaded),
        (failures.OutcomeUnknown("id"), errors.OutcomeUnknown),
        (failures.Unavailable("no majority"), errors.NotServing),
        (failures.Malformed("item", "too long"), errors.BadRequest),
    ],
)
def test_failures_are_raised_as_their_errors(
    answer: object, error: type[errors.EmporiumError]
) -> None:
    """Adapters see one tree of errors."""
    world = World()

    def react(events: list[object], effects: Effects) -> None:
        for event in events:
            if isinstance(event, Request):
                effects.replies.append(Reply(event.correlation_id, answer))

    world.react = react
    with handled(world) as handle, pytest.raises(error):
        handle.ask(QUERY, 30_000)


def test_a_deadline_is_unknown_for_a_write_and_timed_out_for_a_read() -> None:
    """A request id means that the outcome matters."""
    with handled(World()) as handle:
        with pytest.raises(errors.TimedOut):
            handle.ask(QUERY, 1)
        with pytest.raises(errors.OutcomeUnknown) as caught:
            handle.ask(QUERY, 1, "request-1")
        assert caught.value.request_id == "request-1"


def test_waiting_threads_are_bounded() -> None:
    """Two threads always stay free to say that the others wait (PROTOCOL 5.1)."""
    world = World()
    held: list[Request] = []
    world.react = lambda events, _effects: held.extend(e for e in events if isinstance(e, Request))
    with handled(world, threads=4) as handle:
        results: list[object] = []
        threads = [
            threading.Thread(target=lambda: results.append(handle.ask(QUERY, 60_000)[0]))
            for _ in range(2)
        ]
        for thread in threads:
            thread.start()
        eventually(lambda: len(held) == 2, "two that wait")
        with pytest.raises(errors.Overloaded) as caught:
            handle.ask(QUERY, 60_000)
        assert caught.value.retry_after_ms > 0
        for one in held:
            one.correlation_id.answer(QUERY, ())  # type: ignore[attr-defined]
        for thread in threads:
            thread.join(30)
        assert results == [QUERY, QUERY]


# --- fault hooks and the graceful shutdown ---


def test_a_replica_that_starts_is_not_called_shut_down() -> None:
    """Opening the journal or looking for peers may take long."""
    with handled(World()) as handle:
        assemble, seen = handle._assemble, list[object]()

        def slowly() -> object:
            seen.extend((handle.unready(), handle.status()["starting"]))
            with pytest.raises(errors.NotServing, match="starting"):
                handle.ask(QUERY, 1000)
            handle.require_started()  # a fault hook waits for so short a phase
            return assemble()

        handle._assemble = slowly
        handle.shutdown()
        handle.start()
        assert seen == ["starting", "starting"]
        assert "starting" not in handle.status()


def test_shutdown_ends_waiting_requests_and_refuses_new_ones_until_recover() -> None:
    """Who waited is told that the outcome isn't known; the port goes first."""
    world = World()
    with handled(world) as handle:
        ends: list[object] = []

        def wait(request_id: str) -> None:
            try:
                handle.ask(QUERY, 60_000, request_id)
            except errors.ServiceError as error:
                ends.append(type(error))

        threads = [threading.Thread(target=wait, args=(name,)) for name in ("", "request-1")]
        for thread in threads:
            thread.start()
        eventually(lambda: sum(map(len, world.steps)) == 2, "two that wait")
        handle.shutdown()
        for thread in threads:
            thread.join(30)
        assert set(ends) == {errors.Abandoned, errors.OutcomeUnknown}
        assert world.happened == ["port closed", "port closed", "folder closed"]
        assert (handle.up, handle.serving, handle.unready()) == (False, False, "shut down")
        assert handle.step_age_ms() == 0
        with pytest.raises(errors.NotServing):
            handle.ask(QUERY, 1000)
        handle.shutdown()
        world.react = answering
        handle.recover(30_000)
        assert handle.ask(QUERY, 30_000)[0] == QUERY


def test_recover_that_takes_too_long_is_an_error() -> None:
    """The route answers only when the replica serves, or that it doesn't."""
    world = World()
    world.seen["serving"] = False
    with handled(world) as handle:
        with pytest.raises(errors.NotServing):
            handle.recover(30)
        assert "majority" in handle.unready()
        world.seen.update(serving=True, voter=False)
        assert "learner" in handle.unready()
        world.seen.update(voter=True, awaited="frontend-1")
        assert "frontend-1" in handle.unready()
        world.seen["awaited"] = ""
        assert handle.unready() == ""


def test_leaving_waits_until_the_leader_is_given_away() -> None:
    """At SIGTERM, and no longer than allowed."""
    world = World()

    def react(events: list[object], _effects: Effects) -> None:
        if ShutDown() in events:
            world.seen["leading"] = False

    with handled(world) as handle:
        handle.leave(timeout_ms=30)  # nobody takes it
        assert world.seen["leading"]
        world.react = react
        handle.leave(10_000)
        assert not world.seen["leading"]
    handle.leave()  # nothing to do any more


@pytest.mark.parametrize("raises", [False, True])
def test_a_stop_writes_its_snapshot_after_closing_the_port_unless_a_step_has_failed(raises):
    """Peers detect the stop at once. A half-applied entry must not reach the disk."""
    world = World()

    def react(events, _effects):
        if ShutDown() in events:
            if raises:
                raise RuntimeError("an impossible state")
            world.seen["leading"] = False

    world.react = react
    with handled(world) as handle:
        handle.leave(10_000)
    assert world.happened[0] == "port closed"
    assert ("snapshot" in world.happened) != raises


def test_parts_say_good_bye_once_and_one_that_fails_keeps_no_other_from_it() -> None:
    """The order: leave as registered, stop in reverse."""
    said: list[str] = []
    process = Lifecycle()
    process.on_leave(lambda: said.append("leave 1"))
    process.on_leave(lambda: 1 / 0)
    process.on_leave(lambda: said.append("leave 2"))
    process.on_stop(lambda: said.append("stop 1"))
    process.on_stop(lambda: said.append("stop 2"))
    leaving = [process.shutting_down]
    for _ in range(2):
        process.leave()
        leaving.append(process.shutting_down)
        process.stop()
    assert leaving == [False, True, True]
    assert said == ["leave 1", "leave 2", "stop 2", "stop 1"]


def test_a_flood_of_notes_is_counted_and_not_all_written(caplog: pytest.LogCaptureFixture) -> None:
    """A peer of another group must not fill the log."""
    world = World()

    def react(events: list[object], effects: Effects) -> None:
        if events:
            effects.events.extend(Event("stranger_refused", f"id {n}") for n in range(100))

    world.react = react
    with caplog.at_level("INFO", "emporium"), driven(world) as driver:
        driver.submit(ShutDown())
        eventually(lambda: world.steps, "the step")
        eventually(lambda: caplog.text.count("stranger refused") == 11, "ten lines and one")
        never(lambda: caplog.text.count("stranger refused") > 11, "more lines", for_s=0.05)


def test_large_events_get_their_own_steps(monkeypatch):
    """Small requests overtake them, but pushes stay in order."""
    world = World()
    world.disk.clear()
    world.react = lambda events, effects: setattr(
        effects, "persist", Persist() if first in events else None
    )
    first, large, small = request(), request(), request()
    pushes = [Pushed("order", 0, (number,)) for number in range(2)]
    with driven(world) as driver:
        driver.submit(first)
        assert world.writing.wait(30)
        for event, size in ((large, 200_000), (pushes[0], 200_000), (pushes[1], 50), (small, 50)):
            monkeypatch.setattr(driver_module, "frame_bytes", lambda size=size: size)
            assert driver.submit(event)
        world.disk.set()
        eventually(lambda: any(pushes[1] in step for step in world.steps), "the last push")
    assert world.steps[2:] == [[small, large], [pushes[0]], [pushes[1]]]
