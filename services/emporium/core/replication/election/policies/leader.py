"""Mode `leader`: frontends nominate the leader, and the highest id is preferred.

In course designs 002 to 004, the frontend's announcement appoints the leader. Here it is only a
nomination: the nominee campaigns at once, and needs a majority as in every mode (PROTOCOL 2.5). The
other replicas wait so that it can win. Without frontends, the replicas campaign in descending order
of id.
"""

from emporium.core.replication.election.policy import (
    CampaignView,
    delay_after_failures,
    delay_by_rank,
    interval_by_rank,
)

HEAD_START_HEARTBEATS = 2
"""The heartbeat intervals to wait for a nomination once the leader is known to be dead."""


class PickedLeader:
    """Prefers the replica that a frontend has nominated, and otherwise the highest id."""

    name = "leader"
    votes_gated_by_log = False  # log sync fetches what the candidate lacks
    takes_nominations = True

    def preference(self, replica: int) -> int:
        """Return a sort key that puts higher ids first."""
        return -replica

    def campaign_delay(self, view: CampaignView) -> float:
        """Return the wait before a campaign, in ms.

        The nominee campaigns at once, except for a backoff after failed campaigns. Any other
        replica first waits for a nomination, and then a quarter of the failure timeout for each
        voter that should campaign before it.
        """
        if view.nominated:
            return delay_after_failures(view)
        head_start = HEAD_START_HEARTBEATS * view.heartbeat_interval_ms
        wait = head_start if view.leader_gone else view.frontends_ms
        return wait + delay_by_rank(self, view) + delay_after_failures(view)

    def pre_vote_interval(self, view: CampaignView) -> float:
        """Return the pre-vote retry interval in ms, which is longer for lower ids."""
        return interval_by_rank(self, view)
