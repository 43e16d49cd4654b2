"""Which journal has all that a group has acknowledged: the voters are those of the log."""

import pytest

from emporium.admin.inspect.replay import ReplicaLog, choose_log
from emporium.core.replication import messages as m
from emporium.core.replication.log.log import Log
from emporium.core.replication.membership.bootstrap import bootstrap_entry
from emporium.core.replication.membership.voters import addition
from emporium.core.replication.settings import CoreSettings
from emporium.core.storage.backup import JournalReport
from emporium.core.storage.journal_rows import Contents, JournalState
from emporium.local.errors import LocalError

BOOTSTRAP = bootstrap_entry(CoreSettings("order", 0, (0, 1, 2)), {0: "i0", 1: "i1", 2: "i2"})


def journals(
    *added: int, lost: tuple[int, ...] = (), returned: tuple[int, ...] = ()
) -> list[ReplicaLog]:
    """Five replicas with the log of a group of 0, 1 and 2 to which these were added. Those that
    have `returned` without their disks have a new incarnation."""
    log = Log([BOOTSTRAP])
    for replica in added:
        log.make(1, m.ADD, addition(replica, f"i{replica}"))
    entries = tuple(log.entry(index) for index in range(1, log.last_index + 1))
    found = []
    for replica in range(5):
        name, incarnation = f"order-{replica}", f"i{replica}{'new' * (replica in returned)}"
        if replica in lost:
            found.append(ReplicaLog(name, JournalReport(name, ("it is gone",)), None))
            continue
        report = JournalReport(
            name,
            (),
            incarnation=incarnation,
            group=BOOTSTRAP.chain,
            last_index=log.last_index,
            last_epoch=log.last_epoch,
        )
        found.append(
            ReplicaLog(name, report, Contents(JournalState(incarnation), BOOTSTRAP, None, entries))
        )
    return found


def test_learners_make_no_majority() -> None:
    """3 and 4 may lack what 0 and 1 have acknowledged."""
    assert choose_log("order", journals(lost=(2,))).name == "order-0"
    with pytest.raises(LocalError, match=r"majority\D+3"):
        choose_log("order", journals(lost=(0, 1)))


def test_nor_does_one_that_has_lost_its_disk() -> None:
    """It has a voter's id, and may lack what 0 and 1 have acknowledged."""
    assert choose_log("order", journals(returned=(0,))).name == "order-1"
    assert choose_log("order", journals()[1:]).name == "order-1", "a log may be left out"
    with pytest.raises(LocalError, match=r"majority\D+3"):
        choose_log("order", journals(lost=(1,), returned=(2,)))


def test_added_voters_do() -> None:
    """Three of five are left."""
    assert choose_log("order", journals(3, 4, lost=(0, 1))).name == "order-2"
    with pytest.raises(LocalError, match=r"majority\D+4"):
        choose_log("order", journals(3, lost=(0, 1)))
