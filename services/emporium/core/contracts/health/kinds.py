"""The kinds of health problem, their severities, and the checks that each severity fails."""

from typing import Final

SEVERITIES: Final = ("critical", "error", "warning", "pending", "notice")
CRITICAL, ERROR, WARNING, PENDING, NOTICE = SEVERITIES
NEEDS_OPERATOR: Final = (CRITICAL, ERROR, WARNING)
"""The severities that fail `emporium status` and raise an alert."""
BLOCKS_ROLLOUT: Final = (CRITICAL, ERROR, PENDING)
"""The smoke test waits for problems of these severities to end, and fails at its deadline."""

UNFINISHED_RESTORE: Final = "unfinished_restore"
SEVERITY: Final = {
    UNFINISHED_RESTORE: CRITICAL,
    "missing_orders": CRITICAL,
    "conflicting_history": CRITICAL,
    "failed_entry": CRITICAL,
    "diverged": CRITICAL,
    "ledger_mismatch": CRITICAL,
    "cannot_sell": CRITICAL,
    # Listed early although it is only a warning: it must be fixed before a stopped replica is
    # started, because that replica adopts the wall clocks' time, and may then expire all holds.
    "clock_offset": WARNING,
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
"""The severity of each kind, in the order in which an operator should address them."""

LINKS_AND_DISKS: Final = ("link_down", "slow_link", "slow_disk")
"""The kinds that are reported only about running processes. A process that such a problem names is
therefore known to be up."""
SEEN_BY_FRONTENDS: Final = (
    *LINKS_AND_DISKS,
    *("failed_entry", "voter_down", "voter_without_address", "replica_without_vote"),
    *("reload_failed", "not_selling"),
)
"""The kinds that only frontends detect, because the processes' current status does not show
them."""
