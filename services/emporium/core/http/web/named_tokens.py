"""Loads the named tokens, which each identify one holder, and reloads them if their file
changes."""

from pathlib import Path
from typing import Final

from emporium.core.http.web.long_polls import LongPoll
from emporium.core.ops.config import named_tokens
from emporium.core.ops.config.named_tokens import RELOAD_MS, Holder
from emporium.core.ops.telemetry.audit_log import AuditLog
from emporium.core.ops.ticker import Ticker
from emporium.core.ops.watched_files import WatchedFiles

_MAX_REVOKED: Final = 1_000


class NamedTokens:
    """The tokens in the token file. `holders` maps each valid token's digest to its holder. The
    thread of `ticker` reloads the file, so requests never read it."""

    def __init__(self, path: str, audit: AuditLog | None = None) -> None:
        """Load the token file at `path`. Later additions and revocations are logged to `audit`."""
        self._path, self._audit = Path(path), audit
        self._polls: dict[LongPoll, Holder] = {}
        self.holders: dict[str, Holder] = {}
        self.revoked: dict[str, Holder] = {}  # recently revoked, to name them in the audit log
        self._file = WatchedFiles(named_tokens.FILE_NAME, [path], self._load, self.holders)
        self.ticker = Ticker("tokens", self.reload)

    def end_when_revoked(self, poll: LongPoll, holder: Holder) -> None:
        """End `poll` when the holder's token is removed from the file."""
        self._polls[poll] = holder
        poll.on_end(self._polls.pop)

    def reload(self) -> float:
        """Reload the token file if it has changed, and end the long polls of revoked tokens.
        Returns the ms until the next check."""
        before = self.holders
        self._file.refresh()
        for poll, holder in self._polls.copy().items():
            if holder.digest not in self.holders:
                poll.end()
        if self._audit and before is not self.holders:
            old, new = set(before.values()), set(self.holders.values())
            for message, changed in (("revoked", old - new), ("added", new - old)):
                lines = ({"holder": each.name, "rank": each.role} for each in sorted(changed))
                self._audit.write(message, lines)
        return self.ticker.until_next(RELOAD_MS)

    def _load(self) -> dict[str, Holder]:
        """Load the file. Valid lines apply even if others are invalid, so that a mistake cannot
        delay a revocation."""
        text = named_tokens.read_text(self._path)
        valid, problem = named_tokens.parse(text)
        kept = self.holders.keys() & named_tokens.digests_in(text)
        holders = {digest: self.holders[digest] for digest in kept} | valid
        gone = [each for each in (self.revoked | self.holders).items() if each[0] not in holders]
        self.revoked, self.holders = dict(gone[-_MAX_REVOKED:]), holders
        if problem:
            raise ValueError(problem)
        return self.holders
