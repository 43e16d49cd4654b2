"""Produces the cluster's server-sent events, once for all clients (`http/web/feeds.py`).

- `cluster`: the whole `/v1/cluster` document. It is sent after every change and about once a
  second, so it also shows that the stream is alive.
- `change`: one change, with its number as the event id, so that a client can resume with
  `Last-Event-ID` without missing changes.
- `second`: the sales statistics of one second.
- `gap`: a period of write downtime, which replaces any earlier period that it overlaps.
- `step`: a step of the running guided scenario.
"""

from typing import Final

from emporium.core.contracts.messages.frontend_reports import HistoryChange
from emporium.core.http.web import documents
from emporium.core.ops.ticker import Ticker
from emporium.roles.frontend.api.bodies import cluster_document
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.monitor.observer import REPORT_MS, News

PERIOD_MS: Final = 1_000.0


class Live:
    """Publishes a frontend's cluster events to its stream clients, from one thread."""

    def __init__(self, dependencies: FrontendDependencies) -> None:
        self._parts = dependencies
        self.cluster, self.feed = dependencies.cluster, dependencies.feed
        self._clock = dependencies.clock
        self._published_at = -PERIOD_MS
        self._stopped, self._seen = False, 0
        self.ticker = Ticker("live", self._tick, dependencies.clock)

    def gather(self) -> None:
        """Publish new events and the cluster state, if anything changed or an update is due."""
        seen = self.cluster.last_change
        news = self._parts.observer.tick()
        now, stopped = self._clock.now_ms(), self._parts.observer.stopped_since() is not None
        due = now - self._published_at > PERIOD_MS + REPORT_MS
        changed = stopped != self._stopped or seen != self._seen
        if due or changed or any((news.changes, news.gaps, news.steps, news.seconds)):
            self._published_at, self._stopped, self._seen = now, stopped, seen
            self.feed.publish(self._facts(news), self._state)

    def _state(self) -> bytes:
        return _event("cluster", cluster_document.cluster(self._parts))

    def _facts(self, news: News) -> list[tuple[int, bytes]]:
        """Encode the events in `news`, and pair each with the number that a reconnecting client
        resumes from. A change has its own number, and any other event gets the number of the latest
        change."""
        last = self._parts.observer.history.last_number
        return [
            *((each.number, _change_event(each)) for each in news.changes),
            *((last, _event("step", each)) for each in news.steps),
            *((last, _event("gap", cluster_document.gap(each))) for each in news.gaps),
            *((last, _event("second", cluster_document.second(each))) for each in news.seconds),
        ]

    def _tick(self) -> float:
        self.gather()
        self.cluster.wait_for_change(self._seen, REPORT_MS)
        return 0.0


def _change_event(change: HistoryChange) -> bytes:
    return _event("change", cluster_document.change(change), change.number)


def _event(name: str, data: dict[str, object], number: int = 0) -> bytes:
    id_line = f"id: {number}\n" if number else ""
    return f"{id_line}event: {name}\ndata: ".encode() + documents.encode(data) + b"\n"
