"""When a replica reports that it is stalled, or not linked to the other group."""

from types import SimpleNamespace

import pytest

from emporium.core.node.stalls import Stalls

HEALTHY = {"leading": False, "serving": True, "caught_up": True, "lag_entries": 0}


@pytest.mark.parametrize(
    ("status", "advancing", "seconds", "expected"),
    [
        ({}, "", 60, {"caught_up"}),
        ({"lag_entries": 1}, "", 5, {"caught_up"}),
        ({"lag_entries": 1}, "", 15, {"stalled"}),
        ({"serving": False}, "", 15, {"stalled"}),
        ({"lag_entries": 30}, "applied", 600, {"caught_up"}),
        ({"serving": False, "caught_up": False}, "state_received", 600, set()),
        ({"unlinked": True}, "", 60, {"caught_up"}),
        ({"leading": True, "unlinked": True}, "", 2, {"caught_up"}),
        ({"leading": True, "unlinked": True}, "applied", 6, {"caught_up", "unlinked"}),
    ],
)
def test_only_a_lasting_condition_is_reported(status, advancing, seconds, expected):
    """An idle time before it, load and a long state transfer are no stall."""
    log, stalls = SimpleNamespace(last_index=0), Stalls()
    replica = SimpleNamespace(now=-1e6, timeout=1_000, applied=0, state_received=0, log=log)
    healthy = stalls.fields(replica, HEALTHY)
    for second in range(seconds):
        vars(replica).update({"now": 1_000 * second, advancing: second})
        fields = stalls.fields(replica, HEALTHY | status)
    assert {name for name in fields if fields[name]} == expected
    assert stalls.fields(replica, HEALTHY) == healthy
