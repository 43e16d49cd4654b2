"""An event is called off in a replicated store that the guide's backend sells from."""

import json

import pytest

from emporium import Client
from emporium.admin.items.order_search import csv_rows
from emporium.cli.main import main
from emporium.lab.cluster.local import LocalCluster
from tests.support.processes.ticket_shop import TicketShop, kill_leader, tickets
from tests.support.waiting import eventually


@pytest.mark.full
@pytest.mark.timeout(600)
def test_every_buyer_is_refunded_once_despite_failovers(tmp_path, monkeypatch, capsys):
    """Cy and Di pay the original amounts after the cancellation."""
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    counts = {"frontend": 1, "catalog": 3, "order": 3}
    with (
        LocalCluster.fresh(counts, edition="shop", cache_mode="off", faults=False) as cluster,
        Client(cluster.frontends(), token=cluster.operator_token(), deadline_s=120) as store,
        TicketShop.replicated(cluster, tmp_path) as shop,
    ):
        store.create_item("hall", price=0, capacity=9)
        for item, price in ("show", 3000), ("talk", 500):
            store.create_item(item, price=price, stock=9, topic="tickets", uses={"hall": 1})
        shop.start()
        talks = {"ada": 0, "bob": 1, "cy": 0, "di": 1}
        sessions = [shop.checkout(name, show=1, talk=count) for name, count in talks.items()]
        for session in sessions[:2]:
            shop.deliver_until_accepted(shop.event_of(shop.pay(session)))
        store.change("hall", capacity=1)  # an overfull hall must not block the replacements
        words = ["cancel-item", "show", "--yes", "--json", "--url", cluster.frontends()[0]]
        for mode in [], ["--holds-only"]:
            assert main([*words, *mode, f"--token-file={cluster.folder.read_token_file}"]) == 1
        roles, cancel = ["catalog", "order"], Client.cancel

        def cancel_in_a_failover(*arguments, **options):
            kill_leader(cluster, roles.pop())
            return cancel(*arguments, **options)

        monkeypatch.setattr(Client, "cancel", cancel_in_a_failover)
        capsys.readouterr()
        assert main([*words, f"--token-file={cluster.folder.token_file}"]) == 0
        refunds = json.loads(capsys.readouterr().out)["refunds"]
        amounts = sorted((each["customer"], each["amount"]) for each in refunds)
        assert amounts == [("ada", 3000), ("bob", 3000)]
        assert not roles
        rows = eventually(lambda: [*csv_rows(store, {"state": "cancelled"})], "the CSV list")
        assert {x["cancelled_at"] for x in rows} >= {x["cancelled_at"] for x in refunds}
        for session in sessions[2:]:
            shop.deliver_until_accepted(shop.event_of(shop.pay(session)))
        assert [shop.staff("reconcile") for _ in range(2)] == [0, 0]
        assert [shop.refunds(each) for each in sessions] == [[3000]] * 4
        assert [tickets(store, name) for name in talks] == [{}, {"talk": 1}] * 2
        assert store.lookup("hall").occupied == 2
