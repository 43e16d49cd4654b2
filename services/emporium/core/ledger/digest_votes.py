"""Decides which replicas of one group have diverged, from their digests at equal log indexes.

If a majority has one digest, the other replicas have diverged, and are *outvoted*. If replicas
differ and there is no majority, all of them are suspects. A verdict stands until a comparison at
the same or a later index replaces it, so lag and missed responses neither raise nor clear an alarm.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from typing import Literal

Verdict = Literal["equal", "suspect", "outvoted"]


class DigestVotes:
    """The latest verdict on each replica of a group."""

    def __init__(self) -> None:
        self._verdicts: dict[str, tuple[int, Verdict]] = {}

    def diverged(self, replica: str) -> bool:
        """Whether the replica is outvoted or a suspect."""
        return self._verdict(replica) != "equal"

    def compare(self, digests: Mapping[str, Iterable[tuple[int, str]]]) -> None:
        """Update the verdicts from each running replica's pairs of index and digest."""
        by_index: defaultdict[int, dict[str, str]] = defaultdict(dict)
        for replica, pairs in digests.items():
            for index, digest in pairs:
                by_index[index][replica] = digest
        quorum = max(len(digests) // 2 + 1, 2)
        for index, votes in sorted(by_index.items()):
            for replica, verdict in self._count(votes, quorum).items():
                if replica not in self._verdicts or index >= self._verdicts[replica][0]:
                    self._verdicts[replica] = index, verdict

    def _count(self, votes: dict[str, str], quorum: int) -> dict[str, Verdict]:
        """Return the verdicts that follow from the replicas' digests at one log index. Without a
        majority, replicas that are already outvoted are ignored, so they make no other replica a
        suspect."""
        ((winner, count),) = Counter(votes.values()).most_common(1)
        if count >= quorum:
            return {name: "equal" if vote == winner else "outvoted" for name, vote in votes.items()}
        trusted = {name: vote for name, vote in votes.items() if self._verdict(name) != "outvoted"}
        return dict.fromkeys(trusted, "suspect") if len(set(trusted.values())) > 1 else {}

    def _verdict(self, replica: str) -> Verdict:
        return self._verdicts[replica][1] if replica in self._verdicts else "equal"
