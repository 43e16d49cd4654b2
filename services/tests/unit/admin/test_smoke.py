"""The smoke test of an installed store, with documents as a frontend returns them."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import pytest

from emporium.admin import smoke


def cluster(**changes: Any) -> dict[str, Any]:
    """The document of a healthy store of three and three replicas, with changes at catalog-1."""
    replicas = [
        {"role": role, "id": number, "healthy": True, "voter": True, "caught_up": True}
        for role in ("catalog", "order")
        for number in range(3)
    ]
    replicas[1].update(changes)
    replicas.append({"role": "cache", "id": 0, "healthy": True})
    return {"replicas": replicas, "leaders": {"catalog": {"id": 0}, "order": {"id": 0}}}


def answers(
    document: dict[str, Any], items: list[dict[str, Any]], shown: str = "/v1/items/7"
) -> smoke.Get:
    """The answers of a frontend, which shows its item at the path `shown`."""

    def get(path: str) -> Any:
        if path == "/v1/cluster":
            return document
        if path == "/v1/items":
            return {"items": items}
        if path == "/v1/items/7?read=linearizable":
            return items[0]
        return {"data": items[0]} if path == shown else {"error": {"code": 404}}

    return get


def test_a_healthy_store_has_no_problem() -> None:
    """Its replicas are voters, caught up and send heartbeats, and an item can be read; a cache has
    no vote."""
    assert smoke.find_problems(answers(cluster(), [{"item": "7"}])) == []


@pytest.mark.parametrize(
    ("edition", "path"),
    [("bookstore", "/lookup/7"), ("stocks", "/stocks/7"), ("toys", "/products/7")],
)
def test_the_editions_own_route_has_to_show_the_item(edition: str, path: str) -> None:
    """An error inside an answer 200 counts, too."""
    document = cluster() | {"edition": edition}
    assert smoke.find_problems(answers(document, [{"item": "7"}], path)) == []
    problems = smoke.find_problems(answers(document, [{"item": "7"}], "/another/7"))
    assert [path in problem for problem in problems] == [True]


@pytest.mark.parametrize(
    ("changes", "problem"),
    [
        ({"healthy": False}, "heartbeat"),
        ({"voter": False}, "voter"),
        ({"caught_up": False}, "caught up"),
    ],
)
def test_an_unhealthy_replica_is_named(changes: dict[str, Any], problem: str) -> None:
    """Each problem is one sentence."""
    [found] = smoke.find_problems(answers(cluster(**changes), [{"item": "7"}]))
    assert "catalog-1" in found
    assert problem in found


def test_a_voter_without_a_pod_fails_the_test() -> None:
    """It has no row. A slow disk may recover by itself."""
    problems = [{"kind": kind, "text": kind} for kind in ("slow_disk", "voter_without_address")]
    document = cluster() | {"health": {"problems": problems}}
    [problem] = smoke.problems_in(document)
    assert "voter_without_address" in problem


def test_a_learner_outside_of_the_voter_set_has_to_be_caught_up() -> None:
    """After `replicas` was raised its id isn't in the set. A replica that lost its disk has to
    become a voter again."""

    def outside(role: str, replica: int) -> bool:
        return (role, replica) == ("catalog", 1)

    items = [{"item": "7"}]
    assert smoke.find_problems(answers(cluster(voter=False), items), outside) == []
    problems = smoke.find_problems(answers(cluster(voter=False, caught_up=False), items), outside)
    assert ["caught up" in problem for problem in problems] == [True]


def test_a_group_without_a_leader_is_named() -> None:
    """The group of the orders has no primary."""
    document = cluster()
    document["leaders"]["order"] = None
    [problem] = smoke.find_problems(answers(document, [{"item": "7"}]))
    assert "order" in problem


def test_a_store_without_items_isnt_healthy() -> None:
    """At least one item must be there."""
    [problem] = smoke.find_problems(answers(cluster(), []))
    assert "item" in problem


def test_a_frontend_that_fails_is_a_problem() -> None:
    """Refused connections and invalid answers give a sentence, not a traceback."""

    def get(path: str) -> Any:
        raise ConnectionRefusedError(path)

    [problem] = smoke.wait_until_healthy(get, 0.0)
    assert "/v1/cluster" in problem


ARCHIVE = {"archive_lag_seconds": 0.4, "archive_lag_rows": 3, "archive_problem": ""}
VERIFIED = ARCHIVE | {"archive_verified_at": 1_800_000_000_000}
DENIED = VERIFIED | {"archive_problem": "AccessDenied"}


@pytest.mark.parametrize(
    ("reports", "expected", "status", "shown"),
    [
        ([{}], "", 0, ""),
        ([{}], "true", 1, "archive"),
        ([DENIED], "", 1, "AccessDenied"),
        ([VERIFIED | {"archive_lag_seconds": 77}], "true", 1, "77"),
        ([{}, {}, DENIED, ARCHIVE, VERIFIED], "true", 0, "2027-01-15"),
        ([ARCHIVE, ARCHIVE, ARCHIVE, DENIED], "true", 1, "AccessDenied"),
        ([ARCHIVE], "true", 0, "not been verified"),
    ],
)
def test_the_archive_is_checked(reports, expected, status, shown, monkeypatch, capsys) -> None:
    """The test waits for the first verification, and reports one that is unfinished."""
    remaining, slept = iter(reports), []

    def get(path: str) -> Any:
        gauges = next(remaining, reports[-1]) if path == "/v1/cluster" else {}
        return answers(cluster(leading=True, **gauges), [{"item": "7"}])(path)

    clock = SimpleNamespace(monotonic=lambda: sum(slept), sleep=slept.append)
    monkeypatch.setattr(smoke, "time", clock)
    monkeypatch.setattr(smoke, "getter", lambda *_: get)
    monkeypatch.setenv("STORE_HAS_ARCHIVE", expected)
    assert smoke.main([]) == status
    assert shown in capsys.readouterr().out
