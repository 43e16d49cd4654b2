"""Model frontends: writes are tried as the real frontend tries them (`Tries` is its code); reads go
through a holder, or to the catalog's replicas in turn, with fills."""

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Protocol

from emporium.core.contracts.health.leaders import NO_REPLICA
from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.batches import Batch, Decided, SendAlone, Undecided
from emporium.core.contracts.messages.cache_requests import item_key, topic_key
from emporium.core.contracts.messages.catalog_requests import (
    ChangeItem,
    ItemChanged,
    ItemFound,
    ItemList,
    ItemMissing,
    LedgerLength,
    QueryItem,
    QueryTopic,
    TakeConflict,
    TakeRefused,
)
from emporium.core.contracts.messages.offers import ReadOffers
from emporium.core.contracts.messages.order_requests import (
    FindPurchase,
    OrderFound,
    OrderMissing,
    OrderRecorded,
    Purchase,
    PurchaseConflict,
    PurchaseFound,
    PurchaseRefused,
    ReadOrder,
)
from emporium.core.ops import errors
from emporium.core.replication.feature_levels import levels
from emporium.roles.frontend.routing.purchasing import may_join
from emporium.roles.frontend.routing.tries import MOST_TRIES, Tries
from emporium.roles.frontend.routing.view import ClusterChange, ObservedLeader
from tests.simulation.holders import Cache, CacheClient, Process

if TYPE_CHECKING:
    from tests.simulation.run import Store

OrderWrite = Purchase | shop.PlaceOrder | shop.SettleOrder
ItemWrite = ChangeItem | shop.CreateItems | shop.EditItems
DEFINITE = (
    Decided,
    OrderRecorded,
    PurchaseRefused,
    PurchaseConflict,
    ItemChanged,
    TakeRefused,
    TakeConflict,
    OrderFound,
    OrderMissing,
    PurchaseFound,
    ItemMissing,
    LedgerLength,
    shop.OrderResult,
    shop.Rejection,
    shop.ItemsWritten,
    shop.OrderList,
    shop.FeedPage,
    shop.CursorInvalid,
)
AGAIN_MS = 40.0
LOOK_MS = 50.0  # how late silence may be noticed


class Done(Protocol):
    """Takes an answer."""

    def __call__(self, answer: object, *, cached: bool) -> None:
        """The answer (None: unknown, or not read; an error: surely nothing was done) and whether it
        came from a copy."""


@dataclass(slots=True)
class Job:
    """One request of a client on its way."""

    number: int
    role: str
    payload: object
    deadline: float  # true time
    done: Done
    key: str | ReadOffers = ""  # of a read
    write: Tries | None = None
    leader: ObservedLeader | None = None  # the leader under which a write was sent
    session: str = ""
    tries: int = 0
    asked: int = -1  # the replica that has it now
    failed: set[int] = field(default_factory=set)


class Frontend(Process):
    """One frontend over all its lives."""

    def __init__(self, store: Store, number: int) -> None:
        super().__init__(store, f"f{number}")
        self.cache_client = CacheClient(self) if store.plan.cache_mode == "frontend" else None
        self._jobs: dict[int, Job] = {}
        self._number = 0
        self._forming: list[tuple[OrderWrite, Done]] = []  # the next batch

    # --- life ---

    def start(self) -> None:
        """A new life."""
        if not self.alive:
            super().start()
            if self.cache_client is not None:
                self.cache_client.start()
            self._look(self.life)

    def crash(self) -> None:
        """Its clients see their connections end."""
        if not self.alive:
            return
        super().crash()
        if self.cache_client is not None:
            self.cache_client.crash()
        jobs, self._jobs = self._jobs, {}
        for job in jobs.values():
            job.done(None, cached=False)
        forming, self._forming = self._forming, []
        for _, done in forming:
            done(None, cached=False)

    def shut_down(self) -> bool:
        """With its holder, if it has one."""
        return self.cache_client is not None and self.cache_client.shut_down()

    def lost(self, role: str, replica: int) -> None:
        """Requests on a lost connection are repeated."""
        if not self.runs(self.lost, role, replica):
            return
        if self.cache_client is not None and role == "catalog":
            self.cache_client.holder.disconnected(replica)
        for job in [j for j in self._jobs.values() if (j.role, j.asked) == (role, replica)]:
            if job.write is None:
                self._again(job)
            else:
                self._failed(job, errors.Unreachable(sent=True))

    def view_changed(self, changes: list[ClusterChange]) -> None:
        """What is in flight in vain is given up, and what waits tries again (PROTOCOL 3.5)."""
        for job in [j for j in self._jobs.values() if j.write is not None and j.tries]:
            if job.number not in self._jobs:
                continue  # what another one came to has ended it
            if job.asked == NO_REPLICA:
                if changes:
                    self._ask(job)
            elif any(self._in_vain(job, change) for change in changes):
                self._failed(job, errors.Abandoned())

    def _in_vain(self, job: Job, change: ClusterChange) -> bool:
        return change.role == job.role and self.view.in_vain(change, job.asked, job.leader)

    def reported(self, vitals) -> None:
        """A replica's vitals."""
        if self.runs(self.reported, vitals):
            self.view.observe_vitals(vitals, self.local)

    def _look(self, life: int) -> None:
        if life == self.life and self.alive:
            if not self.paused:
                self.view_changed(self.view.tick(self.local))
                for (role, number), vitals in self.view.report(self.local):
                    replica = self.store.replicas[role][number]
                    self.store.network.send(self.name, replica.name, replica.reported, vitals)
            self.world.after(LOOK_MS, self._look, life)

    # --- what clients ask ---

    def purchase(self, purchase: OrderWrite, patience_ms: float, done: Done) -> None:
        """Buy or sell."""
        in_turn = self.world.chance(0.15)  # by a seed's route
        write = Tries(self.view, "order", in_turn=in_turn)
        gather_ms = self.store.plan.gather_ms
        if not (gather_ms and self.alive and may_join(purchase)):
            self._begin("order", purchase, patience_ms, done, write=write)
            return
        if not self._forming:
            deadline = self.world.now + patience_ms
            self.world.after(gather_ms, self._send_batch, self.life, write, deadline)
        self._forming.append((purchase, self.store.recorder.recording(self.name, purchase, done)))

    def _send_batch(self, life: int, tries: Tries, deadline: float) -> None:
        if life != self.life or not self.runs(self._send_batch, life, tries, deadline):
            return
        members, self._forming = self._forming, []

        def distribute(answer: object, **_: bool) -> None:
            if isinstance(answer, errors.RequestError):
                answer = Decided((SendAlone(),) * len(members))
            outcomes = answer.outcomes if isinstance(answer, Decided) else [answer] * len(members)
            for (write, done), outcome in zip(members, outcomes, strict=True):
                if not isinstance(outcome, Undecided):
                    done(outcome, cached=False)
                    continue
                job = self._add("order", write, deadline, done, write=tries.for_one())
                if failure := errors.of_failure(outcome):
                    self._failed(job, failure)
                else:
                    self._ask(job)

        batch = Batch(tuple(write for write, _ in members))
        self._ask(self._add("order", batch, deadline, distribute, write=tries))

    def change(self, change: ItemWrite, patience_ms: float, done: Done) -> None:
        """The operator's change."""
        write = Tries(self.view, "catalog", in_turn=False)
        self._begin("catalog", change, patience_ms, done, write=write)

    def send(self, request: object, patience_ms: float, done: Done) -> None:
        """Route a write, or a read other than of an item or a topic."""
        if isinstance(request, OrderWrite):
            self.purchase(request, patience_ms, done)
        elif isinstance(request, ItemWrite):
            self.change(request, patience_ms, done)
        elif isinstance(request, ReadOffers):
            level = max(map(levels.of_heartbeat, self.view.reached("catalog")), default=0)
            key = request if level >= request.min_level else ""
            self._begin("catalog", request, patience_ms, done, key)
        else:
            role = "catalog" if isinstance(request, QueryTopic | shop.SearchItems) else "order"
            self._begin(role, request, patience_ms, done)

    def read_order(self, number: int, patience_ms: float, done: Done) -> None:
        """An order, at any replica."""
        self._begin("order", ReadOrder(number, "linearizable"), patience_ms, done, "order")

    def find(self, request_id: str, patience_ms: float, done: Done) -> None:
        """What became of a request id, at any replica."""
        self._begin("order", FindPurchase(request_id), patience_ms, done, "order")

    def read(self, item: str, topic: str, patience_ms: float, done: Done) -> None:
        """An item, or, where `item` is empty, a list."""
        query = QueryItem(item, "linearizable") if item else QueryTopic(topic, "linearizable")
        key = item_key(item) if item else topic_key(topic)
        self._begin("catalog", query, patience_ms, done, key)

    def _begin(
        self,
        role: str,
        payload: object,
        patience_ms: float,
        done: Done,
        key: str | ReadOffers = "",
        write: Tries | None = None,
    ) -> None:
        if not self.alive:
            done(None, cached=False)
            return
        done = self.store.recorder.recording(self.name, payload, done)
        job = self._add(role, payload, self.world.now + patience_ms, done, key, write)
        self._set_out(self.life, job)

    def _add(self, role, payload, deadline, done, key="", write=None) -> Job:
        self._number += 1
        job = self._jobs[self._number] = Job(
            self._number, role, payload, deadline, done, key, write
        )
        self.world.at(max(deadline, self.world.now), self._give_up, self.life, job.number)
        return job

    def _set_out(self, life: int, job: Job) -> None:
        if not self.runs(self._set_out, life, job) or job.number not in self._jobs:
            return
        if life != self.life or not job.key or job.role == "order":
            self._ask(job)
        elif self.cache_client is not None:
            value = self.cache_client.get(job.key)
            if value is not None:
                self._finish(job, value, cached=True)
                return
            job.session = self.cache_client.session()
            self._ask(job)
        elif self.store.caches:
            cache = self.store.caches[0]
            network = self.store.network
            network.send(self.name, cache.name, cache.lookup, self, job.number, job.key)
            wait = self.store.plan.heartbeat_ms
            self.world.after(wait, self._cache_silent, self.life, job.number)
        else:
            self._ask(job)

    def cache_said(self, number: int, value: object, session: str) -> None:
        """A copy, or the session for a fill."""
        job = self._jobs.get(number)
        if job is None or not self.runs(self.cache_said, number, value, session) or job.tries:
            return
        if value is not None:
            self._finish(job, value, cached=True)
        else:
            job.session = session
            self._ask(job)

    def _cache_silent(self, life: int, number: int) -> None:
        job = self._jobs.get(number)
        if life != self.life or job is None or job.tries:
            return
        if self.runs(self._cache_silent, life, number):
            self._ask(job)

    # --- asking replicas ---

    def _target(self, job: Job) -> int:
        if job.write is not None:
            return job.write.target()
        chosen = self.view.choose(job.role, without=frozenset(job.failed))
        if chosen < 0:
            job.failed.clear()
        return chosen

    def _ask(self, job: Job) -> None:
        replica = self._target(job)
        job.tries += 1
        job.asked = replica
        if job.tries == 2:
            self.world.count("retries")
        if job.write is not None and job.tries > MOST_TRIES:
            self._give_up(self.life, job.number)
            return
        wait = self.store.plan.timeout_ms * 1.5
        if job.write is not None:
            wait = job.deadline - self.world.now
            job.leader = self.view.leader(job.role)
        if replica < 0:
            pause = AGAIN_MS if job.write is None else job.write.pause_ms()
            self.world.after(pause, self._too_late, self.life, job.number, job.tries)
            return
        target = self.store.replicas[job.role][replica]
        correlation_id = (self, self.life, job.number * 1_000 + job.tries)
        self.store.network.send(
            self.name, target.name, target.request, correlation_id, job.payload, wait
        )
        if job.write is None:
            self.world.after(wait, self._too_late, self.life, job.number, job.tries)

    def _failed(self, job: Job, error: errors.EmporiumError) -> None:
        """A try of a write has no outcome."""
        assert job.write is not None
        try:
            job.write.failed(job.asked, error)
        except errors.EmporiumError as final:
            self._finish(job, final, cached=False)
            return
        job.asked = NO_REPLICA
        pause = job.write.pause_ms()
        self.world.after(pause, self._too_late, self.life, job.number, job.tries)

    def _too_late(self, life: int, number: int, tries: int) -> None:
        job = self._jobs.get(number)
        if life != self.life or job is None or job.tries != tries:
            return
        if self.runs(self._too_late, life, number, tries):
            job.failed.add(job.asked)
            self._ask(job)

    def _again(self, job: Job) -> None:
        if job.tries and job.number in self._jobs:
            self.world.after(1.0, self._too_late, self.life, job.number, job.tries)

    def returned(self, life: int, number: int, payload: object) -> None:
        """A replica's answer to one of our tries."""
        if life != self.life or not self.runs(self.returned, life, number, payload):
            return
        job_number, tries = divmod(number, 1_000)
        job = self._jobs.get(job_number)
        if job is None:
            return
        if job.write is not None and (tries != job.tries or job.asked == NO_REPLICA):
            return  # it was given up in flight
        failure = errors.of_failure(payload)
        if job.write is not None and (payload is None or failure is not None):
            self._failed(job, failure or errors.Unreachable(sent=True))
        elif isinstance(failure, errors.FeatureNotEnabled):
            self._finish(job, failure, cached=False)
        elif isinstance(payload, DEFINITE):
            try:
                payload = job.write.answered(job.payload, payload) if job.write else payload
            except errors.OutcomeUnknown as error:
                payload = error
            self._finish(job, payload, cached=False)
        elif isinstance(payload, ItemFound | ItemList):
            self._fill(job, payload)
            self._finish(job, payload, cached=False)
        elif tries == job.tries:  # not leading, unknown, unavailable, overloaded, lost
            job.failed.add(job.asked)
            self.world.after(AGAIN_MS, self._too_late, self.life, job_number, tries)

    def _fill(self, job: Job, value: object) -> None:
        if not job.session:
            return
        if self.cache_client is not None:
            self.cache_client.put(job.key, value, job.session)
            return
        cache: Cache = self.store.caches[0]
        network = self.store.network
        network.send(self.name, cache.name, cache.put, job.key, value, job.session)

    def _finish(self, job: Job, value: Any, *, cached: bool) -> None:
        del self._jobs[job.number]
        if cached:
            self.world.count("cached_reads")
        if isinstance(value, errors.EmporiumError):
            self.world.count("surely_nothing" if value.definite else "unknown_outcomes")
            value = value if value.definite else None
        elif value is None:
            self.world.count("reads_given_up")
        job.done(value, cached=cached)

    def _give_up(self, life: int, number: int) -> None:
        if life != self.life or number not in self._jobs:
            return
        if self.runs(self._give_up, life, number):
            job = self._jobs[number]
            if job.write is None:
                self._finish(job, None, cached=False)
                return
            if job.asked != NO_REPLICA:
                self._failed(job, errors.TimedOut())
            if number in self._jobs:
                self._finish(job, job.write.given_up(""), cached=False)
