"""Makes each alert of the chart fire, with the series of a store in which one thing is wrong.

A healthy store is the base, and raises no alert. Each fault changes some of its series, and names
the alerts that have to fire then; no other one may. promtool evaluates the rendered rules.
"""

from collections.abc import Mapping
from typing import Any, Final

from emporium.core.contracts.health import kinds, verdict

MINUTES: Final = 420
"""The longest window of a rule is six hours."""
ROLES: Final = {"frontend": 2, "catalog": 3, "order": 3}
VALUES: Final = {
    ("catalog", "order"): {
        **dict.fromkeys(("voter", "caught_up", "reaches_majority", "leadership_changes_total"), 1),
        **dict.fromkeys(("leading", "outside", "clock_ahead", "unsendable_messages_total"), 0),
        "group_voters": 3,
        "clock_offset_seconds": verdict.MAX_CLOCK_OFFSET_S,
        "disk_free_bytes": 100 * verdict.LOW_FRACTION,
        "disk_size_bytes": 100,
    },
    ("catalog",): {
        "holds_full_ratio": 0,
        "ledger_rows_total": 1000,
        "refusals_full_ratio": 0,
        "last_sale_timestamp_seconds": 60,
    },
    ("order",): {"ledger_mismatch": 0},
    ("frontend",): {"up": 1, "selling": 1},
}
Series = Mapping[str, str]


def series(metric: str, role: str, replica: int, **labels: str) -> str:
    """The name of a series, as Prometheus scrapes it from a pod of the release `shop`."""
    pod = {"namespace": "bookstore", "pod": f"shop-{role}-{replica}"}
    told = pod | {"role": role, "id": str(replica)} | labels
    return f"emporium_{metric}{{{','.join(f'{name}={text!r}' for name, text in told.items())}}}"


def constant(value: float) -> str:
    """The samples of a series that doesn't change, one a minute."""
    return f"{value}x{MINUTES}"


def growing(step: float) -> str:
    """The samples of a counter that grows by `step` each minute."""
    return f"0+{step}x{MINUTES}"


def volume(what: str) -> str:
    """The name of a kubelet's series about the volume of catalog-1."""
    claim = 'namespace="bookstore",persistentvolumeclaim="data-shop-catalog-1"'
    return f"kubelet_volume_stats_{what}_bytes{{{claim}}}"


def shared_disk(free: int, journal: int) -> Series:
    """The volume of catalog-1 is a directory on a node's disk of 250 GiB. Sizes are in bytes."""
    own = {"disk_free_bytes": free, "disk_size_bytes": 250 * 2**30, "journal_bytes": journal}
    found = {series(name, "catalog", 1): size for name, size in own.items()}
    found |= {volume("available"): free, volume("capacity"): own["disk_size_bytes"]}
    return {name: constant(size) for name, size in found.items()}


def memory(metric: str, pod: str, container: str, mib: int) -> Series:
    """A series of a process or of cAdvisor."""
    labels = f'namespace="bookstore",pod="{pod}",container="{container}"'
    return {f"{metric}{{{labels}}}": constant(mib << 20)}


def expires(days: int) -> Series:
    """The frontends' certificate is valid for so long at the end of the test."""
    at = MINUTES * 60 + days * 86_400
    return frontends("certificate_expiry_timestamp_seconds", constant(at), certificate="https")


def backup(what: str) -> str:
    """The name of a series of kube-state-metrics about the nightly backup, a time in seconds."""
    return f'kube_cronjob_{what}{{namespace="bookstore",cronjob="shop-backup"}}'


def purchases(outcome: str) -> str:
    """The name of a frontend's counter of purchases."""
    return series("purchases_total", "frontend", 0, outcome=outcome)


def diverged(frontend: int) -> str:
    """The name of a frontend's verdict on catalog-2."""
    return series("replica_diverged", "frontend", frontend, member="catalog-2")


def frontends(metric: str, values: str, **labels: str) -> Series:
    """A series that every frontend reports."""
    replicas = range(ROLES["frontend"])
    return {series(metric, "frontend", replica, **labels): values for replica in replicas}


def problem(kind: str, member: str = "cache-0", values: str = constant(1)) -> Series:
    """An entry in the frontends' list of problems."""
    return frontends("problem", values, kind=kind, severity=kinds.SEVERITY[kind], member=member)


def syncs(longest: str) -> str:
    """The name of a bucket of the journal's histogram, at order-2."""
    return series("journal_sync_seconds_bucket", "order", 2, le=longest)


def healthy() -> dict[str, str]:
    """A store that sells 100 things a minute."""
    found = {
        series(metric, role, replica): constant(value)
        for roles, values in VALUES.items()
        for role in roles
        for replica in range(ROLES[role])
        for metric, value in values.items()
    }
    found |= {series("leading", role, 0): constant(1) for role in ("catalog", "order")}
    found |= {syncs(longest): growing(100) for longest in ("0.1", "0.25", "+Inf")}
    found |= {purchases("recorded"): growing(100), purchases("failed"): constant(0)}
    found |= {series("requests_total", "frontend", 0, status="200"): growing(100)}
    found |= {diverged(frontend): constant(0) for frontend in range(ROLES["frontend"])}
    found |= {volume("capacity"): constant(100), volume("available"): constant(50)}
    times = {"created": 5, "status_last_schedule_time": 10, "status_last_successful_time": 20}
    return found | {backup(what): constant(at) for what, at in times.items()}


ENDED: Final = f"1x{MINUTES - 5} stale"
LINK: Final = {"member": "catalog-0", "peer": "order-1"}
NOT_SELLING: Final = frontends("selling", constant(0))
LINK_DOWN: Final = frontends("link_down", constant(1), **LINK)
SLOW_LINK: Final = frontends("slow_link_seconds", constant(0.6), **LINK)
SLOW_DISK: Final = frontends("slow_disk_seconds", constant(0.4), member="order-2")
LOW_SPACE: Final = {series("disk_free_bytes", "catalog", 1): constant(10)}
RESIDENT, ANONYMOUS = "process_resident_memory_bytes", "container_memory_rss"
OWN_ALERTS: Final[dict[str, tuple[str, Series]]] = {
    "cannot_sell": ("CannotSell", NOT_SELLING),
    "ledger_mismatch": (
        "LedgerMismatch",
        {series("ledger_mismatch", "order", 0): constant(1), **NOT_SELLING},
    ),
    "diverged": ("ReplicaDiverged", {diverged(1): constant(1)}),
    "clock_offset": (
        "ClockOffset",
        {series("clock_offset_seconds", "catalog", 0): constant(verdict.MAX_CLOCK_OFFSET_S + 1)},
    ),
    "archive": ("ArchiveFails", {series("archive_failing", "catalog", 0): constant(1)}),
    "reload_failed": ("ReloadFails", frontends("reload_failed", constant(1), file="tokens")),
    "voter_down": (
        "ReplicaMissing",
        {series("voter", "catalog", 2): f"_x{MINUTES}", **problem("process_down", "catalog-2")},
    ),
    **{
        kind: ("VotersMismatch", frontends(kind, constant(1), member="order-3"))
        for kind in ("voter_without_address", "replica_without_vote")
    },
}


def fault_of(kind: str) -> tuple[str, Series]:
    """A problem that needs an operator raises exactly one alert."""
    severity = kinds.SEVERITY[kind]
    general = "CriticalProblem" if severity == kinds.CRITICAL else "Problem"
    alert, more = OWN_ALERTS.get(kind, (general if severity in kinds.NEEDS_OPERATOR else "", {}))
    return alert, {**problem(kind), **more}


FAULTS: Final[tuple[tuple[str, Series], ...]] = (
    *map(fault_of, kinds.SEVERITY),
    ("", problem("process_down", values=f"_x{MINUTES - 2} 1x2")),  # a rolling update
    ("", {}),
    ("", {purchases("failed"): growing(0.05)}),
    ("NoLeader", {series("leading", "order", 0): constant(0), **NOT_SELLING}),
    ("NoLeader", {**{series("leading", "catalog", n): "_" for n in range(3)}, **NOT_SELLING}),
    ("ReplicaMissing ReplicaIsLearner", {series("voter", "order", 2): constant(0)}),
    ("ReplicaBehind", {series("caught_up", "order", 1): constant(0)}),
    ("NoMajority", {series("reaches_majority", "order", 1): constant(0)}),
    ("LeaderChanges", {series("leadership_changes_total", "order", 1): growing(1)}),
    ("PurchasesFail BudgetBurns", {purchases("unknown"): growing(10)}),
    ("BudgetBurns", {purchases("failed"): growing(1)}),  # for six hours
    ("BudgetBurns", {purchases("failed"): f"0x{MINUTES - 60} 0+3x60"}),
    ("RequestsFail", {series("requests_total", "frontend", 1, status="503"): growing(5)}),
    ("SlowDisk", {syncs("0.1"): growing(90)}),
    ("SlowDisk", SLOW_DISK),
    ("LinkDown", LINK_DOWN),
    ("SlowLink", SLOW_LINK),
    (
        "",
        {
            **frontends("link_down", ENDED, **LINK),
            **frontends("slow_link_seconds", ENDED, **LINK),
            **frontends("slow_disk_seconds", ENDED, member="order-2"),
        },
    ),
    ("CannotSell LinkDown", {**NOT_SELLING, **LINK_DOWN}),
    ("CannotSell", {**frontends("up", "_"), **frontends("selling", "_")}),
    ("", {series("selling", "frontend", 1): constant(0)}),
    ("ClockAhead", {series("clock_ahead", "catalog", 1): constant(1)}),
    ("ClockOffset", {series("clock_offset_seconds", "catalog", 0): constant(-3600)}),
    ("", {diverged(1): f"1x{MINUTES - 10} 0x10"}),  # the replica was rebuilt
    ("HoldsNearLimit", {series("holds_full_ratio", "catalog", 0): constant(0.9)}),
    ("RefusalsFill", {series("refusals_full_ratio", "catalog", 0): constant(0.9)}),
    (
        "MessageUnsendable",
        {series("unsendable_messages_total", "order", 0): f"0x{MINUTES - 5} 1x5"},
    ),
    ("MemoryNearLimit", memory(RESIDENT, "shop-cache-0", "cache", 210)),  # without cAdvisor
    ("MemoryNearLimit", memory(RESIDENT, "shop-catalog-0", "catalog", 800)),  # no room to rebuild
    ("MemoryNearLimit", memory(ANONYMOUS, "shop-archive-5d9c7b-x2x4z", "archive", 210)),
    (
        "MemoryNearLimit",  # another process in the container
        {
            **memory(RESIDENT, "shop-order-0", "order", 100),
            **memory(ANONYMOUS, "shop-order-0", "order", 320),
        },
    ),
    (
        "",  # a higher limit, the page cache, a sidecar, the pod's total, and another store
        {
            **memory(RESIDENT, "shop-order-0", "order", 300),
            **memory(ANONYMOUS, "shop-order-0", "order", 300),
            **memory("container_memory_working_set_bytes", "shop-order-0", "order", 384),
            **memory(ANONYMOUS, "shop-order-0", "proxy", 900),
            **memory(RESIDENT, "shop-order-0", "proxy", 900),
            **memory(ANONYMOUS, "shop-order-0", "", 1200),
            **memory(RESIDENT, "shop-catalog-0", "catalog", 700),
            **memory(RESIDENT, "other-order-0", "order", 384),
        },
    ),
    ("CertificateExpires", expires(13)),
    ("CertificateExpires", expires(-1)),
    ("", expires(29)),  # a day after cert-manager's renewal was due
    ("", frontends("reload_failed", f"1x{MINUTES - 30} 0x28 1", file="tokens")),  # briefly again
    ("", frontends("voter_without_address", ENDED, member="catalog-4")),
    ("VolumeFull", {volume("available"): constant(10)}),
    ("VolumeFull", {**LOW_SPACE, volume("available"): "_", volume("capacity"): "_"}),
    ("", shared_disk(free=verdict.LOW_BYTES + 2**30, journal=2**20)),
    ("VolumeFull", shared_disk(free=verdict.LOW_BYTES, journal=2**20)),
    ("VolumeFull", shared_disk(free=20 * 2**30, journal=60 * 2**30)),
    ("ArchiveLags", {series("archive_lag_seconds", "catalog", 0): constant(31)}),
    ("", {series("archive_lag_seconds", "catalog", 0): constant(30)}),
    ("", {series("archive_lag_seconds", "catalog", 0): f"1x{MINUTES - 1} 45"}),  # only briefly
    (
        "ArchiveLags",  # across a leader change
        {
            series("archive_lag_seconds", "catalog", 0): f"90x{MINUTES - 1} 0",
            series("archive_lag_seconds", "catalog", 1): f"0x{MINUTES - 1} 90",
        },
    ),
    ("ArchiveFails", {series("archive_failures_total", "catalog", 1): f"0x{MINUTES - 9} 1x9"}),
    ("ArchiveUnverified", {series("archive_unverified_seconds", "catalog", 0): constant(960)}),
    (
        "",  # a failover, an old failure, and the first check of a large ledger
        {
            series("archive_failing", "catalog", 0): f"0x{MINUTES - 1} 1",
            series("archive_failures_total", "catalog", 0): f"0x{MINUTES - 20} 1x20",
            series("archive_unverified_seconds", "catalog", 0): constant(2000),
            series("ledger_rows_total", "catalog", 0): constant(10_000_000),
        },
    ),
    ("BackupFails", {backup("status_last_schedule_time"): constant(30)}),
    ("BackupFails", {backup("status_last_successful_time"): f"_x{MINUTES}"}),  # there was none
    ("", {backup("status_last_schedule_time"): f"10x{MINUTES - 60} 30x60"}),  # it may go on
)


def promtool_tests(rules: str, leaderships: str) -> dict[str, Any]:
    """What `promtool test rules` takes; `rules` is the path of the file with the rules, and
    `leaderships` the expression by which the dashboard marks new ones."""
    return {
        "rule_files": [rules],
        # For speed; a sample lasts for 5 min. A test's last `eval_time` has to be one of these.
        "evaluation_interval": "4m",
        "tests": [
            *(_test(number, *fault) for number, fault in enumerate(FAULTS)),
            _names_test(),
            _failback_test(leaderships),
        ],
    }


def _test(number: int, alerts: str, changed: Series) -> dict[str, Any]:
    end = f"{MINUTES}m"
    firing = [
        {"labels": f'{{alertname="Emporium{name}",store="shop"}}', "value": 1}
        for name in alerts.split()
    ]
    age = {"labels": 'store:emporium_last_sale:age_seconds{namespace="bookstore",store="shop"}'}
    return {
        "name": f"{number}: {alerts or 'no alert'}",
        "interval": "1m",
        "input_series": [
            {"series": name, "values": values} for name, values in (healthy() | changed).items()
        ],
        "promql_expr_test": [
            {
                "expr": 'group by (alertname, store) (ALERTS{alertstate="firing"})',
                "eval_time": end,
                "exp_samples": firing,
            },
            {
                "expr": "store:emporium_last_sale:age_seconds",
                "eval_time": end,
                "exp_samples": [age | {"value": MINUTES * 60 - 60}],
            },
        ],
    }


def _names_test() -> dict[str, Any]:
    """A fault that several processes report raises one alert, whose labels name the processes."""
    faults = {**LINK_DOWN, **SLOW_LINK, **SLOW_DISK, syncs("0.1"): growing(90)}
    faults |= {**LOW_SPACE, volume("available"): constant(10)}
    link = 'member="catalog-0",peer="order-1"'
    names = {"LinkDown": link, "SlowLink": link, "SlowDisk": 'role="order",id="2"'}
    names["VolumeFull"] = 'persistentvolumeclaim="data-shop-catalog-1"'
    naming = "alertname, member, peer, role, id, persistentvolumeclaim"
    return {
        "name": "alerts name the link or disk",
        "interval": "1m",
        "input_series": [
            {"series": name, "values": values} for name, values in (healthy() | faults).items()
        ],
        "promql_expr_test": [
            {
                "expr": f"count by ({naming}) (ALERTS)",
                "eval_time": "20m",
                "exp_samples": [
                    {"labels": f'{{alertname="Emporium{name}",{labels}}}', "value": 1}
                    for name, labels in names.items()
                ],
            }
        ],
    }


def _failback_test(leaderships: str) -> dict[str, Any]:
    """catalog-0 is killed after a minute, and leads again at its first scrape after that. Its own
    count of leaderships says 1 before and after."""
    values = {
        ("epoch", 0): "1x4 _ 3x9",
        ("leading", 0): "1x4 _ 1x9",
        ("epoch", 1): "1x4 2 3x9",
        ("leading", 1): "0x4 1 0x9",
    }

    def marked(at_s: int, *replicas: int) -> dict[str, Any]:
        found = [{"labels": f'{{id="{replica}"}}', "value": 1} for replica in replicas]
        return {
            "expr": f"group by (id) ({leaderships})",
            "eval_time": f"{at_s}s",
            "exp_samples": found,
        }

    return {
        "name": "a failback is on the dashboard",
        "interval": "15s",
        "input_series": [
            {"series": series(metric, "catalog", replica), "values": text}
            for (metric, replica), text in values.items()
        ],
        "promql_expr_test": [marked(60), marked(75, 1), marked(90, 0), marked(240)],
    }
