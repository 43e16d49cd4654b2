"""Runs a test that is written for `Client` against `AsyncClient`, too."""

import asyncio
import threading

import pytest

from emporium import AsyncClient, Client


class Awaited:
    """Makes the calls of an asynchronous object block. They run on the loop's own thread."""

    def __init__(self, target, loop):
        self._target, self._loop = target, loop

    def __getattr__(self, name):
        member = getattr(self._target, name)

        def call(*arguments, **named):
            result = member(*arguments, **named)
            if not asyncio.iscoroutine(result):
                return Awaited(result, self._loop)
            return asyncio.run_coroutine_threadsafe(result, self._loop).result()

        return call if callable(member) else member

    def __enter__(self):
        return Awaited(self.__aenter__(), self._loop)

    def __exit__(self, *error):
        self.__aexit__(*error)

    def __iter__(self):
        return self

    def __next__(self):
        try:
            return self.__anext__()
        except StopAsyncIteration:
            raise StopIteration from None


KINDS = [Client, pytest.param(AsyncClient, marks=pytest.mark.full)]


def constructor(kind):
    """For a fixture: yields a function that takes the arguments of `Client`."""
    if kind is Client:
        yield Client
        return
    with asyncio.Runner(loop_factory=asyncio.new_event_loop) as runner:
        loop = runner.get_loop()
        thread = threading.Thread(target=loop.run_forever, daemon=True)
        thread.start()
        yield lambda *arguments, **named: Awaited(kind(*arguments, **named), loop)
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
