"""Mode `primary-backup`: the lowest id leads, and regains the leadership when it returns.

This follows course designs 000 and 001. A lower preference only delays a campaign and never forbids
it, so every voter eventually campaigns (PROTOCOL 2.2).
"""

from emporium.core.replication.election.policy import (
    CampaignView,
    delay_after_failures,
    delay_by_rank,
    interval_by_rank,
)


class PrimaryBackup:
    """Prefers the replica with the lowest id."""

    name = "primary-backup"
    votes_gated_by_log = False  # log sync fetches what the candidate lacks
    takes_nominations = False

    def preference(self, replica: int) -> int:
        """Return a sort key that puts lower ids first."""
        return replica

    def campaign_delay(self, view: CampaignView) -> float:
        """Return the wait before a campaign, in ms. It grows with the number of voters that should
        campaign first, and includes a backoff after failed campaigns."""
        return delay_by_rank(self, view) + delay_after_failures(view)

    def pre_vote_interval(self, view: CampaignView) -> float:
        """Return the pre-vote retry interval in ms, which is longer for higher ids."""
        return interval_by_rank(self, view)
