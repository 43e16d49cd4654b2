"""Requests on the event loop await their permits."""

import asyncio

import pytest

from emporium.core.http.overload.request_queue import RequestPermits
from emporium.core.ops.errors import Overloaded
from tests.support.in_memory.loop_server import Loop


@pytest.fixture
def loop():
    """An event loop."""
    with Loop() as made:
        yield made


async def hold(line, release, entered=None, name=None):
    """Hold a permit until `release` is set."""
    async with line:
        if entered is not None:
            entered.append(name)
        await release.wait()


def test_queued_requests_get_the_permit_in_order(loop):
    """Only one holds it at a time, and it is free afterwards."""
    permits, entered = RequestPermits(1, 60_000, 5), []
    line, releases = permits.line(), [asyncio.Event() for _ in range(3)]
    tasks = [loop.start(hold(line, each, entered, n)) for n, each in enumerate(releases)]
    for number, release in enumerate(releases):
        assert loop.until(lambda n=number: entered[n:]) == [number]
        release.set()
    loop.finish(tasks[-1])
    assert permits.free == 1


@pytest.mark.parametrize(("timeout_ms", "queue"), [(1, 5), (60_000, 0)], ids=["timeout", "full"])
def test_a_rejected_request_leaks_no_permit(loop, timeout_ms, queue):
    """The rejection is definite and says when to retry."""
    permits, release = RequestPermits(1, timeout_ms, queue), asyncio.Event()
    line = permits.line()
    holder = loop.start(hold(line, release))
    with pytest.raises(Overloaded) as rejected:
        loop.finish(loop.start(hold(line, release)))
    assert rejected.value.definite
    assert rejected.value.retry_after_ms > 0
    release.set()
    loop.finish(holder)
    assert (permits.free, line.busy) == (1, False)


def test_an_error_returns_the_permit(loop):
    """The next request can take it."""
    permits = RequestPermits(1)

    async def fail():
        async with permits.line():
            raise ValueError

    with pytest.raises(ValueError, match=r"^$"):
        loop.finish(loop.start(fail()))
    assert permits.free == 1
