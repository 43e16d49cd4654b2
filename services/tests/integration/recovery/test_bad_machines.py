"""Real processes on failing disks and wrong clocks: every verdict is true, and the remedies work.

FAULT_SEEDS="FIRST LAST" chooses the seeds. The first three by default have every kind of fault.
"""

import os
import re
import shlex
import time
from contextlib import closing
from datetime import datetime
from random import Random

import pytest
import requests

from tests.support.processes.buyer import Buyer
from tests.support.processes.faulty_store import CATALOGS, NODES, ORDERS, REPLICAS, FaultyStore
from tests.support.sampling import sampled
from tests.support.waiting import eventually

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]

FIRST_SEED, LAST_SEED = map(int, os.environ.get("FAULT_SEEDS", "26 37").split())
FAULTS = ["rollback", "syncs", "cut", "kill", "clock", "rollback"]
HOUR, YEAR = 3_600, 365 * 86_400


@pytest.fixture
def archived():
    """Whether the store has an archive."""
    return False


@pytest.fixture
def store(tmp_path, archived):
    """A shop with orders before and after a snapshot of its disks."""
    with closing(FaultyStore(tmp_path, archived=archived)) as store:
        store.up()
        store.sell()
        store.snapshot()
        eventually(lambda: all(store.status(name)["serving"] for name in REPLICAS), "the restart")
        store.sell()
        yield store


def kept_orders(store):
    """The orders that the store has, or that a remedy has saved for reconciling."""
    return store.orders() | store.unmerged_orders()


def agreed_verdict(store):
    """The result of `status`, if every consumer agrees with a real order. The web UI shows the
    `health` of `/v1/cluster`, and the alerts evaluate the metrics."""
    health = store.call("GET", "/v1/cluster").json()["health"]
    metrics = requests.get(f"http://{store.frontend.health_address}/metrics", timeout=30).text
    status = store.run("status")
    smoke = store.python(
        "emporium.admin.smoke", "--seconds=0", EMPORIUM_FRONTEND=store.frontend.address
    )
    sells = store.buy() is not None
    kinds = {each["kind"] for each in health["problems"]}
    severities = {each["severity"] for each in health["problems"]}
    broken = bool(severities & {"critical", "error"})
    failed = broken or "warning" in severities
    agreements = {
        "settled": "pending" not in severities or broken,
        "cluster": health["selling"] == sells == ("cannot_sell" not in kinds),
        "archive": not sells or store.archived_orders("*-1") <= kept_orders(store),
        "faults": broken or (sells and store.running(REPLICAS) == REPLICAS),
        "status": bool(status.returncode) == failed and ("cannot sell" in status.stdout) != sells,
        "helm test": bool(smoke.returncode) == broken,
        "alerts": set(re.findall(r'(?m)^emporium_problem{.*kind="(\w+)".* 1', metrics)) == kinds
        and bool(re.search(r"(?m)^emporium_selling\S* 1", metrics)) == sells,
    }
    print("sells:", sells, kinds, agreements)  # noqa: T201
    return status if all(agreements.values()) else None


def restore(store, words):
    """No archive takes the orders between a rollback and its proof. A restore discards them with
    consent, and keeps their journals."""
    done = store.run(*words, "--yes")
    if choices := re.findall(r"(?m)^  (\w{16}-\d+):", done.stderr):
        done = store.run(*words, "--yes", "--history", choices[0])
    if done.returncode == 0:
        discarded = store.sold - store.archived_orders()
        assert not store.absent_from("*/set-aside-*", discarded)
        store.sold -= discarded


def follow_remedy(store, output):
    """Run the commands of the first remedy that has any, with the consent that they ask for."""
    remedies = (re.findall(r"`emporium ([^`]+)`", line) for line in output.splitlines())
    commands = [shlex.split(each) for each in next(filter(None, remedies), [])]
    for words in commands:
        if words[0] == "up":
            store.up()
        elif "force-new" in words:
            store.run(*words, "--i-accept-losing-acknowledged-purchases")
        elif words[0] == "restore":
            restore(store, words)
        else:
            store.run(*words)


def recover(store):
    """Repair the machines and the network, and then do only what `status` says."""
    store.set_faults(clocks={})
    store.run("heal")

    def healthy():
        status = agreed_verdict(store)
        if status and status.returncode:
            follow_remedy(store, status.stdout)
        return status and not status.returncode

    eventually(healthy, "the remedies end in a healthy store", timeout_s=240)
    committed_at = datetime.fromisoformat(eventually(store.buy, "an order")["committed_at"])
    assert abs(committed_at.timestamp() - time.time()) < HOUR / 2
    assert set(store.sold) <= kept_orders(store)
    assert store.run("verify", "--all").returncode == 0


def inject(store, buyer, fault, random):
    """One fault, of a replica, one or two nodes, a group or the whole machine."""
    node, other = random.sample(NODES, 2)
    names = random.choice(
        [[random.choice(node)], node, node, node + other, CATALOGS, ORDERS, REPLICAS]
    )
    print("fault:", fault, names)  # noqa: T201
    if fault == "kill":
        store.kill(*names)
    elif fault == "cut":
        peers = random.choice([CATALOGS, ORDERS, ["frontend-0"], other])
        for name in store.running(names):
            address = store.launcher.plan.endpoint(name).address
            body = {"cut": [peer for peer in peers if peer != name]}
            requests.post(f"http://{address}/v1/faults", json=body, timeout=30).raise_for_status()
    elif fault == "syncs":
        store.fail_syncs(*names)
    elif fault == "rollback":
        store.roll_back(*names)
    else:
        buyer.await_traffic(7)  # which fills the frontend's statistics
        with store.stopped(*random.choice([names, []])):
            step = random.choice([-8 * HOUR, YEAR])  # `recover` steps the other way
            store.set_faults(clocks=dict.fromkeys([*names, "frontend-0"], step))


@pytest.mark.parametrize(
    ("seed", "archived"),
    sampled([(seed, seed % 3 > 0) for seed in range(FIRST_SEED, LAST_SEED + 1)], full=2),
)
def test_random_faults(store, seed):
    """The verdicts are true after each fault, and the remedies lose no order that a disk had."""
    random = Random(seed)
    with Buyer(store) as buyer:
        for fault in random.sample(FAULTS, 3):
            inject(store, buyer, fault, random)
            eventually(lambda: agreed_verdict(store), "verdicts agree with an order", timeout_s=90)
            store.sell(0)
        recover(store)


def test_a_bad_disk_needs_no_operator(store):
    """The store heals after failed syncs everywhere, a rolled-back follower, and an order group
    that has returned to an earlier epoch."""

    def majority_failed(group):
        """The remaining replica may never write: it has no leader, and cannot be elected."""
        return sum((store.folder.replica(name) / "poisoned").exists() for name in group) >= 2

    for group in (ORDERS, CATALOGS):
        store.set_faults(syncs=group)
        eventually(lambda group=group: not store.buy() and majority_failed(group), "the syncs fail")
        store.set_faults(syncs=[])
        store.sell()
    eventually(lambda: store.run("status").returncode == 0, "a healthy store")
    eventually(lambda: store.status("catalog-0")["leading"], "the failback")
    store.sell()
    voter = store.status("catalog-1")["incarnation"]
    store.roll_back("catalog-1", *ORDERS)
    eventually(
        lambda: (now := store.status("catalog-1")).get("voter") and now["incarnation"] != voter,
        "another incarnation votes",
    )
    store.kill("catalog-2")
    store.sell()
    assert store.sold <= store.orders()


def test_untrusted_journals_wait_for_a_leader(store):
    """Without a leader nothing is quarantined, and the remedy returns every order."""
    with store.stopped(*REPLICAS):
        for name in REPLICAS:
            (store.folder.replica(name) / "poisoned").touch()
    assert eventually(lambda: agreed_verdict(store), "a verdict").returncode
    assert not list(store.folder.root.glob("replicas/*/set-aside-*"))
    recover(store)
    assert not store.unmerged_orders()


def test_the_only_copy_survives_a_rolled_back_majority(store):
    """The intact node halts, and its longer history wins. The other orders are saved."""
    original = store.roll_back_a_majority()
    store.start(*NODES[0])
    eventually(store.has_proof, "the intact replica stops sales")
    assert not store.buy()
    assert eventually(lambda: agreed_verdict(store), "a verdict").returncode
    assert store.run("verify").returncode
    recover(store)
    assert original <= store.orders()


def test_the_only_copy_survives_if_the_majority_halts(store):
    """The intact node has the later epochs. Nothing sells until the remedy."""
    original = store.roll_back_a_majority(later_epochs=False)
    store.start(*NODES[0])
    eventually(lambda: all(store.status(name).get("halted") for name in CATALOGS[1:]), "a halt")
    assert not store.buy()
    recover(store)
    assert original <= store.orders()


def test_a_store_reopens_without_a_faulty_follower(tmp_path):
    """`up` restarts it until its disk works again."""
    with closing(FaultyStore(tmp_path)) as store:
        store.up()
        store.close()
        store.set_faults(syncs=["order-2"])
        store.up()
        assert any("order-2" in line and "emporium status" in line for line in store.process.lines)
        store.sell(1)
        store.set_faults(syncs=[])
        eventually(lambda: store.status("order-2").get("serving"), "the follower returns")
