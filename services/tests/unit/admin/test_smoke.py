"""The smoke test of an installed store, with documents as a frontend returns them."""

from types import SimpleNamespace
from typing import Any

import msgspec
import pytest

from emporium.admin import smoke
from emporium.core.contracts.health.processes import process_of
from emporium.core.contracts.health.store_health import HealthProblem
from emporium.core.contracts.health.verdict import diagnose


def cluster(*problems: tuple[str, str], **gauges: Any) -> dict[str, Any]:
    """The document of a store with these problems, each a kind and a text. `gauges` are those of
    the catalog's leader."""
    leader = {"role": "catalog", "id": 0, "healthy": True, "leading": True, **gauges}
    others = [{"role": "order", "id": 0, "leading": True}]
    reported = [HealthProblem(kind, (), None, text) for kind, text in problems]
    _, found = diagnose([process_of(row | {"state": "up"}) for row in (leader, *others)], reported)
    return {"replicas": [leader, *others], "health": {"problems": msgspec.to_builtins(found)}}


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
    """Its frontend reports none, and an item can be read."""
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
    "kind", ["cannot_sell", "process_down", "replica_behind", "voter_without_address"]
)
def test_a_problem_that_blocks_a_rollout_is_named(kind: str) -> None:
    """A slow disk may recover by itself."""
    document = cluster(("slow_disk", "a slow disk"), (kind, "the cause"))
    [problem] = smoke.find_problems(answers(document, [{"item": "7"}]))
    assert "the cause" in problem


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
        return answers(cluster(**gauges), [{"item": "7"}])(path)

    clock = SimpleNamespace(monotonic=lambda: sum(slept), sleep=slept.append)
    monkeypatch.setattr(smoke, "time", clock)
    monkeypatch.setattr(smoke, "getter", lambda *_: get)
    monkeypatch.setenv("STORE_HAS_ARCHIVE", expected)
    assert smoke.main([]) == status
    assert shown in capsys.readouterr().out
