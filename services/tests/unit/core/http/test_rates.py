"""How many purchases a minute one client may ask for."""

from emporium.core.http.overload.rates import KEY, PurchaseRate
from emporium.core.ops.clock import ManualClock


def test_a_client_above_its_rate_waits_and_others_dont() -> None:
    """A bucket of a minute's purchases, which fills as fast as it may be used."""
    clock = ManualClock()
    rate = PurchaseRate(60, clock=clock)
    assert [rate.take("a", "k") for _ in range(60)] == [0.0] * 60
    assert rate.take("a", "k") == 1_000.0
    assert rate.take("b", "k") == 0.0
    clock.advance(999.0)
    assert 0.0 < rate.take("a", "k") <= 1.0 + 1e-6
    clock.advance(2.0)
    assert rate.take("a", "k") == 0.0
    assert rate.take("a", "k") > 0.0


def test_without_a_rate_nothing_is_counted() -> None:
    """The default."""
    rate = PurchaseRate(0)
    assert [rate.take("a", "k") for _ in range(1_000)] == [0.0] * 1_000


def test_clients_behind_one_address_are_told_apart_by_what_stands_before_the_colon() -> None:
    """Where it is set so."""
    rate = PurchaseRate(1, by=KEY, clock=ManualClock())
    assert rate.take("proxy", "shop-1:0001") == 0.0
    assert rate.take("proxy", "shop-2:0001") == 0.0
    assert rate.take("elsewhere", "shop-1:0002") > 0.0


def test_any_number_of_clients_takes_a_bounded_memory() -> None:
    """The bucket that was used longest ago is forgotten first."""
    rate = PurchaseRate(1, clock=ManualClock(), most_clients=10)
    rate.take("kept", "k")
    for number in range(100):
        rate.take(f"client {number}", "k")
        assert rate.take("kept", "k") > 0.0
    assert len(rate._buckets) == 10
