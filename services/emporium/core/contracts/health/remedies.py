"""What an operator should do about each problem.

A command in backquotes is complete, and safe to run as printed. Forming a new group (`group
force-new`) is advised only when starting a stopped replica cannot help.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from emporium.core.contracts.health.absence import Absence
from emporium.core.contracts.health.commands import FORCE_NEW
from emporium.core.contracts.health.kinds import UNFINISHED_RESTORE
from emporium.core.contracts.health.missing_changes import OTHER_OWNER, two_ways
from emporium.core.contracts.health.processes import Process, source_of_missing_orders
from emporium.core.contracts.health.store_health import HealthProblem
from emporium.core.contracts.messages.missing_orders import (
    OWNER,
    PROCEDURE,
    is_archive,
)
from emporium.core.contracts.messages.replica_gauges import COPYING_LEDGER
from emporium.core.contracts.roles import GROUPS


def _manual(section: str, page: str = "recovery") -> str:
    return f'"{section}" in docs/operating/{page}.md'


_MATCH_VOTERS: Final = f"Run a full sync, or follow {_manual('Changing the voters', 'scaling')}."
_LOST_MAJORITY: Final = _manual("Loss of a majority")
_CLAIM: Final = (
    "Check that an archiver runs and can write to its target. It claims the archive 20 s after the"
    f" former owner's last write. If that store still runs, {OTHER_OWNER}."
)
_REPEAT: Final = (
    "Repeat that restore or pods place, unless it still runs. To keep the earlier data, see"
    f" {_manual('Abandoning a restore', 'restore')}."
)
_OF_MISSING_ORDERS: Final = (
    "missing_orders",
    "archive",
    "cannot_sell",
    "conflicting_history",
    "ledger_mismatch",
    "clock_offset",
)
_MAKE_SPACE: Final = (
    "Free space or enlarge the volume, but delete nothing in the replicas' directories or in the"
    " archive."
)
_NEEDS_ALL: Final = (
    "A new group forms only when all its replicas reach each other and have the same settings."
)
_FIXED: Final = {
    "failed_entry": f"Keep all data, and follow {_manual('An entry that cannot be applied')}.",
    "diverged": f"Stop any rollout, and rebuild the replica: see {_manual('Diverged replicas')}.",
    "voter_without_address": _MATCH_VOTERS,
    "replica_without_vote": _MATCH_VOTERS,
    "reload_failed": "Correct the file before the process restarts. Its log has the cause.",
    "archive": (
        "Check that an archiver runs, and that it can read and write its target; see"
        f" {_manual('Problems', 'archive')}."
    ),
    "archive_lag": "Wait. If the lag keeps growing, check the archiver's link to its target.",
    "overfull": (
        "`emporium items` shows which. Finalize any upgrade, and set each room's capacity to its"
        " real size. If an item is still overfull, cancel orders or change the uses."
    ),
    "low_disk": f"{_MAKE_SPACE} A replica stops when its disk is full.",
    "replica_behind": "Wait for it before you stop another replica.",
}
_COMMANDS: Final = {"paused": "resume", "dead": "start", "silent": "restart"}


class Remedies:
    """Chooses the advice for each problem, given the store's processes and its other problems.
    `local` is true for a store of `emporium up`."""

    def __init__(
        self,
        processes: Sequence[Process],
        problems: Sequence[HealthProblem],
        absent: Mapping[str, Absence],
        *,
        local: bool,
    ) -> None:
        self._processes, self._absent, self._local = processes, absent, local
        self._source = source_of_missing_orders(processes)
        self._kinds = {each.kind for each in problems}
        self._groups = {role: [each for each in processes if each.role == role] for role in GROUPS}
        self._leaderless = {
            role: group
            for role, group in self._groups.items()
            if not any(each.leading for each in group)
        }

    def of(self, problem: HealthProblem) -> str:
        """The remedy for a problem; empty for a kind that this release does not know."""
        if UNFINISHED_RESTORE in self._kinds:  # it explains every other problem
            return _REPEAT
        if self._source and problem.kind in _OF_MISSING_ORDERS:
            return _CLAIM if self._source == OWNER else self._recover_orders()
        return self._of_kind(problem)

    def _of_kind(self, problem: HealthProblem) -> str:
        name = "".join(problem.processes[:1])
        match problem.kind:
            case "cannot_sell":
                remedy = self._resume_sales(problem.text)
            case "conflicting_history":
                remedy = self._force_new("catalog")
            case "ledger_mismatch":
                remedy = self._match_ledger()
            case "process_down" | "voter_down":
                remedy = self._start()
            case "replica_halted":
                remedy = self._elect() or self._rejoin(name)
            case "replica_stuck":
                remedy = self._heal() or self._restart(name)
            case "clock_offset":
                remedy = self._reset_clock()
            case "replica_without_vote" if self._local:
                remedy = f"Run `emporium group add {name.replace('-', ' ')}`."
            case "low_disk" if any(each.down and each.disk_is_full for each in self._processes):
                remedy = self._start()
            case "slow_disk":
                remedy = self._heal() or "Move other work off the disk, or use a faster disk."
            case "link_down" | "slow_link" | "not_selling":
                remedy = self._repair_links()
            case _:
                remedy = _FIXED.get(problem.kind, "")
        return remedy

    def _recover_orders(self) -> str:
        """The advice to recover missing orders. It uses the replica or archived history with the
        most ledger rows, because the recovered group ignores all other sources."""
        if not is_archive(self._source):
            steps = self._force_new("catalog")
            more = "For details, or to sell without the orders (resume-sales),"
        else:
            steps, more = self._restore_or_resume(), "For details,"
        if "clock_offset" in self._kinds:
            steps = f"First make sure that the machines' clocks are right. {steps}"
        return f"{steps} {more} {PROCEDURE}."

    def _restore_or_resume(self) -> str:
        by_hand = "keep every volume, and restore the store from its archive"
        if any(each.down for group in self._groups.values() for each in group):
            return (
                f"A stopped replica may have more orders than the archive. {self._start_all()} If"
                " its disk is lost, decide on the archive's changes."
                f" {two_ways(by_hand, 'use resume-sales')}"
            )
        if not self._local:
            resume = "run `emporium resume-sales` with the --url of a frontend"
            return f"{two_ways(by_hand, resume)} The archiver's log lists the changes."
        restore = "run `emporium down`, then `emporium restore`, then `emporium up`"
        return two_ways(restore, "run `emporium resume-sales`")

    def _resume_sales(self, reason: str) -> str:
        if self._leaderless:
            return self._elect()
        if "ledger_mismatch" in self._kinds:
            return self._match_ledger()
        if COPYING_LEDGER in reason:
            return "Wait. Sales resume when the copy is complete."
        frontends = [each.down for each in self._processes if each.role == "frontend"]
        blocked = {
            each.role for each in self._processes if each.leading and each.can_commit is False
        }
        lacks_voter = any(each.down and each.role in blocked for each in self._processes)
        if lacks_voter or (frontends and all(frontends)):
            return self._start()
        return self._heal() or "Check the logs, disks and network links of both leaders."

    def _elect(self) -> str:
        """The remedy for groups without a leader; empty if every group has a leader."""
        if not (replicas := [each for group in self._leaderless.values() for each in group]):
            return ""
        if "failed_entry" in self._kinds:
            return _FIXED["failed_entry"]
        if any(each.down for each in replicas):
            return self._start()
        if heal := self._heal():
            return heal
        if any(
            _is_forming(each) and _has_lost_majority(each) for each in self._leaderless.values()
        ):
            # A frontend cannot tell these causes apart: a replica without a group reports no links.
            return (
                f"{_NEEDS_ALL} {self._repair_links()} The replicas' logs say what they wait for."
                f" Continue only if the logs say that the journals are lost. {self._force_new()}"
            )
        if any(map(_has_lost_majority, self._leaderless.values())):
            return self._force_new()
        if any(each.stalled for each in replicas):
            return f"{self._repair_links()} If all links work, see {_LOST_MAJORITY}."
        return "Wait for the election. If no leader emerges, check the links between the replicas."

    def _match_ledger(self) -> str:
        if any(each.leading and each.diverged for each in self._processes):
            return _FIXED["diverged"]
        if any(each.down for each in self._groups["catalog"]):
            return self._start()
        return self._force_new("catalog")

    def _force_new(self, *also: str) -> str:
        """The advice to run `force-new`. It covers all groups that need it at once, because the
        store cannot start until both groups work."""
        lost = (role for role, group in self._leaderless.items() if _has_lost_majority(group))
        roles = sorted({*also, *lost})
        if not self._local:
            return (
                "Keep every volume. If the replicas can reach each other, form a new"
                f" {' and a new '.join(roles)} group: see {_manual('Replacing a group')}."
            )
        commands = " and ".join(f"`emporium {FORCE_NEW} {role}`" for role in roles)
        return (
            f"Keep every replica's directory. Run `emporium down`, then {commands} (which shows"
            " its plan and how to confirm it), then `emporium up`."
        )

    def _start(self) -> str:
        stopped = [each for group in self._leaderless.values() for each in group if each.down]
        advice = self._start_all()
        if any(map(_is_forming, self._leaderless.values())):
            advice = f"{_NEEDS_ALL} {advice}"
        # Neither a full disk nor a DNS outage has lost anything.
        if all(p.disk_is_full or self._absent.get(p.name) is Absence.NO_DNS for p in stopped):
            return advice
        return f"{advice} If too few can ever start again, see {_LOST_MAJORITY}."

    def _start_all(self) -> str:
        """Advise starting the stopped processes. One command names them all, because the command
        waits until the group has a majority, for which one process may not be enough."""
        down = [each for each in self._processes if each.down]
        if not self._local or not down:
            causes = {self._absent.get(each.name) for each in down}
            known = [each.remedy for each in Absence if each in causes]
            return " ".join(known) or (
                "Start the missing processes or pods with their existing data."
                " If they already run, check their logs and network links."
            )
        if any(each.state == "silent" for each in down) and (heal := self._heal()):
            return heal
        commands = [
            f"`emporium {command} {names}`"
            for state, command in _COMMANDS.items()
            if (names := " ".join(each.name for each in down if each.state == state))
        ]
        run = ", then ".join(commands)
        if any(each.disk_is_full for each in down):
            return f"{_MAKE_SPACE} Then run {run}, unless the processes have restarted."
        return f"Run {run}. If a process stops again, its log has the cause."

    def _rejoin(self, name: str) -> str:
        wait = f"Check the disk of {name}, and keep its files. It rejoins when it hears its leader."
        return self._heal() or wait

    def _restart(self, name: str) -> str:
        how = f"run `emporium restart {name}`" if self._local else "restart it with its volume"
        return (
            f"Check the log and the network links of {name}. If the links work, {how}. If its data"
            f" predates a restore or a new group, follow {_manual('Conflicting histories')}."
        )

    def _reset_clock(self) -> str:
        where = "" if self._local else " with the --url of a frontend"
        return (
            "Check the clocks of the catalog's machines, and correct them if they are wrong."
            " Cluster time follows a step forward after 15 s by default; restart no catalog replica"
            " in that time. Only if the clocks are right and the offset remains, finalize any"
            f" upgrade, and run `emporium reset-clock --yes`{where}."
        )

    def _repair_links(self) -> str:
        causes = "firewall and CPU load" if self._local else "network, NetworkPolicies and DNS"
        return self._heal() or f"Check the {causes} where the processes run."

    def _heal(self) -> str:
        """The advice to remove injected faults; empty if there are none."""
        if not any(each.active_faults for each in self._processes):
            return ""
        how = "`emporium heal`" if self._local else "the heal action of /v1/cluster/faults"
        return f"Remove the injected faults with {how}."


def _is_forming(group: Sequence[Process]) -> bool:
    """Whether some replicas run, and none of them belongs to a group."""
    running = [each for each in group if not each.down]
    return bool(running) and all(each.voter is False and not each.group for each in running)


def _has_lost_majority(group: Sequence[Process]) -> bool:
    """Whether every replica runs, and too few can vote. A new group that is still forming has too
    few voters as well, so the majority counts as lost only if some replica is halted or stalled."""
    if any(each.down for each in group) or not any(each.halted or each.stalled for each in group):
        return False
    size = max(each.group_voters for each in group) or len(group)
    return 2 * sum(not each.halted and each.voter is not False for each in group) <= size
