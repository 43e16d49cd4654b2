"""Starts a store or PostgreSQL for the sale, with a volume for each replica."""

import shutil
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Final

from emporium.client.catalog import stock_of
from emporium.client.http_client import Client
from emporium.contracts.edition import SHOP
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.config.token_files import token_to_send
from emporium.lab.bench.baselines import rivals, tuned_server
from emporium.lab.bench.cloud_disks.disks import CloudDisks
from emporium.lab.bench.cloud_sale import earlier_orders, sql
from emporium.lab.bench.cloud_sale.buyers import TIMEOUT_S, random_key
from emporium.lab.bench.cloud_sale.workload import CAPACITY, CUSTOMER_LIMIT, HALL, TICKET, Options
from emporium.lab.bench.faults.lasting_faults import epoch_sum, wait_for_failback
from emporium.lab.bench.systems_under_test import frontends_of
from emporium.lab.cluster.local import READY_S, LocalCluster, temporary_plan
from emporium.lab.cluster.port import wait_until
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import SERVE, Launcher
from emporium.local.readiness import wait_until_answers

NODES: Final = ("primary", *rivals.STANDBYS)
CATCH_UP_S: Final = 3.0
MIN_HOLD_CONNECTIONS, MAX_HOLD_CONNECTIONS = 2, 8


@dataclass(frozen=True, slots=True)
class System:
    """A running store or PostgreSQL baseline. `sold` returns the confirmed units of the sale's two
    items: the ticket, and the hall whose seats it uses."""

    address: str
    token: str
    pids: list[int]
    sold: Callable[[], dict[str, int]]
    epochs: Callable[[], int] | None = None
    health: dict[str, str] = field(default_factory=dict)  # health port addresses, by process name


def ensure_earlier_store(path: Path, orders: int, progress: Callable[[str], None]) -> None:
    """Generate a store with confirmed orders under random idempotency keys, unless `path` has a
    store."""
    folder = StoreFolder(path)
    if folder.store_file.exists():
        return
    if path.exists() and any(path.iterdir()):
        raise LocalError(f"{path} is neither empty nor a store")
    with folder.removed_on_failure(keep=lambda: False):
        earlier_orders.write_store(folder, orders, progress)


def store(
    source: Path | None, options: Options, disks: CloudDisks
) -> AbstractContextManager[System]:
    """Run a store on a copy of the journals in `source`, or an empty store if it is None."""
    return store_on(source, options, dict.fromkeys(GROUPS, disks), replicas=3)


@contextmanager
def store_on(
    source: Path | None, options: Options, disks: Mapping[str, CloudDisks], replicas: int
) -> Iterator[System]:
    """Like `store`, but each group may have its own disks and limits."""
    folder = StoreFolder(disks["catalog"].root / "data")
    plan = temporary_plan(
        {"frontend": 1} | dict.fromkeys(GROUPS, replicas), edition=SHOP, faults=False
    )
    for role in GROUPS:
        for each in plan.of(role):
            path = disks[role].mount(folder.replica(each.name), options.volume_gib).path
            if source:
                shutil.copytree(StoreFolder(source).replica(f"{role}-0"), path, dirs_exist_ok=True)
    launcher = Launcher(folder, plan)
    with ExitStack() as stack:
        stack.callback(launcher.stop, grace_s=0)
        launcher.prepare()
        for each in plan.endpoints:
            launcher.command = (*(disks[each.role].prefix() if each.role in disks else ()), *SERVE)
            launcher.start(each.name)
        wait_until_answers(launcher, READY_S)
        shop = LocalCluster(launcher)
        wait_for_failback(shop)
        client = stack.enter_context(Client(shop.frontends(), token=folder.token(), direct=True))
        found = client.get("/v1/orders?limit=1", TIMEOUT_S)["watermark"]
        if source and found != options.orders:
            raise LocalError(
                f"the store in {source} has {found:,} orders instead of {options.orders:,}",
                f"pass --orders {found}, or another directory",
            )
        hall = {"item": HALL, "price": 0, "limit_per_customer": CUSTOMER_LIMIT}
        ticket = {"item": TICKET, "price": 100, "uses": {HALL: 1}}
        client.create_items([each | {"capacity": CAPACITY} for each in (hall, ticket)])
        yield System(
            frontends_of(shop)[0],
            token_to_send(folder.sell_token_file),
            [each.pid for each in shop.members()],
            partial(_sold_in_store, shop, client),
            partial(epoch_sum, shop),
            {each.name: each.health for each in shop.members()},
        )


def _sold_in_store(shop: LocalCluster, client: Client) -> dict[str, int]:
    """Return the confirmed units of each item, once all replicas have caught up.

    Raises DeadlinePassedError if a replica keeps lagging. Such a store has not done all its
    replication work, and would look faster than it is.
    """

    def caught_up() -> bool:
        replicas = [each for role in GROUPS for each in shop.replicas(role)]
        positions = {(each.role, each.applied) for each in replicas}
        return all(each.serving for each in replicas) and len(positions) == len(GROUPS)

    wait_until(caught_up, CATCH_UP_S, "every replica has kept up with the sale")
    items = {name: client.lookup(name, deadline_s=TIMEOUT_S) for name in (HALL, TICKET)}
    return {name: CAPACITY - stock_of(item) - item.held for name, item in items.items()}


@contextmanager
def postgres(bin_dir: Path, options: Options, disks: CloudDisks) -> Iterator[System]:
    """Run three PostgreSQL nodes with quorum commit, preloaded with `options.orders` past orders,
    and the HTTP application `tuned_app` in front of them."""
    nodes = rivals.Nodes(disks.root, bin_dir, disks.prefix(), sql.SETTINGS)
    for name in NODES:
        path = disks.mount(disks.root / name, options.volume_gib).path
        shutil.chown(path, disks.root.stat().st_uid)
        path.chmod(0o700)
    # Each hold locks a stock row, so more connections than rows would only wait for those locks.
    pool = min(max(options.stock_rows, MIN_HOLD_CONNECTIONS), MAX_HOLD_CONNECTIONS)
    with (
        nodes.group(
            NODES[0], NODES[1:], sql.schema(options.orders, options.stock_rows)
        ) as database,
        tuned_server.serve(database, **{sql.HOLD_CONNECTIONS: str(pool)}) as (address, app),
    ):
        query = partial(nodes.query, nodes.port(NODES[0]))
        query("VACUUM (FREEZE, ANALYZE)")
        for name in NODES:
            nodes.query(nodes.port(name), "CHECKPOINT")
            wait_until(
                lambda: int(query(sql.CURRENT_STANDBYS)) == len(rivals.STANDBYS),
                READY_S,
                "both standbys are in the quorum and have caught up",
            )

        def sold() -> dict[str, int]:
            rows = (line.split("|") for line in query(sql.SOLD).splitlines())
            return {item: int(units) for item, units in rows}

        yield System(address, random_key(), [app, *map(nodes.pid, NODES)], sold)
