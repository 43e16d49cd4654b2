"""A message that cannot be sent is counted and logged, and its caller gets an error."""

import io
import logging
from typing import Any

import pytest

from emporium.core.contracts.messages import failures
from emporium.core.contracts.messages.catalog_requests import ItemList, ItemView, QueryTopic
from emporium.core.net import frames, outgoing
from emporium.core.net.frames import Answered, Ask
from emporium.core.net.outgoing import SILENCE_MS, Outgoing
from emporium.core.net.transport import StreamCorrelationId
from emporium.core.ops.clock import SYSTEM
from emporium.core.replication.messages import Envelope, StaleEpoch, TimeoutNow
from tests.support.in_memory.core_script import Group

HUGE = Envelope("g", 0, "a", TimeoutNow(1, 1, (("h" * 9_000_000, 1.0),)))


class ManualClock:
    """Time as the test says."""

    def __init__(self) -> None:
        self.now = 0.0

    def now_ms(self) -> float:
        """The test's time."""
        return self.now


class KeptStream:
    """A stream that keeps what is sent over it."""

    def __init__(self) -> None:
        self.sent: list[Any] = []

    def send(self, record: object) -> bool:
        """Keep it, as `Stream.send` would send it."""
        body = outgoing.PROCESS.pack(record, "frontend-0")
        assert body is not None
        self.sent.append(frames.unpack(body))
        return True


@pytest.fixture
def lines() -> Any:
    """What is logged."""
    text = io.StringIO()
    handler = logging.StreamHandler(text)
    logger = logging.getLogger("emporium.outgoing")
    logger.addHandler(handler)
    yield text
    logger.removeHandler(handler)


def test_an_oversize_message_is_counted_each_time_and_logged_once_a_minute(
    lines: io.StringIO,
) -> None:
    clock = ManualClock()
    out = Outgoing(clock)  # type: ignore[arg-type]
    for _ in range(5):
        assert out.pack(HUGE, "catalog-1") is None
    assert out.unsendable == 5
    assert len(lines.getvalue().splitlines()) == 1
    clock.now += SILENCE_MS
    out.pack(HUGE, "catalog-1")
    assert len(lines.getvalue().splitlines()) == 2


def test_an_unencodable_message_is_counted_instead_of_raising() -> None:
    """An exception for a lone surrogate would end the driver's thread, and with it the replica."""
    out = Outgoing()
    assert (
        out.pack(Envelope("g", 0, "a", TimeoutNow(1, 1, (("\ud800", 1.0),))), "catalog-1") is None
    )
    assert out.pack(Envelope("g", 0, "a", TimeoutNow(1, 1, (("h", float("nan")),))), "x") is None
    assert out.unsendable == 2


def test_a_valid_message_is_packed_and_not_counted_as_unsendable() -> None:
    out = Outgoing()
    message = Envelope("g", 0, "a", StaleEpoch(1))
    assert out.pack(message, "catalog-1") == frames.pack(message)
    assert out.unsendable == 0


def test_an_oversize_response_is_replaced_by_an_unavailable_error(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The caller learns at once that the response will not arrive."""
    monkeypatch.setattr(outgoing, "PROCESS", Outgoing())
    stream = KeptStream()
    ask = Ask(7, 1_000.0, "", QueryTopic("", "local"))
    token = StreamCorrelationId(stream, ask, SYSTEM.now_ms(), SYSTEM)  # type: ignore[arg-type]
    view = ItemView("1", "t" * 500, "topic", 1, 1, 1)
    token.answer(ItemList("", (view,) * 20_000, 1), ())
    (answer,) = stream.sent
    assert isinstance(answer, Answered)
    assert answer.id == 7
    assert isinstance(answer.payload, failures.Unavailable)
    assert "ItemList" in answer.payload.reason
    assert outgoing.PROCESS.unsendable == 1


def test_an_oversize_command_is_never_appended_to_the_log() -> None:
    """It could not be replicated, and every later entry would wait for it forever."""
    group = Group()
    group.play(["quiet", "group 3 command_bytes=10", "start 0 1 2", "run 100"])
    lines = group.play(["propose 0 12345678901", 'propose 0 "1234567"', "propose 0 1234567890"])
    assert lines[:2] == ["0 answers 12345678901 too_large", '0 answers "1234567" too_large']
    lines = group.play(["run 20"])
    assert [line for line in lines if "answers" in line] == ["0 answers 1234567890 done 3: 1 words"]
