"""Decides whether the journals of a stopped group can elect a leader (PROTOCOL 1.5, 1.6 and 1.13).

Counting the voters of the newest log is not enough. Suppose that replica 2 lost its disk, and
restarted as a new incarnation. Leader 0 sent the membership entry that replaces the old incarnation
only to replica 2, and then lost its own disk. According to the log of replica 2, replicas 1 and 2
are a majority. However, 2 cannot know that the entry is committed, so it does not campaign, and 1
still expects the vote of the old incarnation.
"""

from collections.abc import Sequence

from emporium.admin.inspect.replay import ReplicaLog, voter_changes
from emporium.core.replication.log.follower import TWO_DISKS


def can_elect(logs: Sequence[ReplicaLog]) -> bool:
    """Whether any of these intact journals of one group would win an election among them."""
    return any(_wins(candidate, logs) for candidate in logs)


def _wins(candidate: ReplicaLog, logs: Sequence[ReplicaLog]) -> bool:
    """Simulate a campaign: count the votes, adopt the newest log among the voters (log sync), and
    count again with that log's voter set."""
    commit, synced = _known_commit(candidate), candidate
    while True:
        voters = voter_changes(synced)
        votes = [log for log in logs if voters.counts(log.replica, log.report.incarnation, commit)]
        if len(votes) < voters.majority or all(log is not candidate for log in votes):
            return False
        newest = max(votes, key=lambda log: log.last_position)
        if newest.last_position <= synced.last_position:
            return True
        synced = newest


def _known_commit(log: ReplicaLog) -> int:
    """The commit index that a replica knows after a restart, normally its snapshot's index. The
    exception is a membership entry that replaces the incarnation of a replica that lost its disk.
    The leader stores such an entry before sending it. So if two disks are a majority, a voting
    follower that has stored the entry in the current epoch knows that it is committed
    (`Follower.commit_replacement`)."""
    report, voters = log.report, voter_changes(log)
    commit = report.snapshot_index
    index = voters.replacing(commit)
    if not index or log.contents is None or voters.majority > TWO_DISKS:
        return commit
    epoch = next(entry.epoch for entry in log.contents.entries if entry.index == index)
    follows = report.voted_epoch == epoch and report.candidate != log.replica
    return index if follows and voters.counts(log.replica, report.incarnation, commit) else commit
