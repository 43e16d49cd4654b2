"""Round-trip times measured from vitals, between processes with unrelated clocks (PROTOCOL 2.6)."""

from emporium.core.replication.heartbeats.links import MAX_PEERS, Links
from emporium.core.replication.heartbeats.vital_signs import UNREACHABLE, Vitals

A, B = ("order", 0), ("catalog", 1)
B_AHEAD_MS = 1e6


class Pair:
    """Two processes that exchange vitals."""

    def __init__(self):
        self.a, self.b, self.now = Links(A, 1_000.0), Links(B, 1_000.0), 0.0

    def exchange(self, times=1, there=5.0, back=5.0):
        """Each end reports once per 500 ms. A delay of None loses the report."""
        for _ in range(times):
            vitals = Vitals(*A, self.now, self.a.report(self.now))
            if there is not None:
                self.b.observe(vitals, self.now + there + B_AHEAD_MS)
            sent = self.now + 250 + B_AHEAD_MS
            vitals = Vitals(*B, sent, self.b.report(sent))
            if back is not None:
                self.a.observe(vitals, self.now + 250 + back)
            self.now += 500
        return self.a.round_trip_ms(B, self.now)


def test_the_round_trip_time_excludes_the_time_that_the_peer_waited_before_replying():
    """The peer holds the echo for almost 250 ms."""
    assert Pair().exchange(there=3.0, back=8.0) == 11.0


def test_the_round_trip_time_rises_only_after_four_slow_samples_and_falls_after_one_fast_sample():
    """The result is the minimum of the recent samples."""
    pair = Pair()
    pair.exchange()
    assert [pair.exchange(there=200.0) for _ in range(4)] == [10.0, 10.0, 10.0, 205.0]
    assert pair.exchange() == 10.0


def test_a_link_that_loses_only_outgoing_messages_is_unreachable():
    """A few lost reports are tolerated."""
    pair = Pair()
    pair.exchange(2)
    assert pair.exchange(3, there=None) == 10.0
    assert pair.exchange(2, there=None) == UNREACHABLE
    assert pair.a.one_way(B, pair.now)
    assert pair.exchange() == 10.0


def test_a_peer_heard_again_after_a_silence_counts_as_reachable_before_a_round_trip_completes():
    """A restarted replica must not have to wait for a round trip."""
    pair = Pair()
    pair.exchange()
    pair.exchange(6, there=None)
    assert pair.exchange(5, there=None, back=None) == UNREACHABLE
    assert not pair.a.one_way(B, pair.now)
    assert pair.exchange(there=None) == 10.0


def test_a_restarted_process_measures_no_round_trip_from_a_reply_to_its_previous_run():
    """The previous process had a different clock."""
    pair = Pair()
    pair.exchange()
    pair.a, pair.now = Links(A, 1_000.0), 600.0
    assert pair.exchange(there=None, back=100.0) == 0.0


def test_the_link_table_is_bounded_and_forgets_departed_peers():
    """Frontends come and go."""
    links = Links(A, 1_000.0)
    for number in range(MAX_PEERS + 5):
        links.observe(Vitals("frontend", number, 0.0, ()), 0.0)
    assert len(links.report(1.0)) == MAX_PEERS
    assert links.report(60_000.0) == ()
