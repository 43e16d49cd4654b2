"""Timeouts of waits on the event loop."""

from emporium.core.ops.coroutines import Wakeup
from tests.support.in_memory.loop_server import Loop

HOUR_MS = 3_600_000


def test_each_wait_ends_at_its_own_timeout():
    """Whether the waits before it are longer, shorter, or have been signalled."""

    async def wait(timeout_ms, *, signalled=False):
        wakeup = Wakeup()
        if signalled:
            wakeup.set()
        return await wakeup.wait(timeout_ms)

    with Loop() as loop:

        async def begin():
            waits = (wait(HOUR_MS), wait(10, signalled=True), wait(30), wait(20), wait(HOUR_MS))
            return [loop.loop.create_task(each) for each in waits]

        async def run():
            first, *short, last = await begin()
            results = [await each for each in short]
            return results, await wait(1), first.done(), last.done()

        assert loop.finish(loop.loop.create_task(run())) == ([True, False, False], *[False] * 3)
