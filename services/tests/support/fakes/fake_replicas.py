"""The fake store as nine processes, with elections, a cache and activity logs."""

import itertools
from collections import Counter
from dataclasses import dataclass, field
from typing import Any

from werkzeug import Request, Response

from emporium.core.contracts.messages.cache_requests import (
    LookupCache,
    SearchCache,
    item_key,
    topic_key,
)
from emporium.core.contracts.messages.catalog_requests import (
    ChangeItem,
    ItemChanged,
    QueryItem,
    QueryTopic,
)
from emporium.core.contracts.messages.order_requests import OrderRecorded, PurchaseRefused
from emporium.editions.bookstore.routes_common import book
from emporium.lab.cluster import port as cluster
from emporium.lab.scenarios.items import scenario_items
from emporium.roles.frontend.routing.copies import CachedAnswer, FoundCopy
from tests.support.fakes.fake_server import forward, json_response
from tests.support.fakes.fake_store import FakeStore, items_in
from tests.support.in_memory.frontend import make_frontend

# Injected bugs, in addition to those of `fake_store`.
UNEVEN = "uneven"  # one replica gets all reads
UNCACHED = "uncached"  # the cache never hits
NO_HANDOVER = "no handover"  # an impaired leader keeps leading
FLAPS = "flaps"  # an impaired replica keeps taking the leadership back
NO_FAILBACK = "no failback"  # a healed replica never leads again
NO_RELAY = "no relay"  # a frontend sells only if it reaches the order leader
NO_FAULT = "no fault"  # killed processes keep running


@dataclass
class Process:
    """One fake process."""

    name: str
    role: str
    replica: int
    pid: int
    incarnation: str = ""
    paused: bool = False
    epoch: int = 1
    event_counts: dict[str, int] = field(default_factory=dict)
    requests: Counter[str] = field(default_factory=Counter)  # by path
    log: list[str] = field(default_factory=list)
    address: str = "127.0.0.1:9"
    missed: list[str] = field(default_factory=list)  # lines of updates while it was away


@dataclass
class LoggingCache:
    """A frontend's `Copies`, held by a fake cache process."""

    process: Process
    hits: bool
    entries: dict[str, CachedAnswer] = field(default_factory=dict)
    tier = "cache"
    keeps = True

    def find(self, key: str, query: LookupCache | SearchCache) -> FoundCopy:
        if not self.process.pid:
            return FoundCopy(None)
        line = f"lookup,{query.item}" if isinstance(query, LookupCache) else f"search,{query.topic}"
        self.process.log.append(line)
        return FoundCopy(self.entries.get(key) if self.hits else None, session=line)

    def fill(self, key: str, answer: CachedAnswer, session: str) -> None:
        kind, _, subject = session.partition(",")
        self.process.log.append(f"put_{kind}_cache,{subject}")
        self.entries[key] = answer

    def drop(self, item: str) -> bool:
        self.process.log.append(f"invalidate_cache,{item}")
        return self.entries.pop(item_key(item), None) is not None


class ReplicatedStore(FakeStore):
    """Sells the scenarios' items. It handles one request at a time, so it is linearizable."""

    def __init__(self, bug: str = "", edition: str = "bookstore") -> None:
        super().__init__(items_in(scenario_items()), bug)
        self.affected = range(30, 10**9, 30)
        self.longest_page = 100
        self.edition = edition
        self.pids = itertools.count(100)
        self.processes: dict[str, Process] = {}
        for role, count in (("frontend", 2), ("cache", 1), ("catalog", 3), ("order", 3)):
            for number in range(count):
                name = f"{role}-{number}"
                mark = f"{name}-a" if role in cluster.GROUPS else ""
                self.processes[name] = Process(name, role, number, next(self.pids), mark)
        self.epochs = {"catalog": 1, "order": 1}
        self.primaries = {"catalog": "catalog-0", "order": "order-0"}
        self.cuts: set[tuple[str, str]] = set()
        self.delays: set[tuple[str, str]] = set()
        self.slow_disks: set[str] = set()
        self.log_turn = 0
        self.token = ""
        self.cache = LoggingCache(self.processes["cache-0"], hits=bug != UNCACHED)
        self._frontend = make_frontend(self.cache, store=self, edition=edition, faults=True)

    def isolated(self, name: str) -> bool:
        """Whether a replica lacks both directions to both others."""
        role = self.processes[name].role
        inside = [pair for pair in self.cuts if all(end.startswith(role) for end in pair)]
        return sum(name in pair for pair in inside) >= 2

    def impaired(self, name: str) -> bool:
        """Whether a replica has a slow disk, or is an order replica cut from the catalog leader."""
        cut = name.startswith("order") and (name, self.primaries["catalog"]) in self.cuts
        return cut or name in self.slow_disks

    def able(self, name: str) -> bool:
        """Whether a process runs and can be reached."""
        process = self.processes[name]
        return bool(process.pid) and not process.paused and not self.isolated(name)

    def elect(self) -> None:
        """Replace a dead primary at once, where a majority lives."""
        for role, primary in self.primaries.items():
            names = [
                p.name for p in self.processes.values() if p.role == role and self.able(p.name)
            ]
            fit = [name for name in names if self.bug == NO_HANDOVER or not self.impaired(name)]
            flaps = self.bug == FLAPS and fit != names
            if len(names) >= 2 and (primary not in fit or flaps):
                self.primaries[role] = fit[0]
                self.epochs[role] += 1
            for name in names if len(names) >= 2 else []:
                self.processes[name].epoch = self.epochs[role]

    def serves(self, role: str) -> bool:
        """Whether a group has a leader and a majority."""
        names = [p.name for p in self.processes.values() if p.role == role and self.able(p.name)]
        return len(names) >= 2 and self.primaries[role] in names

    def log(self, role: str, line: str, *, everywhere: bool = False) -> None:
        """Log a line at the next usable replica of a role, or at all of them."""
        names = [p for p in self.processes.values() if p.role == role and self.able(p.name)]
        if everywhere:
            for process in self.processes.values():
                if process.role == role:
                    (process.log if process in names else process.missed).append(line)
        elif names:
            self.log_turn += 0 if self.bug == UNEVEN else 1
            names[self.log_turn % len(names)].log.append(line)

    def respond(self, role: str, replica: int, payload: object) -> object:
        """Respond, and write the activity logs as the real processes do."""
        response = super().respond(role, replica, payload)
        primary = self.processes[self.primaries["catalog"]]
        match payload, response:
            case QueryItem(item=item), _:
                self.log("catalog", f"query_by_item,{item}")
            case QueryTopic(topic=topic), _:
                self.log("catalog", f"query_by_topic,{topic}")
            case ChangeItem(item=item), ItemChanged():
                self.log("catalog", f"update,{item},10,na", everywhere=True)
                self.cache.drop(item)
                for topic in (self.items[item].topic, ""):
                    self.cache.entries.pop(topic_key(topic), None)
            case _, PurchaseRefused(reason="out_of_stock"):
                primary.log.append(f"query_by_item,{payload.item}")
            case _, OrderRecorded(sale=sale, repeated=False):
                primary.log.append(f"query_by_item,{sale.item}")
                self.log("catalog", f"update,{sale.item},na,-{sale.quantity}", everywhere=True)
                self.log("order", f"bought book {sale.item}")
                self.cache.drop(sale.item)
        return response

    def handle(self, name: str, request: Request) -> Response | None:
        """Respond to an HTTP request to the process `name`."""
        with self.lock:
            process = self.processes[name]
            if not process.pid:
                return None
            process.requests[request.path] += 1
            if process.role != "frontend":
                return self._handle_direct(process, request)
            if request.path == "/v1/cluster":
                return json_response(self.view_of(name))
            if request.path.startswith("/v1/cluster/leaders/"):
                role = request.path.rpartition("/")[2]
                self.primaries[role] = f"{role}-{request.get_json()['id']}"
                self.epochs[role] += 1
                self.elect()
                return json_response({})
            buys = request.method == "POST" or request.path == "/buy"
            stranded = self.bug == NO_RELAY and (self.primaries["order"], name) in self.cuts
            if not self.serves("catalog") or (buys and (stranded or not self.serves("order"))):
                return json_response({"definite": True}, 503)
            return forward(self._frontend, request)

    def _handle_direct(self, process: Process, request: Request) -> Response:
        """The scenarios also query the cache and individual catalog replicas."""
        if request.path == "/v1/digest":
            allowed = request.headers.get("Authorization") == f"Bearer {self.token}"
            return json_response({}, 200 if allowed else 401)
        if request.path not in ("/search", "/query_by_topic", "/query_by_item"):
            return json_response({}, 404)
        item = request.args.get("item_number")
        process.log.append(f"{request.path[1:]},{item or request.args['topic']}")
        return json_response({"result": book(self.items[item]) if item else []})

    def view_of(self, frontend: str) -> dict[str, Any]:
        """The cluster as a frontend sees it, which may be cut off from a leader."""
        leaders = {
            role: {"id": self.processes[name].replica, "epoch": self.epochs[role]}
            for role, name in self.primaries.items()
        }
        rows = [
            {"role": p.role, "id": p.replica, "healthy": (p.name, frontend) not in self.cuts}
            | {"serving": self.able(p.name)}
            for p in self.processes.values()
        ]
        return {"edition": self.edition, "leaders": leaders, "nominated": {}, "replicas": rows}
