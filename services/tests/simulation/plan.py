"""What a seed means: sizes, timings and how much of every fault."""

import dataclasses
import json
from dataclasses import dataclass, field
from random import Random

from emporium.core.contracts.messages.events import EVENTS_LEVEL
from emporium.core.replication.feature_levels import levels
from emporium.roles.catalog.items.restocker import RestockPlan
from emporium.roles.order.known_orders import answers_when_sold

ITEMS = (("1", "systems", 500), ("2", "systems", 6), ("3", "novels", 30))
"""(item, topic, initial stock): one that never runs out, one scarce, one in between."""
FIRST_PRICE = 1_000
DATA = json.dumps(
    {
        "items": [
            {
                "item": item,
                "title": f"Book {item}",
                "topic": topic,
                "price": FIRST_PRICE,
                "stock": stock,
            }
            for item, topic, stock in ITEMS
        ]
    }
)

FAULTS = {
    "crash": 10,
    "crash_leader": 8,
    "crash_both_leaders": 3,
    "crash_for_good": 4,
    "restart_all": 3,
    "pause": 5,
    "pause_leader": 6,
    "pause_answering": 4,
    "lose_disk": 5,
    "set_back": 3,
    "shut_down": 4,
    "shut_down_leader": 5,
    "isolate": 4,
    "isolate_leader": 5,
    "one_way": 5,
    "receive_nothing": 3,
    "send_nothing": 3,
    "split_groups": 2,
    "cut_holder": 4,
    "reset": 4,
    "slow_disk": 4,
    "clock_ahead": 2,
    "clock_back": 2,
    "clock_of_leader": 3,
    "bad_weather": 4,
    "pause_holder": 3,
    "crash_holder": 3,
}
"""How often each fault is chosen, relative to the others."""
MORE_FAULTS = {
    **FAULTS,
    "full_disk": 5,
    "failing_disk": 4,
    "blink": 8,
    "shut_down_holder": 6,
}
"""The same, in one seed of three."""
MODES = ("primary-backup", "leader", "raft")
NOMINATORS = ("picking", "picking", "stale", "contradicting")
CHANGES_OF_VOTERS = {"change_voters": 50}
"""These too, in one seed of four."""
SWITCHOVERS = {"switch_over": 30}
"""These, in one of four again."""
BAD_DISKS = {"failing_syncs": 15, "roll_back": 120}
"""And these. Most rollbacks do not happen, because they need a stable leader."""
LEVELS = {"new": 14, "upgraded": 4, "old": 2}
"""How often a store starts with events, gains them in mid-run, or stays without them."""
DRIFT = 0.005
DRIFT_AT_ITS_EDGE = 0.004975
"""Of two clocks, one this much faster and one slower: 1 % less a hair, the most that is allowed."""


@dataclass(frozen=True, slots=True)
class Plan:
    """Everything that a run depends on. Times in virtual ms."""

    seed: int
    catalogs: int = 3
    orders: int = 3
    frontends: int = 2
    cache_mode: str = "frontend"
    copies: int = 3  # of each holder; four times as many key minimum indexes
    clients: int = 3
    heartbeat_ms: float = 100.0
    timeout_ms: float = 400.0
    lease_ms: float = 160.0
    leased_reads: bool = True  # of the catalog's leader
    steady_ms: float = 300.0
    address_wait_ms: float = 0.0
    batch_entries: int = 64
    snapshot_entries: int = 10_000
    keep_entries: int = 2_000
    snapshot_part: int = 256 * 1024
    batch_rows: int = 10_000
    write_units: int = 128
    apply_entries: int = 64
    bootstrap_bytes: int = 64 * 1024  # 0: every data set is beside the first entry
    pending_proposals: int = 1_024
    delay_ms: float = 1.0
    sync_ms: float = 0.4
    ordered: bool = True
    loss: float = 0.0
    duplicate: float = 0.0
    late: float = 0.0
    drift: float = DRIFT  # each clock runs this much faster or slower, at most
    at_the_edge: bool = False  # each runs just so much faster or slower
    wire: bool = False  # messages go through their wire form
    gather_ms: float = 0.0  # how long a frontend collects writes for a batch; 0: it sends each
    old_catalog: int = -1  # the catalog replica that takes no batches, as in a rolling upgrade
    think_ms: float = 60.0
    reads: float = 0.45  # share of reads among what clients do
    restocks: int = 0
    price_changes: int = 0
    automatic: RestockPlan | None = None  # the automatic restock
    fault_ms: float = 3_000.0  # length of the phase with faults
    fault_every_ms: float = 250.0
    faults: dict[str, int] = field(default_factory=lambda: dict(FAULTS))
    permanent: bool = False  # a one-way cut inside a group stays for ever
    for_good: bool = False  # some replicas that crash never come back, at most f of a group
    catalog_mode: str = "primary-backup"
    order_mode: str = "primary-backup"
    acknowledge: str = "sold"  # when a purchase is answered; in mode raft always "recorded"
    nominators: tuple[str, ...] = ()  # frontends that nominate, by their kind (`nominators`)
    heal_ms: float = 6_000.0  # within so long after the faults the store must work again
    level: int = levels.BASE  # the feature level at the start
    finalize_ms: float | None = None  # when the operator starts to raise it
    carts: bool = False  # the other clients buy with carts instead of plain purchases
    shoppers: int = 0  # clients of level 3, which also bring a feed consumer
    conference: bool = False  # the shoppers also use the operations of level 5
    looks: bool = False  # and then also read availability, and confirm with keys
    rooms: bool = False  # and also use the capacities of level 7
    spare_after_ms: float = 0.0
    deferred_characters: int = 0
    liveness: bool = False  # the faults stay in place around a healthy core (`liveness`)
    long_liveness: bool = False  # and the store is watched long after it has settled
    small_limits: bool = False  # few open holds, short pages and rows (`run.SMALL_LIMITS`)

    @property
    def data(self) -> str:
        """The catalog's data set."""
        return json.dumps(levels.key_for(self.level) | json.loads(DATA))

    @property
    def starts_with_events(self) -> bool:
        """Whether the feed covers the store's whole history."""
        return self.level >= EVENTS_LEVEL

    @property
    def modes(self) -> dict[str, str]:
        """The mode of each group."""
        return {"catalog": self.catalog_mode, "order": self.order_mode}

    @property
    def sold(self) -> bool:
        """Whether a purchase is answered before the order group has recorded it."""
        return answers_when_sold(self.acknowledge, self.order_mode)

    def changed(self, **changes: object) -> Plan:
        """A plan with some fields replaced."""
        return dataclasses.replace(self, **changes)  # type: ignore[arg-type]


def plan_of(seed: int, kind: str = "") -> Plan:
    """What `seed` means. `kind`, a key of LEVELS, overrides the seed's own choice."""
    plan, random = base_plan_of(seed), Random(f"level {seed}")
    chosen = random.choices(list(LEVELS), list(LEVELS.values()))[0]
    kind, older = kind or chosen, random.randrange(levels.BASE, EVENTS_LEVEL)
    if kind == "old":
        return plan.changed(level=older)
    plan = plan.changed(shoppers=random.choice((2, 3, 4)), small_limits=random.randrange(3) == 0)
    plan = plan.changed(conference=Random(f"conference {seed}").randrange(3) > 0)
    if kind == "new":
        plan = plan.changed(level=levels.NEWEST, clients=random.choice((1, 2)))
        if random.randrange(5):
            return plan
        earlier = Random(f"earlier level {seed}").randrange(EVENTS_LEVEL, levels.NEWEST)
        return plan.changed(level=earlier, finalize_ms=random.uniform(0, plan.fault_ms / 2))
    return plan.changed(level=older, clients=2, finalize_ms=random.uniform(0, plan.fault_ms / 2))


def full_plan_of(seed: int) -> Plan:
    """`plan_of`, with the liveness phase. Half of the seeds reach it after fewer faults, because a
    group whose voters are changing leaves no replica outside the core."""
    plan, random = plan_of(seed), Random(f"liveness {seed}")
    plan = plan.changed(looks=True, spare_after_ms=Random(f"spare {seed}").choice((0, 5, 25, 25)))
    plan = plan.changed(deferred_characters=Random(f"defer {seed}").choice((0, 600, 4_096, 4_096)))
    if plan.conference and Random(f"rooms {seed}").randrange(2) == 0:
        plan = plan.changed(rooms=True, think_ms=plan.think_ms / 3)
    if Random(f"disks {seed}").randrange(4) == 0:
        plan = plan.changed(faults=plan.faults | BAD_DISKS)
    if seed % 2:
        plan = plan.changed(gather_ms=plan.think_ms / 4)
    elif seed % 6 == 0:
        plan = plan.changed(old_catalog=0)
    long_liveness, share = random.randrange(40) == 0, random.choice((0.25, 1.0))
    return plan.changed(
        liveness=True,
        long_liveness=long_liveness,
        fault_ms=share * plan.fault_ms,
        finalize_ms=plan.finalize_ms and share * plan.finalize_ms,
    )


def base_plan_of(seed: int) -> Plan:
    """What `seed` means for a store at feature level 1."""
    random = Random(f"plan {seed}")

    def one_in(times: int) -> bool:
        return random.randrange(times) == 0

    modes = Random(f"modes {seed}")  # a source of its own: other plans stay as they are
    sizes = random.choice(((3, 3),) * 8 + ((1, 3), (3, 1), (5, 3), (1, 1), (3, 5)))
    slow = one_in(6)
    tiny = one_in(2)
    plan = Plan(
        seed=seed,
        catalogs=sizes[0],
        orders=sizes[1],
        frontends=random.choice((1, 2, 2)),
        cache_mode=random.choice(("frontend", "frontend", "server", "server", "off")),
        clients=random.choice((2, 3, 4)),
        heartbeat_ms=200.0 if slow else 100.0,
        timeout_ms=800.0 if slow else 400.0,
        lease_ms=random.choice((400.0, 200.0)) if slow else random.choice((200.0, 160.0, 80.0)),
        batch_entries=random.choice((2, 3, 8)) if tiny else 64,
        snapshot_entries=random.choice((6, 12, 25)) if tiny else 10_000,
        keep_entries=random.choice((2, 5, 10)) if tiny else 2_000,
        snapshot_part=random.choice((300, 1_000, 100_000)) if tiny else 256 * 1024,
        pending_proposals=random.choice((1, 2)) if one_in(12) else 1_024,
        delay_ms=random.choice((0.5, 1.0, 3.0)),
        ordered=one_in(2),
        loss=random.choice((0.0, 0.0, 0.01, 0.03)),
        duplicate=random.choice((0.0, 0.0, 0.02)),
        late=random.choice((0.0, 0.0, 0.01, 0.05)),
        wire=one_in(12),
        restocks=random.choice((0, 0, 0, 1, 2)),
        fault_ms=6_000.0 if slow else 3_000.0,
        fault_every_ms=random.choice((150.0, 250.0, 400.0)) * (2 if slow else 1),
        permanent=one_in(6),
        for_good=one_in(4),
        heal_ms=16_000.0 if slow else 8_000.0,
        bootstrap_bytes=0 if one_in(3) else 64 * 1024,
        faults=dict(MORE_FAULTS if one_in(3) else FAULTS),
        at_the_edge=(edge := one_in(5)),
        drift=DRIFT_AT_ITS_EDGE if edge else DRIFT,
        price_changes=random.choice((0, 1, 4)),
        copies=random.choice((1, 3)),
        catalog_mode=modes.choice(MODES),
        order_mode=modes.choice(MODES),
        nominators=tuple(modes.choices(NOMINATORS, k=modes.randrange(4))),
        automatic=_automatic(seed),
        leased_reads=Random(f"reads {seed}").randrange(4) > 0,
        acknowledge=Random(f"acknowledge {seed}").choice(("sold", "sold", "recorded")),
        batch_rows=Random(f"rows {seed}").choice((1, 5, 60, 200)) if tiny else 10_000,
        write_units=Random(f"writes {seed}").choice((1, 4, 16, 128)) if tiny else 128,
        apply_entries=Random(f"apply {seed}").choice((1, 3, 64)) if tiny else 64,
    )
    if one_in(4):
        plan = plan.changed(faults=plan.faults | CHANGES_OF_VOTERS)
    if Random(f"switchovers {seed}").randrange(4) == 0:
        plan = plan.changed(faults=plan.faults | SWITCHOVERS)
    return plan


def _automatic(seed: int) -> RestockPlan | None:
    """The automatic restock in one seed of five: often enough to race with purchases."""
    random = Random(f"automatic restock {seed}")
    if random.randrange(5):
        return None
    below = random.choice((1, 1, 4))
    return RestockPlan(below, below + random.randrange(6), random.choice((50.0, 300.0)))


def rate_of_clock(plan: Plan, random: Random) -> float:
    """How fast some machine's monotonic clock runs."""
    if plan.at_the_edge:
        return 1 + random.choice((-plan.drift, plan.drift))
    return 1 + random.uniform(-plan.drift, plan.drift)
