"""The event feed over fake order replicas. The tests run the watcher's rounds themselves."""

import json
from unittest.mock import patch

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import LedgerLength, LedgerPart
from emporium.core.contracts.messages.events import ItemBatch, ItemState, Line, OrderChange
from emporium.core.contracts.messages.failures import LevelTooLow, Unavailable
from emporium.core.contracts.messages.ledger_rows import LedgerRows
from emporium.core.contracts.messages.shop_requests import (
    AwaitFeed,
    CursorInvalid,
    FeedEntry,
    FeedPage,
    ReadFeed,
)
from emporium.core.contracts.rules.extended import with_extended
from emporium.core.ledger import event_keys
from emporium.core.ops import errors
from emporium.core.ops.coroutines import run_blocking
from emporium.roles.frontend.events.cursors import Cursor, CursorGone
from emporium.roles.frontend.events.feed import EventFeed
from emporium.roles.frontend.events.source import RELAYED_WAIT_MS, FeedSource
from emporium.roles.frontend.routing.view import ObservedLeader
from tests.support.in_memory.frontend import OPERATOR, make_frontend
from tests.support.in_memory.loop_server import Loop
from tests.support.in_memory.wired_shop import WiredShop, cart, edit

ITEMS = tuple(ItemState(name, name, "", 100, 5) for name in "ab")
HOLD = OrderChange(1, "held", "", "buy", "ada", 1_000, 61_000, (Line("a", 2, 100),))
CHAIN = "a" * 32
END = Cursor(1, CHAIN)


class Bench:
    """A frontend whose order replicas return one entry per page."""

    def __init__(self, loop):
        self.loop, self.polls = loop, {}
        self.changes = [ItemBatch("baseline", ITEMS)]
        self.failure = None
        self.hint = LedgerLength(1)
        self.frontend = make_frontend(request_timeout_ms=500)
        self.frontend.connections.rule = self._respond
        self.calls = self.frontend.connections.calls
        self.feed = EventFeed(FeedSource(self.frontend.cluster, 200, 200), 3, 0)
        self.watcher = self.feed.watcher

    def _respond(self, role, replica, request):
        if role == "catalog":
            return self.frontend.store(role, replica, request)
        if isinstance(request, AwaitFeed):
            return self.hint
        at = request.position
        entries = tuple(FeedEntry(at + 1, at * 1_000, each) for each in self.changes[at : at + 1])
        return self.failure or FeedPage(entries, at + len(entries), CHAIN, len(self.changes))

    def get(self, **query):
        return self.frontend.client.get("/v1/events", query_string=query, headers=OPERATOR)

    def park(self):
        """Start a request on the event loop, and return its poll once it waits."""
        with patch.object(self.watcher, "add", wraps=self.watcher.add) as add:
            task = self.loop.start(self.feed.respond(END, 60_000))
            self.loop.until(lambda: add.called or task.done())
        if task.done():
            pytest.fail(f"the request did not wait: {task.result()}")
        poll = add.call_args.args[0]
        self.polls[poll] = task
        return poll

    def resume(self, poll):
        poll.end()
        return json.loads(self.loop.finish(self.polls[poll]))


@pytest.fixture
def bench():
    """A feed that has only its baseline."""
    with Loop() as loop:
        yield Bench(loop)


def test_the_feed_starts_with_one_created_event_for_each_initial_item(bench):
    """An absent, empty or zero cursor starts at the baseline."""
    events = bench.get().json["events"]
    assert [(each["type"], each["item"]["item"]) for each in events] == [
        ("item.created", "a"),
        ("item.created", "b"),
    ]
    assert events[0]["id"] != events[1]["id"]
    assert bench.get(after="").json["events"] == bench.get(after="0").json["events"] == events


def test_the_cursor_at_the_end_returns_an_empty_page_until_the_next_event(bench):
    cursor = bench.get().json["next"]
    assert bench.get(after=cursor).json == {"events": [], "next": cursor}
    bench.changes.append(HOLD)
    (event,) = bench.get(after=cursor, wait="0.5").json["events"]
    assert (event["type"], event["previous_state"]) == ("order.held", None)
    assert event["order"]["total"] == 200
    assert event["order"]["expires_at"] == "1970-01-01T00:01:01.000Z"


def test_a_feed_without_initial_items_still_returns_the_later_events(bench):
    bench.changes = [ItemBatch("baseline", ()), ItemBatch("created", ITEMS)]
    assert len(bench.get().json["events"]) == 2


def _wire(bench, shop):
    """Let `shop` respond in place of the fake order replicas."""
    fake = bench.frontend.connections.rule
    bench.frontend.connections.rule = lambda role, replica, request: (
        shop.ask(request) if role == "order" else fake(role, replica, request)
    )


def test_an_order_event_has_the_ordered_items_apart_from_the_used_items(bench):
    with_hall = replace(HOLD, lines=(*HOLD.lines, Line("b", 2, 0)))
    bench.changes = [with_extended(with_hall, used=((0, 1, 2),))]
    (order,) = (each["order"] for each in bench.get().json["events"])
    assert [(line["item"], line["quantity"]) for line in order["lines"]] == [("a", 2)]
    assert (order["item"], order["used"]) == ("a", [{"item": "b", "quantity": 2}])


@pytest.mark.parametrize("state", ["cancelled", "expired"])
def test_a_replaced_order_is_reported_neither_as_cancelled_nor_as_expired(bench, state):
    """A consumer would refund all its units."""
    released = replace(HOLD, state=state, previous="held")
    for change, kind in ((released, state), (with_extended(released, replaced_by=2), "replaced")):
        bench.changes = [change]
        assert [each["type"] for each in bench.get().json["events"]] == [f"order.{kind}"]


def test_reading_from_the_end_of_the_feed_returns_no_events_and_a_cursor_for_new_events(bench):
    _wire(bench, shop := WiredShop())
    for price in range(1, 300):
        shop.operate(edit("a", price=price))
    end = bench.get(after="end", wait=60).json
    second_page = bench.get(after=bench.get().json["next"]).json
    assert second_page["events"]
    assert end == {"events": [], "next": second_page["next"]}
    shop.ask(cart(("a", 1)))
    assert [each["order"]["number"] for each in bench.get(after=end["next"]).json["events"]] == [1]


def test_reading_from_the_end_of_the_feed_gets_503_while_the_order_group_lacks_a_committed_write(
    bench,
):
    _wire(bench, shop := WiredShop())
    shop.lost = (LedgerPart, LedgerRows)
    shop.operate(edit("a", price=7))
    assert bench.get(after="end").status_code == 503
    shop.lost = ()
    shop.wait(5_000)
    assert bench.get(after=bench.get(after="end").json["next"]).json["events"] == []
    assert bench.get().json["events"][-1]["item"]["price"] == 7


def test_reading_from_the_end_of_the_feed_gets_503_until_the_initial_items_are_recorded(bench):
    """A cursor from before the baseline would replay the feed, or get 410."""
    _wire(bench, WiredShop())
    with patch.object(event_keys, "BASELINE_END", "not recorded"):
        assert bench.get(after="end").status_code == 503


def test_reading_from_the_end_of_the_feed_is_rejected_below_feature_level_6(bench):
    """The consumer must get an error instead of a replay of the feed."""
    _wire(bench, shop := WiredShop(level=5))
    ask = shop.ask
    shop.ask = lambda query: ask(query) if query.min_level <= 5 else LevelTooLow(query.min_level)
    assert bench.get(after="end").json["type"].endswith(":feature-not-enabled")


def test_a_malformed_parameter_gets_400_with_its_name_and_no_replica_is_called(bench):
    malformed = {
        "after": (
            *("x", "1", "-1", str(END)[:-1], f"{END}\n", f"{'9' * 30}-{CHAIN}", f"0-{CHAIN}"),
            *("END", "end\n", "end0", "0end"),
        ),
        "wait": ("", "-1", "60.1", "nan", "inf", "1e999", "5s"),
        "limit": ("1",),
    }
    for field, values in malformed.items():
        for value in values:
            response = bench.get(**{field: value})
            assert (response.status_code, response.json["field"]) == (400, field), value
    assert not bench.calls


@pytest.mark.parametrize(("wait", "ms"), [("0.5", 500), ("30", 30_000), ("60", 30_000)])
def test_the_wait_of_a_long_poll_is_capped_at_30_seconds(bench, wait, ms):
    """After 60 s of silence, nginx marks the frontend as failed."""
    empty = b'{"events": [], "next": "0"}'
    with patch.object(EventFeed, "respond", return_value=empty) as respond:
        assert bench.get(wait=wait).status_code == 200
    assert respond.call_args.args[-1] == ms


def test_the_feed_is_rejected_below_feature_level_3(bench):
    bench.failure = LevelTooLow(3)
    assert bench.get(wait=5).json["type"].endswith(":feature-not-enabled")


def test_long_polls_at_one_cursor_share_replica_reads_and_no_read_is_made_once_they_end(bench):
    """Later polls at a watched cursor need no read of their own."""
    polls = [bench.park() for _ in range(3)]
    bench.changes.append(HOLD)
    bench.watcher.tick()
    assert [len(bench.resume(poll)["events"]) for poll in polls] == [1, 1, 1]
    bench.watcher.tick()
    assert [type(request) for *_, request in bench.calls] == [ReadFeed, AwaitFeed, ReadFeed]


def test_a_long_poll_does_not_rely_on_a_follower_that_relays_to_the_leader(bench):
    """The leader does not know of that wait, so it records new orders late."""
    cluster = bench.frontend.cluster
    with patch.object(cluster, "leader", return_value=ObservedLeader(0, 1, via=1)):
        FeedSource(cluster, 200, 200).await_growth(1, 500)
    assert [request for *_, request in bench.calls] == [AwaitFeed(1, RELAYED_WAIT_MS)]


@pytest.mark.parametrize("hint", [LedgerLength(0), LedgerLength(1), LedgerLength(9), None])
def test_a_wrong_or_missing_feed_length_hint_neither_ends_a_long_poll_nor_hides_events(bench, hint):
    """Only the linearizable read decides."""
    bench.hint = hint
    poll = bench.park()
    bench.watcher.tick()
    assert bench.watcher.waiting == 1
    bench.changes.append(HOLD)
    bench.watcher.tick()
    assert bench.watcher.waiting == 0
    assert bench.resume(poll)["events"]


def test_in_an_outage_a_long_poll_gets_an_empty_page_only_if_it_was_known_to_be_caught_up(bench):
    """An empty page must mean that the consumer has caught up."""
    early = bench.park()
    bench.failure = Unavailable("no leader")
    late = bench.park()
    bench.watcher.tick()
    assert bench.watcher.waiting == 2
    assert bench.resume(early) == {"events": [], "next": str(END)}
    with pytest.raises(errors.NotServing):
        bench.resume(late)


def test_an_invalidated_cursor_ends_a_waiting_poll_with_cursor_gone(bench):
    """A restore invalidates cursors. The client gets 410."""
    poll = bench.park()
    bench.failure = CursorInvalid()
    bench.watcher.tick()
    assert bench.watcher.waiting == 0
    with pytest.raises(CursorGone):
        bench.resume(poll)


def test_a_long_poll_over_the_limit_is_rejected_unless_it_has_events_to_return_at_once(bench):
    """An ended poll frees its slot."""
    polls = [bench.park() for _ in range(3)]
    with pytest.raises(errors.Overloaded):
        bench.park()
    assert json.loads(run_blocking(bench.feed.respond(Cursor(), 60_000)))["events"]
    polls[0].end()
    bench.park()


def test_shutdown_ends_polls_and_rejects_new_polls(bench):
    """The rejection sends consumers to another frontend."""
    bench.park()
    bench.watcher.close()
    assert bench.watcher.waiting == 0
    with pytest.raises(errors.NotServing):
        bench.park()


def test_a_poll_without_an_event_loop_returns_an_empty_page_after_its_wait(bench):
    assert json.loads(run_blocking(bench.feed.respond(END, 1))) == {"events": [], "next": str(END)}
    assert bench.watcher.waiting == 0


def test_polls_that_arrive_together_at_one_cursor_share_a_read(bench, monkeypatch):
    """They arrive during another read, which may predate a write that they know of."""
    monkeypatch.setattr("emporium.core.http.overload.shared_reads.MAX_WAIT_MS", 60_000)
    connections = bench.frontend.connections
    bench.changes.append(HOLD)
    connections.held = []
    tasks = [bench.loop.start(bench.feed.respond(END, 60_000)) for _ in range(50)]
    bench.loop.until(lambda: connections.held)
    held, connections.held = connections.held, None
    for done in held:
        done()
    assert len({bench.loop.finish(task) for task in tasks}) == 1
    assert len(bench.calls) == 2
