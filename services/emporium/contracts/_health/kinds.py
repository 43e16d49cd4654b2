"""The kinds of problem, their severities, and what each severity fails."""

from typing import Final

SEVERITIES: Final = ("critical", "error", "warning", "pending", "notice")
CRITICAL, ERROR, WARNING, PENDING, NOTICE = SEVERITIES
NEEDS_OPERATOR: Final = (CRITICAL, ERROR, WARNING)
"""These fail `emporium status` and raise an alert."""
BLOCKS_ROLLOUT: Final = (CRITICAL, ERROR, PENDING)
"""The smoke test waits for these to end, and fails if they outlast its deadline."""

SEVERITY: Final = {
    "missing_orders": CRITICAL,
    "conflicting_history": CRITICAL,
    "failed_entry": CRITICAL,
    "diverged": CRITICAL,
    "ledger_mismatch": CRITICAL,
    "cannot_sell": CRITICAL,
    "clock_offset": WARNING,  # a replica that starts adopts the clocks, and may expire all holds
    "process_down": ERROR,
    "voter_down": ERROR,
    "replica_halted": ERROR,
    "replica_stuck": ERROR,
    "voter_without_address": ERROR,
    "replica_without_vote": ERROR,
    "reload_failed": ERROR,
    "archive": ERROR,
    "overfull": WARNING,
    "replica_behind": PENDING,
    "archive_lag": PENDING,
    "not_selling": NOTICE,
    "link_down": NOTICE,
    "slow_link": NOTICE,
    "slow_disk": NOTICE,
    "low_disk": NOTICE,
}
"""In the order in which an operator should address them."""

LINKS_AND_DISKS: Final = ("link_down", "slow_link", "slow_disk")
"""These name only running processes."""
SEEN_BY_FRONTENDS: Final = (
    *LINKS_AND_DISKS,
    *("failed_entry", "voter_down", "voter_without_address", "replica_without_vote"),
    *("reload_failed", "not_selling"),
)
"""These do not follow from the current status of the processes."""
