"""The injected delay of journal writes."""

from pathlib import Path

from emporium.core.net.faults import FaultTable
from emporium.core.node.disk_delay import DelayedJournal
from emporium.core.ops.clock import ManualClock
from emporium.core.replication.effects import Persist


class Written(list[Persist]):
    """A journal that records its transactions."""

    def write(self, persist: Persist) -> None:
        self.append(persist)


def test_only_durable_writes_are_delayed_while_the_fault_lasts() -> None:
    """Every transaction reaches the journal."""
    written, faults, clock = Written(), FaultTable("catalog-0"), ManualClock()
    journal = DelayedJournal(written, faults, clock, Path())
    durable, fetched = Persist(compact_to=1), Persist(keys=[(1, 1)])

    def took_ms(persist: Persist) -> float:
        began = clock.now_ms()
        journal.write(persist)
        return clock.now_ms() - began

    assert took_ms(durable) == 0
    faults.slow_disk(400)
    assert [took_ms(each) for each in (durable, fetched, Persist())] == [400, 0, 400]
    faults.clear()
    assert took_ms(durable) == 0
    assert written == [durable, durable, fetched, Persist(), durable]
