"""What one frontend measures, and what all of them together know of the store's sales."""

import contextlib

import pytest

from emporium.core.contracts.messages.frontend_reports import SalesSecond
from emporium.core.ops.clock import ManualClock
from emporium.core.ops.errors import BadRequest, NotServing, OutcomeUnknown
from emporium.roles.frontend.monitor.latencies import LAST_BUCKET, bucket_of, percentile
from emporium.roles.frontend.monitor.sales_meter import (
    DENSE_MS,
    FAILED_MS,
    KEPT_SECONDS,
    SalesMeter,
)
from emporium.roles.frontend.monitor.sales_record import Gap, SalesRecord

T = 1_700_000_000_000  # the manual clock's first time: the beginning of a second


def buy(
    meter: SalesMeter, clock: ManualClock, took_ms: float, error: Exception | None = None
) -> None:
    """A purchase that takes so long, and perhaps fails."""
    with contextlib.suppress(NotServing, BadRequest), meter.purchase():
        clock.advance(took_ms)
        if error is not None:
            raise error


def test_the_counts_and_latencies_of_a_second_are_reported_once_it_has_ended() -> None:
    clock = ManualClock()
    meter = SalesMeter(clock)
    for took in (10, 10, 80):
        buy(meter, clock, took)
    with meter.purchase() as timer:
        timer.results = [("refused", "out_of_stock")]
    buy(meter, clock, 1, NotServing("down"))
    buy(meter, clock, 1, BadRequest("item", "no item"))
    meter.read()
    assert meter.seconds() == ()
    clock.advance(1_000)
    (second,) = meter.seconds()
    assert (second.at, second.purchases, second.refused, second.unknown) == (T, 3, 1, 1)
    assert second.reads == 1
    assert percentile(dict(second.latencies), 0.99) == pytest.approx(80, rel=0.1)


def test_every_purchase_outcome_except_a_bad_request_is_counted_with_its_reason() -> None:
    """A malformed request says nothing about the store."""
    clock, found = ManualClock(), list[tuple[str, str, float]]()
    meter = SalesMeter(clock, lambda *each: found.append(each[:3]))
    buy(meter, clock, 20)
    buy(meter, clock, 2_000, NotServing("down"))
    buy(meter, clock, 1, BadRequest("item", "no item"))
    with pytest.raises(OutcomeUnknown):
        buy(meter, clock, 5_000, OutcomeUnknown("id"))
    with meter.purchase() as timer:
        timer.results = [("refused", "out_of_stock")]
    with meter.purchase() as timer:
        timer.results = [("repeated", "")]
    assert found == [
        *(("recorded", "", 0.02), ("failed", "not-serving", 2.0)),
        *(("unknown", "outcome-unknown", 5.0), ("refused", "out_of_stock", 0.0)),
        ("repeated", "", 0.0),
    ]


def test_the_meter_keeps_a_bounded_number_of_seconds() -> None:
    clock = ManualClock()
    meter = SalesMeter(clock)
    for _ in range(100):
        buy(meter, clock, 500)
    assert len(meter.seconds()) <= KEPT_SECONDS


def store(*meters: SalesMeter) -> SalesRecord:
    """A record that has closed every second of these frontends."""
    record = SalesRecord()
    for number, meter in enumerate(meters):
        record.add(number, meter.seconds())
    record.close(T + 1_000)
    record.close(T + 10_000)
    return record


def test_downtime_is_exact_although_only_a_sample_of_purchase_times_is_reported() -> None:
    """Ten thousand timestamps per second would be too many to send."""
    clock = ManualClock()
    meter = SalesMeter(clock)
    for _ in range(100):
        buy(meter, clock, 3)
    buy(meter, clock, 472)
    for _ in range(20):
        buy(meter, clock, 3)
    clock.advance(1_000)
    decided = [moment for second in meter.seconds() for moment in second.decided]
    assert len(decided) < 2 * 1_000 / DENSE_MS
    assert list(store(meter).gaps) == [Gap(T + 300, T + 772)]


def test_idle_time_between_purchases_is_not_downtime() -> None:
    clock = ManualClock()
    meter = SalesMeter(clock)
    buy(meter, clock, 3)
    clock.advance(900)
    buy(meter, clock, 3)
    clock.advance(1_000)
    assert list(store(meter).gaps) == []


def test_a_slow_purchase_is_not_downtime_while_another_frontend_sells() -> None:
    first, second = ManualClock(), ManualClock()
    stuck, sells = SalesMeter(first), SalesMeter(second)
    buy(stuck, first, 3)
    buy(stuck, first, 600)
    for _ in range(10):
        buy(sells, second, 70)
    first.advance(1_000)
    second.advance(1_000)
    assert len(store(stuck).gaps) == 1
    assert list(store(stuck, sells).gaps) == []


@pytest.mark.parametrize("before_ms", [100, 535])
def test_downtime_at_one_frontend_ends_when_a_purchase_at_another_frontend_succeeds(
    before_ms: int,
) -> None:
    """The fast purchase overtakes the waiting purchase, possibly in the next second."""
    first, second = ManualClock(), ManualClock()
    stuck, lucky = SalesMeter(first), SalesMeter(second)
    buy(stuck, first, before_ms)
    first.advance(20)
    buy(stuck, first, 460)
    second.advance(before_ms + 445)
    buy(lucky, second, 5)
    first.advance(1_000)
    second.advance(1_100)
    assert list(store(stuck, lucky).gaps) == [Gap(T + before_ms + 20, T + before_ms + 450)]


def test_overlapping_waits_at_two_frontends_are_one_downtime_from_the_earlier_start() -> None:
    first, second = ManualClock(), ManualClock()
    early, late = SalesMeter(first), SalesMeter(second)
    buy(early, first, 100)
    buy(early, first, 460)
    second.advance(300)
    buy(late, second, 250)
    first.advance(1_000)
    second.advance(1_000)
    assert list(store(early, late).gaps) == [Gap(T + 100, T + 550)]


def test_a_stuck_purchase_does_not_turn_the_idle_time_of_another_frontend_into_downtime() -> None:
    first, second = ManualClock(), ManualClock()
    stuck, sells = SalesMeter(first), SalesMeter(second)
    buy(stuck, first, 2_120)
    for _ in range(8):
        second.advance(295)
        buy(sells, second, 5)
    first.advance(1_000)
    second.advance(1_000)
    assert list(store(stuck, sells).gaps) == []


def test_downtime_lasts_from_the_first_failed_purchase_to_the_next_success() -> None:
    clock = ManualClock()
    meter = SalesMeter(clock)
    buy(meter, clock, 3)
    clock.advance(97)
    for _ in range(3):
        buy(meter, clock, 100, NotServing("down"))
    assert meter.waiting_since() == T + 100
    buy(meter, clock, 10)
    assert meter.waiting_since() == 0
    clock.advance(1_000)
    assert list(store(meter).gaps) == [Gap(T + 100, T + 410)]


def test_a_failed_purchase_stops_counting_as_downtime_if_no_attempt_follows_soon() -> None:
    clock = ManualClock()
    meter = SalesMeter(clock)
    for _ in range(3):
        buy(meter, clock, 6_000, NotServing("down"))
        clock.advance(FAILED_MS)
    assert meter.waiting_since() == T
    clock.advance(1)
    assert meter.waiting_since() == 0
    began = clock.stamp_ms()
    buy(meter, clock, 20)
    clock.advance(1_000)
    assert meter.seconds()[-1].decided == ((began + 20, began),)


def test_a_late_report_for_a_closed_second_is_stored_but_that_second_is_not_emitted_again() -> None:
    record = SalesRecord()
    record.close(T + 10_000)
    late = SalesSecond(T + 7_000, 5, 0, 0, 0, (), ())
    record.add(1, [late])
    assert [second.at for second in record.seconds] == [T + 7_000]
    closed = record.close(T + 12_000)
    assert [(second.at, second.purchases) for second in closed] == [(T + 8_000, 0), (T + 9_000, 0)]


@pytest.mark.parametrize("took", [0.1, 1.0, 250.0, 1e5])
def test_a_latency_bucket_overestimates_by_at_most_11_percent_within_its_range(took: float) -> None:
    shown = percentile({bucket_of(took): 1}, 0.5)
    assert shown is not None
    assert took <= shown <= 1.11 * took


def test_latencies_outside_the_range_count_in_the_first_or_last_bucket() -> None:
    assert (bucket_of(0.0), bucket_of(1e9)) == (0, LAST_BUCKET)


def test_a_histogram_without_samples_has_no_percentile() -> None:
    assert percentile({}, 0.5) is None


def test_downtime_that_spans_several_seconds_is_recorded_as_one_interval() -> None:
    clock = ManualClock()
    meter, record = SalesMeter(clock), SalesRecord()
    record.close(T)
    buy(meter, clock, 3)
    for took in (2_500, 1_900):
        buy(meter, clock, took)
        clock.advance(1_000)
        record.add(0, meter.seconds())
        record.close(clock.stamp_ms() + 1_500)
    assert [gap.end - gap.start for gap in record.gaps] == [2_500, 1_900]
