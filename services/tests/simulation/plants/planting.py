"""What a planted bug is, and under which plan its seed runs."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from types import ModuleType
from typing import Any, Final
from unittest import mock

from emporium.core.replication.election.policies.raft import Raft
from emporium.core.replication.election.policy import CampaignView
from emporium.core.replication.feature_levels import levels
from tests.simulation.plan import Plan, base_plan_of, plan_of
from tests.simulation.plants.lease_plants import LEASE_SCRIPTS
from tests.simulation.plants.schedules import MORE_SCRIPTS
from tests.simulation.plants.scripts import IN_VAIN, SCRIPTS
from tests.simulation.plants.voter_plants import VOTER_SCRIPTS
from tests.simulation.run import Result, run_seed
from tests.simulation.watch import Watch

ALL_SCRIPTS = {**SCRIPTS, **MORE_SCRIPTS, **VOTER_SCRIPTS, **LEASE_SCRIPTS}
SEEDS_TRIED = 80
QUIET: dict[str, object] = {
    "cache_mode": "off",
    "loss": 0.0,
    "duplicate": 0.0,
    "late": 0.0,
    "ordered": True,
    "delay_ms": 0.5,
    "heartbeat_ms": 100.0,
    "timeout_ms": 400.0,
    "lease_ms": 0.0,
    "leased_reads": False,  # some schedules need clocks that drift more than a lease allows
    "permanent": False,
}
PRIMARY_BACKUP: dict[str, Any] = {
    "catalog_mode": "primary-backup",
    "order_mode": "primary-backup",
    "nominators": (),
}
CRASHES: dict[str, Any] = {
    "faults": {"crash": 4, "crash_leader": 8, "restart_all": 6, "isolate_leader": 6},
    "fault_every_ms": 120.0,
    "think_ms": 20.0,
}
PROFILES: dict[str, dict[str, object]] = {
    "random": {},
    "one by one": {"catalogs": 3, "orders": 1, "batch_entries": 1, **QUIET, "think_ms": 5.0},
    "two holders": {
        **QUIET,
        "catalogs": 3,
        "orders": 3,
        "cache_mode": "frontend",
        "frontends": 2,
        "clients": 6,
        "think_ms": 5.0,
        "reads": 0.8,
        "lease_ms": 200.0,
    },
    "three": {"catalogs": 3, "orders": 1, **QUIET},
    "three orders": {"catalogs": 1, "orders": 3, **QUIET, "acknowledge": "sold"},
    "five": {"catalogs": 5, "orders": 1, **QUIET},
    "leased": {
        **QUIET,
        "catalogs": 3,
        "orders": 1,
        "frontends": 1,
        "clients": 2,
        "delay_ms": 0.1,
        "sync_ms": 0.1,
        "heartbeat_ms": 250.0,
        "timeout_ms": 2_000.0,
        "fault_ms": 6_000.0,
        "lease_ms": 1_000.0,
        "leased_reads": True,
    },
    "tiny table": {"small_limits": True},
    "crashes": CRASHES,
    "disks": {
        "faults": {
            "lose_disk": 8,
            "set_back": 4,
            "crash_leader": 6,
            "isolate": 6,
            "receive_nothing": 2,
        },
        "fault_every_ms": 120.0,
        "think_ms": 30.0,
    },
    "copies": {
        "cache_mode": "frontend",
        "frontends": 2,
        "clients": 4,
        "think_ms": 8.0,
        "faults": {
            "pause_leader": 4,
            "isolate_leader": 6,
            "crash_leader": 4,
            "shut_down_leader": 6,
            "cut_holder": 8,
            "pause_holder": 4,
            "receive_nothing": 3,
            "send_nothing": 3,
            "one_way": 4,
            "bad_weather": 3,
        },
        "fault_every_ms": 120.0,
    },
    "snapshots": {
        "snapshot_entries": 6,
        "keep_entries": 2,
        "clients": 4,
        "think_ms": 10.0,
        "faults": {"restart_all": 10, "crash": 5, "crash_leader": 5},
    },
    "prices": {
        "cache_mode": "frontend",
        "frontends": 2,
        "clients": 4,
        "think_ms": 8.0,
        "reads": 0.9,
        "price_changes": 8,
    },
    "few minimum indexes": {
        "cache_mode": "frontend",
        "frontends": 2,
        "copies": 1,
        "clients": 6,
        "think_ms": 5.0,
        "reads": 0.7,
        "ordered": False,
        "late": 0.05,
    },
    "leaving holders": {
        "cache_mode": "frontend",
        "frontends": 2,
        "clients": 4,
        "think_ms": 8.0,
        "reads": 0.7,
        "faults": {"shut_down_holder": 1},
        "fault_every_ms": 150.0,
    },
    "failing disks": {
        "faults": {"failing_disk": 8, "crash_leader": 6, "isolate": 6},
        "fault_every_ms": 120.0,
        "think_ms": 20.0,
    },
    "raft": {"catalog_mode": "raft", "order_mode": "raft", **CRASHES},
    "picked": {
        "catalog_mode": "leader",
        "order_mode": "leader",
        "nominators": ("picking",),
        **CRASHES,
    },
    "nominated": {
        "catalog_mode": "leader",
        "order_mode": "leader",
        "nominators": ("picking", "contradicting", "stale"),
        **CRASHES,
    },
    "three machines": {
        **QUIET,
        "catalog_mode": "leader",
        "order_mode": "leader",
        "nominators": ("picking",),
        "catalogs": 3,
        "orders": 3,
        "clients": 2,
        "think_ms": 2_000.0,
        "fault_ms": 250.0,
    },
    "split votes": {
        "catalog_mode": "raft",
        "order_mode": "raft",
        "catalogs": 3,
        "orders": 3,
        **QUIET,
        "delay_ms": 25.0,
        "drift": 0.0,
        "at_the_edge": False,
        "for_good": True,
        "faults": {"crash_for_good": 1, "restart_all": 1},
        "heal_ms": 6_000.0,
    },
    "sold": {"acknowledge": "sold", "clients": 4, **CRASHES, "think_ms": 8.0, "reads": 0.1},
    "shop": {
        **QUIET,
        "catalogs": 1,
        "orders": 1,
        "cache_mode": "frontend",
        "lease_ms": 200.0,
        "shoppers": 4,
        "think_ms": 30.0,
        "fault_ms": 1_600.0,
        "faults": {"reset": 1},
    },
    "lasting": {
        **QUIET,
        "catalogs": 3,
        "orders": 3,
        "cache_mode": "frontend",
        "lease_ms": 200.0,
        "clients": 1,
        "think_ms": 400.0,
        "fault_ms": 500.0,
        "faults": {"reset": 1},
        "liveness": True,
    },
    "rush": {"clients": 4, "think_ms": 3.0, "fault_ms": 1_500.0},
}
PROFILES["conference"] = {**PROFILES["shop"], "conference": True, "fault_ms": 2_500.0}
PROFILES["lossy raft"] = {
    **PROFILES["three"],
    "catalog_mode": "raft",
    "order_mode": "raft",
    "loss": 0.2,
    "clients": 4,
    "think_ms": 5.0,
    "faults": {"receive_nothing": 1},
}
PROFILES["few buyers"] = {  # so that a stale cache entry is read before the next order removes it
    **PROFILES["conference"],
    "clients": 0,
    "shoppers": 2,
    "frontends": 1,
    "copies": 32,  # large enough that the entry is not evicted
    "think_ms": 4.0,
}
PROFILES["old batches"] = {"frontends": 1, "clients": 4, "think_ms": 20.0, "gather_ms": 15.0}
PROFILES["batches"] = {**PROFILES["old batches"], **CRASHES, "fault_ms": 1_500.0}
PROFILES["shop batches"] = {**PROFILES["shop"], "catalogs": 3, "frontends": 1, "gather_ms": 15.0}
PROFILES["old catalog"] = {"old_catalog": 0}
PROFILES["rooms"] = {**PROFILES["conference"], "rooms": True}
PROFILES["short pages"] = {**PROFILES["conference"], "small_limits": True}

UNWATCHED: Final[dict[str, Any]] = dict.fromkeys(
    ("_compare_chains", "_compare_states"), lambda *_: None
)


def _by_id(_policy: Raft, view: CampaignView) -> float:
    """The random numbers of a directed schedule in mode raft: the living campaign in the order of
    their ids, as the schedule expects."""
    return sum(peer < view.replica for peer in view.alive) / (len(view.peers) + 1)


@dataclass(frozen=True, slots=True)
class Plant:
    """One bug: `bug(original)` gives what stands in for `owner.function`."""

    name: str
    rule: str  # of PROTOCOL.md, that it breaks
    owner: type | ModuleType
    function: str
    bug: Callable[[Any], Any]
    seed: int
    profile: str = "random"
    script: str = ""
    mode: str = ""  # of both groups; empty: that of the profile, or primary-backup
    nominated: bool = False  # a frontend nominates the successor of a dead leader at once
    shows: str = ""  # a part of the failure that it causes; empty: any failure
    unwatched: bool = False  # replicas aren't compared at each step: a customer notices it
    shop: bool = False  # the store starts at the newest feature level instead of level 1
    carts: bool = False  # so does this, and the plain purchases become carts

    def plan(self) -> Plan:
        """What its seed means."""
        changes = {
            "automatic": None,
            "conference": False,
            **PRIMARY_BACKUP,
            **PROFILES[self.profile],
        }
        if self.mode:
            changes |= {"catalog_mode": self.mode, "order_mode": self.mode}
        if self.nominated:
            changes["nominators"] = ("picking",)
        if self.carts:
            changes |= {"carts": True, "level": levels.NEWEST}
        plan = plan_of(self.seed, "new") if self.shop else base_plan_of(self.seed)
        return plan.changed(**changes)

    @contextmanager
    def planted(self) -> Iterator[None]:
        """Run the code with the bug."""
        bug = self.bug(getattr(self.owner, self.function))
        with mock.patch.object(self.owner, self.function, bug):
            yield

    def run(self, *, planted: bool, tracing: bool = False) -> Result:
        """Its seed, with or without the bug."""
        script = ALL_SCRIPTS.get(self.script)
        with ExitStack() as stack:
            if script is not None:
                stack.enter_context(mock.patch.object(Raft, "fraction", _by_id))
            if planted:
                stack.enter_context(self.planted())
            if self.unwatched:
                stack.enter_context(mock.patch.multiple(Watch, **UNWATCHED))
            return run_seed(self.seed, self.plan(), script, tracing=tracing)

    def catch(self) -> Plant | None:
        """The first seed, from the named one on, that sees the bug. Any change of the code gives
        the same seeds other schedules, so that another seed may have to be named. A seed whose
        directed schedule doesn't come about without the bug either (in mode raft another replica
        may lead first) shows nothing."""
        for seed in range(self.seed, self.seed + SEEDS_TRIED):
            plant = replace(self, seed=seed)
            failure = plant.run(planted=True).failure
            if not failure or self.shows not in failure:
                continue
            in_vain = failure.startswith(IN_VAIN)
            if not (in_vain and plant.run(planted=False).failure == failure):
                return plant
        return None


def always(value: object) -> Callable[[Any], Any]:
    """A function that returns `value`, whatever its arguments are."""
    return lambda _original: lambda *_arguments, **_named: value
