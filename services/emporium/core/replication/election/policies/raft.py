"""Mode `raft`: any replica with an up-to-date log may lead, after a randomized timeout.

The core has no random source, so it uses a hash of (incarnation, epoch, attempt). The hash differs
between replicas and between attempts, which resolves split votes.

Sources: course design 003; Ongaro and Ousterhout, 5.2 and 5.4.1.
"""

import hashlib

from emporium.core.replication.election.policy import CampaignView


class Raft:
    """Prefers no replica, and votes only for candidates with an up-to-date log."""

    name = "raft"
    votes_gated_by_log = True
    takes_nominations = False

    def preference(self, _replica: int) -> int:
        """Return the same sort key for every replica, because none is preferred as the leader."""
        return 0

    def campaign_delay(self, view: CampaignView) -> float:
        """Return a pseudo-random wait before a campaign, in ms.

        It lasts up to one failure timeout, or half of that if the leader is known to be gone. A
        replica waits one timeout longer (`goes_last`) if it is far behind, impaired or shutting
        down, or if its clock is ahead.
        """
        longest = view.timeout_ms / 2 if view.leader_gone else view.timeout_ms
        return self.fraction(view) * longest + view.timeout_ms * view.goes_last

    def pre_vote_interval(self, view: CampaignView) -> float:
        """Return the pre-vote retry interval in ms. It varies between one and two heartbeat
        intervals, so that two replicas do not retry in lockstep."""
        return view.heartbeat_interval_ms * (1 + self.fraction(view))

    def fraction(self, view: CampaignView) -> float:
        """A pseudo-random number in [0, 1) that differs for each replica and attempt."""
        text = f"{view.incarnation}|{view.epoch}|{view.attempts}"
        return int.from_bytes(hashlib.blake2b(text.encode(), digest_size=6).digest()) / 2**48
