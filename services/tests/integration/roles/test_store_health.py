"""`emporium status` and the metrics of a real store with cut links or missing voters."""

import json
import re

import pytest
import requests

from emporium.admin import smoke
from emporium.admin.voters import Group
from emporium.cli import main as cli
from emporium.client.http_client import Client, Recorded
from emporium.lab.cluster.local import LocalCluster
from emporium.local import processes
from tests.support.waiting import eventually

pytestmark = pytest.mark.full


def test_status_names_a_cut_link_and_fails_only_when_sales_stop(capsys):
    """The single order replica first loses a catalog follower, and then the whole catalog."""
    with LocalCluster.fresh({"frontend": 1, "catalog": 3, "order": 1}, cache_mode="off") as store:
        data, url = ("--data", str(store.folder.root)), ("--url", store.frontends()[0])
        metrics = f"http://{store.launcher.plan.endpoint('frontend-0').health_address}/metrics"

        def status(source):
            capsys.readouterr()
            code = cli.main(["status", "--json", *source])
            health = json.loads(capsys.readouterr().out)[0]["store_health"]
            links = [
                each["processes"] for each in health["problems"] if each["kind"] == "link_down"
            ]
            return code == 0, health["selling"], sorted(map(tuple, links))

        def scraped():
            text = requests.get(metrics, timeout=10).text
            links = re.findall(r'link_down\{.*member="(.*?)",peer="(.*?)"', text)
            return bool(re.search(r"emporium_selling\{.*\} 1", text)), sorted(links)

        def reports(*cut, selling):
            links = [(name, "order-0") for name in cut]
            eventually(
                lambda: (
                    status(data) == status(url) == (selling, selling, links)
                    and scraped() == (selling, links)
                    and bool(smoke.find_problems(smoke.getter(url[1]))) is not selling
                ),
                f"selling is {selling} and the links {links} are down",
                timeout_s=20,
                every_s=0.2,
            )

        reports(selling=True)
        assert cli.main(["cut", "order-0", "catalog-2", *data]) == 0
        reports("catalog-2", selling=True)
        with Client(store.frontends()) as client:
            assert isinstance(client.buy("4"), Recorded)
            for name in ("catalog-1", "catalog-0"):
                assert cli.main(["cut", "order-0", name, *data]) == 0
            reports("catalog-0", "catalog-1", "catalog-2", selling=False)
            assert not isinstance(client.buy("4", deadline_s=1), Recorded)
            assert cli.main(["heal", *data]) == 0
            reports(selling=True)
            assert isinstance(client.buy("4"), Recorded)


def test_status_fails_when_voters_have_lost_their_addresses(capsys):
    """Five order replicas become three without a change of the voters."""
    with LocalCluster.fresh({"frontend": 1, "catalog": 1, "order": 5}, cache_mode="off") as store:
        launcher = store.launcher
        launcher.retire(["order-3", "order-4"])
        processes.wait_gone([launcher.kill("frontend-0")], 20)
        launcher.start("frontend-0")
        metrics = f"http://{launcher.plan.endpoint('frontend-0').health_address}/metrics"

        def status():
            code = cli.main(["status", "--url", store.frontends()[0]])
            return code, "order-4" in capsys.readouterr().out

        eventually(lambda: status() == (1, True), "order-4 is reported", timeout_s=60, every_s=0.5)
        assert re.search("voter_without_address.*order-4", requests.get(metrics, timeout=10).text)
        addresses = tuple(each.address for each in launcher.plan.of("order"))
        for replica in (4, 3):
            Group(addresses, store.folder.token()).change(replica, 20, voter=False)
        eventually(lambda: status() == (0, False), "the store is healthy", every_s=0.2)
