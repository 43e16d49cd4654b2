"""All disks become equally slow at once, before any replica has noticed it (PROTOCOL 2.6)."""

from itertools import count

import pytest

from emporium.core.contracts.messages.order_requests import OrderRecorded, Purchase
from tests.simulation.small_shop import Shop

pytestmark = pytest.mark.simulation


class SlowShop(Shop):
    """Every sync takes exactly its disk's `sync_ms`, as with the fault `disk_delay_ms`."""

    def __init__(self, mode="primary-backup"):
        super().__init__(mode, cache_mode="off", spare_after_ms=0.0 if mode == "raft" else 25.0)
        between = self.world.between
        self.world.between = lambda *span: 1.0 if span == (0.5, 2.0) else between(*span)
        self.sales, self._keys = 0, count()

    def slow_down(self):
        for replica in self.store.everyone:
            replica.sync_ms = 550.0

    def keep_buying(self, answer=None, **_):
        self.sales += isinstance(answer, OrderRecorded)
        purchase = Purchase("1", 1, "buy", f"buy-{next(self._keys)}", forwarded=False)
        self.world.after(50.0, self.frontend.purchase, purchase, 5_000.0, self.keep_buying)


@pytest.mark.parametrize(
    "mode",
    [
        "leader",
        *(pytest.param(each, marks=pytest.mark.full) for each in ("primary-backup", "raft")),
    ],
)
def test_one_campaign_replaces_a_leader_that_dies_at_that_moment(mode):
    """The order leader keeps its majority, although an echo waits for two syncs."""
    s = SlowShop(mode)
    s.keep_buying()
    s.idle(0.5)
    epochs, sales = s.epochs(), s.sales
    s.slow_down()
    s.leader("catalog").crash()
    s.idle(12)
    assert s.epochs() == epochs + 1
    assert not s.world.counts["replica_impaired"]
    assert s.sales > sales + 1


def test_idle_replicas_do_not_pass_for_fast():
    """Only a restarted replica has a reason of its own to measure its disk."""
    s = SlowShop()
    s.slow_down()
    restarted = s.store.replicas["order"][2]
    restarted.crash()
    restarted.start()
    s.idle(8)
    assert not any(each.state.impaired for each in s.store.replicas["order"])
    assert s.problems() == {("slow_disk", f"order-{number}") for number in range(3)}
