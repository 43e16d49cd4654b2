"""`group force-new` accepts exactly the groups that cannot elect a leader."""

import pytest

from emporium.core.replication.effects import VotedFor
from emporium.core.replication.membership.voters import addition, removal, replacement
from emporium.core.replication.messages import ADD, REMOVE, REPLACE
from emporium.local.folder import StoreFolder
from tests.support.forced_groups import force
from tests.support.in_memory.store_history import History, write_disk, write_disks
from tests.support.store_journals import extend, state_at_start

REPLACE_2 = (REPLACE, replacement(2, "c", "new"))
FOLLOWS_0, LEADS = VotedFor(1, 0), VotedFor(1, 1)
# The last entry; for replicas 1 and 2, whether each has it; 1's vote; 2's incarnation; exit code.
CASES = {
    "only the new incarnation has replace": (REPLACE_2, (False, True), FOLLOWS_0, "new", 0),
    "the leader has an uncommitted replace": (REPLACE_2, (True, True), LEADS, "new", 0),
    "a later vote hides the commit": (REPLACE_2, (True, True), VotedFor(2, 0), "new", 0),
    "a follower knows the commit": (REPLACE_2, (True, True), FOLLOWS_0, "new", 1),
    "a learner is no voter": (REPLACE_2, (False, False), FOLLOWS_0, "new", 0),
    "a lost replica was added": ((ADD, addition(3, "d")), (True, False), FOLLOWS_0, "c", 0),
    "a survivor was removed": ((REMOVE, removal(2, "c")), (True, False), FOLLOWS_0, "c", 0),
    "the lost replica was removed": ((REMOVE, removal(0, "a")), (True, False), FOLLOWS_0, "c", 1),
}


@pytest.mark.parametrize("role", ["catalog", "order"])
@pytest.mark.parametrize("case", CASES)
def test_a_log_that_ends_in_a_membership_change(tmp_path, role, case):
    """Replica 0 is lost. A stranded group is replaced with all orders; any other is rejected."""
    change, has_change, vote, incarnation, code = CASES[case]
    folder, history = StoreFolder(tmp_path / "data"), History()
    history.buy("first")
    logs = {"catalog": history.catalog, "order": history.order}
    entries = logs.pop(role)
    extend(entries, *change)
    first, second = (entries if has else entries[:-1] for has in has_change)
    write_disks(folder, logs)
    write_disk(folder, f"{role}-1", first, voted_for=vote)
    write_disk(folder, f"{role}-2", second, incarnation, voted_for=FOLLOWS_0)
    assert force(folder, role) == code
    if code == 0:
        state = state_at_start(folder.replica(f"{role}-0"), role)
        assert state.totals_digest == history.state.totals_digest
