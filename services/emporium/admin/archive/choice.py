"""Chooses the history to restore, and refuses to guess where a guess could lose orders."""

from emporium.admin.archive.layout import Header
from emporium.admin.archive.ownership import Action, Archive, decide
from emporium.admin.archive.survey import describe
from emporium.local.errors import LocalError


class NoChoice(LocalError):
    """The operator must choose a history. `reason` says why, without the list of histories."""

    def __init__(self, archive: Archive, reason: str) -> None:
        self.reason = f"{archive.url}: {reason}"
        lines = (describe(archive, name) for name in archive.histories)
        super().__init__(
            "\n  ".join([f"{self.reason}. Its histories are:", *lines]),
            "nothing was changed; choose one with --history ID (in the chart, restore.history)",
        )


def choose(archive: Archive, name: str, until: int) -> str:
    """Return the name of the history to restore: `name` if it is given, or else the store's history
    at the time `until` (0: at the end of the archive). Raises NoChoice, and other kinds of
    LocalError."""
    tips = archive.tips
    if name in tips:
        return name
    if not tips:
        causes = "".join(f"; {doubt}" for doubt in archive.doubts.values())
        raise LocalError(
            f"{archive.url}: no archive found with a readable history{causes}",
            "check the target, or restore a backup file; to start over, archive to a new prefix",
        )
    if name:
        raise NoChoice(archive, f"there is no readable history {name!r}")
    verdict = decide(None, archive, is_quiet=True)
    if verdict.action is Action.STOP and not (until and len(archive.histories) == 1):
        raise NoChoice(archive, verdict.reason)
    used = [each for each, tip in tips.items() if tip.stamp or tip.is_partial] or list(tips)
    current = verdict.history or (archive.claim.history if archive.claim else used[-1])
    if current in tips and _may_have_begun(tips[current], until):
        return current
    # A history that was given up may be that of a drill, which ran while the store was down.
    begun = [each for each in used if _may_have_begun(tips[each], until)] or used[:1]
    running = [each for each in begun if tips[each].complete_until >= until]
    return ([each for each in running if each not in archive.given_up] or running or begun)[-1]


def _may_have_begun(tip: Header, time: int) -> bool:
    was_set_back = 0 < (tip.complete or 0) < tip.origin.time
    return not time or tip.origin.time <= time or was_set_back
