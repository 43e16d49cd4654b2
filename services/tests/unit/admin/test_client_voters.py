"""How an operator's program changes voters: whom it asks, how often, and when it gives up."""

import re
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any

import pytest
import requests

from emporium.admin import voters
from emporium.admin.public_ports import PublicPorts
from emporium.admin.voters import Group, VoterChangeError
from emporium.core.ops.config import settings

Answer = tuple[int, dict[str, Any]]
GROUP = ("a:1", "b:1", "c:1")


class Leaders:
    """A group as `requests` reaches it: the answers in their order, and what was asked."""

    def __init__(self, *answers: Answer | None) -> None:
        self.asked: list[str] = []
        self._answers: Iterator[Answer | None] = iter(answers)

    def request(self, method: str, url: str, **named: Any) -> requests.Response:
        """The next answer; None: the replica can't be reached."""
        assert named["headers"] == {"Authorization": "Bearer token"}
        self.asked.append(f"{method} {url.removeprefix('http://')}")
        answer = next(self._answers)
        if answer is None:
            raise requests.ConnectionError
        response = requests.Response()
        response.status_code = answer[0]
        response.json = lambda **_: answer[1]  # type: ignore[method-assign]
        return response


@pytest.fixture(autouse=True)
def _no_pause(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(voters, "PAUSE_S", 0.0)


def answering(monkeypatch: pytest.MonkeyPatch, *answers: Answer | None) -> Leaders:
    """A group with these answers."""
    leaders = Leaders(*answers)
    monkeypatch.setattr(requests, "request", leaders.request)
    return leaders


def test_the_leader_is_asked_until_the_set_is_so(monkeypatch: pytest.MonkeyPatch) -> None:
    """One replica is dead, one isn't the leader; the change begins, and is committed."""
    busy = (409, {"detail": "replica 3 isn't a learner that has caught up"})
    found = answering(
        monkeypatch,
        *(None, (421, {"detail": "replica 2 leads"}), busy),
        *(None, (421, {"detail": "replica 2 leads"}), (202, {"voters": [0, 1, 2, 3]})),
        (200, {"voters": [0, 1, 2, 3]}),
    )
    reasons: list[str] = []
    assert Group(GROUP, "token", reasons.append).change(3, 5.0, voter=True) == [0, 1, 2, 3]
    assert found.asked == [
        *("PUT a:1/v1/voters/3", "PUT b:1/v1/voters/3", "PUT c:1/v1/voters/3") * 2,
        "PUT a:1/v1/voters/3",
    ]
    first, second = reasons
    assert first == busy[1]["detail"]
    assert "replica 3" in second


def test_a_refusal_ends_it(monkeypatch: pytest.MonkeyPatch) -> None:
    """No majority would be alive: to ask again doesn't help."""
    found = answering(monkeypatch, (422, {"detail": "only 0 would be alive"}))
    with pytest.raises(VoterChangeError, match="only 0 would be alive"):
        Group(GROUP, "token").change(1, 5.0, voter=False)
    assert found.asked == ["DELETE a:1/v1/voters/1"]


def test_a_ca_file_rules_out_plain_http(monkeypatch: pytest.MonkeyPatch) -> None:
    """Even if HTTPS is unreachable, because the request has the operator token."""
    found = answering(monkeypatch, None)
    monkeypatch.setattr(requests.Session, "request", found.request)
    with pytest.raises(VoterChangeError):
        Group(("a:1",), "token", ports=PublicPorts("ca.crt", 443)).change(1, 0.0, voter=True)
    assert found.asked == ["PUT https://a:444/v1/voters/1"]


def test_the_time_is_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    """With the last reason."""
    answering(monkeypatch, None, None, None)
    with pytest.raises(VoterChangeError, match="0 s"):
        Group(GROUP, "token").change(1, 0.0, voter=False)


def test_the_voters_match_a_number_of_replicas(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """Those below it are added first, then the others are removed from the top."""
    given = SimpleNamespace(operator_token="token", https_ca_file="", https_offset=443)
    monkeypatch.setattr(settings, "read", lambda *_: given)
    found = answering(monkeypatch, *[(200, {"voters": [0]})] * 3)
    assert voters.main(["order:1:a:1,b:1,c:1"]) == 0
    assert found.asked == [
        f"{what} a:1/v1/voters/{n}" for what, n in (("PUT", 0), ("DELETE", 2), ("DELETE", 1))
    ]
    assert re.fullmatch(r"order\D+0\n", capsys.readouterr().out)


@pytest.mark.parametrize("group", ["orders:1:a:1", "order:0:a:1", "order:2:a:1", "order:x:a:1"])
def test_a_malformed_group_is_refused(group: str, capsys: pytest.CaptureFixture[str]) -> None:
    """With what is allowed."""
    with pytest.raises(SystemExit):
        voters.main([group])
    assert "ROLE:NUMBER:ADDRESS" in capsys.readouterr().err
