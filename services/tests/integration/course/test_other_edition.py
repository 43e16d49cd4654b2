"""An edition of somebody else: two files in a folder, and a store sells by it."""

from pathlib import Path

import pytest
import requests

from emporium.editions import find_edition
from emporium.lab.cluster.local import LocalCluster
from tests.support.waiting import eventually

pytestmark = pytest.mark.local

EDITION = '''
"""A garden shop."""

from flask import Blueprint

from emporium.contracts.activity import InitialItem, ItemUpdated
from emporium.contracts.edition import Edition
from emporium.contracts.responses import NotFound, answer


class Garden(Edition):
    name = "garden"
    items = (InitialItem("rose", stock=2, price=350, topic="flowers", title="Rose"),)
    sides = ("buy", "sell")

    def routes(self, role, dependencies):
        if role != "frontend":
            return None
        routes = Blueprint("garden", __name__)

        @routes.get("/plants/<name>")
        def plant(name):
            found = dependencies.reader.item(name).answer
            if found is None:
                raise NotFound("no such plant")
            return answer({"plant": found.value.view.title, "left": found.value.view.stock})

        return routes

    def activity_line(self, fact):
        match fact:
            case ItemUpdated(item=item, pieces=pieces):
                return f"{item}: {pieces:+}"
        return ""

    def error(self, problem):
        return problem["status"], {"sorry": problem["detail"]}


def edition(design):
    return Garden()
'''
OPENAPI = """
paths:
  /plants/{name}:
    get:
      operationId: getPlant
      responses: {"200": {description: A plant}}
components:
  responses:
    Error: {description: A field `sorry`}
"""
COUNTS = {"frontend": 1, "catalog": 1, "order": 1}


@pytest.fixture
def garden(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """The edition's name; Python finds its folder, here and in the processes of a store."""
    folder = tmp_path / "garden"
    folder.mkdir()
    (folder / "__init__.py").write_text(EDITION, "utf-8")
    (folder / "openapi.yaml").write_text(OPENAPI, "utf-8")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    return find_edition("garden").name


def test_a_store_sells_by_an_edition_of_two_files(garden: str) -> None:
    """Its items, routes, errors, sides, lines and OpenAPI part are those of the store."""
    with LocalCluster.fresh(COUNTS, edition=garden, cache_mode="off") as store:
        url = store.launcher.plan.of("frontend")[0].url
        sale = {"item": "rose", "quantity": 1, "side": "sell"}
        headers = {"Idempotency-Key": "k" * 16}
        sold = requests.post(f"{url}/v1/orders", json=sale, headers=headers, timeout=10)
        assert sold.status_code == requests.codes.created
        rose = requests.get(f"{url}/plants/rose", timeout=10)
        assert rose.json() == {"plant": "Rose", "left": 3}
        weed = requests.get(f"{url}/plants/weed", timeout=10)
        assert (weed.status_code, weed.json()) == (404, {"sorry": "no such plant"})
        assert requests.get(f"{url}/v1/items/weed", timeout=10).json()["status"] == 404
        assert requests.get(f"{url}/v1/cluster", timeout=10).json()["edition"] == "garden"
        document = requests.get(f"{url}/v1/openapi.json", timeout=10).json()
        answers = document["paths"]["/plants/{name}"]["get"]["responses"]
        assert answers["503"] == {"$ref": "#/components/responses/Error"}
        log = store.folder.output / "catalog_log"  # no number: the replica is alone
        eventually(lambda: log.read_text("utf-8") == "rose: +1\n", "the line of the sale")
