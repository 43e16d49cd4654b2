"""The election policies, one per mode. To add a mode, add a module and list it in POLICIES."""

from emporium.core.replication.election.policies.leader import PickedLeader
from emporium.core.replication.election.policies.primary_backup import PrimaryBackup
from emporium.core.replication.election.policies.raft import Raft
from emporium.core.replication.election.policy import Policy

POLICIES: dict[str, Policy] = {
    policy.name: policy for policy in (PrimaryBackup(), PickedLeader(), Raft())
}


def policy_of(mode: str) -> Policy:
    """The policy of a mode. Raises ValueError, which names the modes that are known."""
    if mode not in POLICIES:
        raise ValueError(f"mode: {mode!r} is not known; allowed: {', '.join(POLICIES)}")
    return POLICIES[mode]
