"""Internal events, which the components of the consensus core return to `Core`.

A component does not know the consequences of its event. `Core` has one handler for each of these
records, which performs the consequences in order.
"""

from dataclasses import dataclass

from emporium.core.replication.messages import Entry, Snapshot

# --- first start and joining ---


@dataclass(frozen=True, slots=True)
class GroupFormed:
    """All configured replicas are empty and have agreed to form a group with entry `bootstrap`."""

    bootstrap: Entry
    data: str  # the initial data set, if it is not embedded in the entry


@dataclass(frozen=True, slots=True)
class GroupFound:
    """An existing group has sent its bootstrap entry, and its data set is available locally."""

    bootstrap: Entry
    data: str  # the initial data set, if it is not embedded in the entry


@dataclass(frozen=True, slots=True)
class StateMissing:
    """This replica must fetch the state from `source`. `bootstrap` is the group's first entry if
    this replica has not joined the group yet."""

    source: int
    bootstrap: Entry | None


@dataclass(frozen=True, slots=True)
class StateFetched:
    """A state transfer is complete: all rows and the snapshot have arrived."""

    bootstrap: Entry | None
    snapshot: Snapshot


# --- elections ---


@dataclass(frozen=True, slots=True)
class CampaignDue:
    """No leader is alive, and this replica's election timer has expired."""


@dataclass(frozen=True, slots=True)
class PreVoteWon:
    """A majority would vote for this replica."""


@dataclass(frozen=True, slots=True)
class TimeoutNowReceived:
    """The leader of `epoch` asks this replica to take the leadership over."""

    epoch: int


@dataclass(frozen=True, slots=True)
class CampaignFailed:
    """A phase of the campaign timed out, or log sync showed that this replica is not a voter."""


@dataclass(frozen=True, slots=True)
class LogBehind:
    """A majority has voted for this replica, and the log of `source` is the most up to date."""

    source: int
    epoch: int


@dataclass(frozen=True, slots=True)
class LogPartReceived:
    """Log sync has received a batch of entries, and more will follow."""


@dataclass(frozen=True, slots=True)
class LogFetched:
    """Log sync has received all entries from its source."""

    entries: tuple[Entry, ...]


@dataclass(frozen=True, slots=True)
class SourceCompacted:
    """Log sync has failed, because its source has compacted entries that this candidate lacks."""


@dataclass(frozen=True, slots=True)
class Won:
    """A majority has voted for this replica in `epoch`, and none of those voters has a more
    up-to-date log. If `transferring_epoch` > 0, the leader of that epoch asked for the campaign."""

    epoch: int
    transferring_epoch: int


# --- the end of a leadership or campaign ---


@dataclass(frozen=True, slots=True)
class SteppedDown:
    """This replica can't lead or campaign any longer."""

    why: str


# --- leading and following ---


@dataclass(frozen=True, slots=True)
class TransferDue:
    """Leadership should move to `target`. `chosen` is set if an operator asked for it."""

    target: int
    chosen: bool = False


@dataclass(frozen=True, slots=True)
class TransferReady:
    """The target of the transfer has the whole log, and no proposal is pending."""


@dataclass(frozen=True, slots=True)
class IndexObserved:
    """The leader of `epoch` has reported its commit index and its visible index, which is the
    highest log index for which no cache can still serve older data."""

    epoch: int
    commit: int
    visible_index: int


Happened = (
    GroupFormed
    | GroupFound
    | StateMissing
    | StateFetched
    | CampaignDue
    | PreVoteWon
    | TimeoutNowReceived
    | CampaignFailed
    | LogBehind
    | LogPartReceived
    | LogFetched
    | SourceCompacted
    | Won
    | SteppedDown
    | TransferDue
    | TransferReady
    | IndexObserved
    | None
)
