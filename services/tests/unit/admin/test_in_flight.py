"""`in_flight` runs a bounded number of calls at once."""

import signal
import threading

import pytest

from emporium.admin.items.in_flight import MAX_IN_FLIGHT, in_flight

PATIENCE_S = 60


def test_calls_overlap_and_results_keep_their_order():
    """No call can end until a full window has started."""
    window = threading.Barrier(MAX_IN_FLIGHT, timeout=PATIENCE_S)

    def request(number):
        window.wait()
        return -number

    numbers = range(3 * MAX_IN_FLIGHT)
    assert list(in_flight(request, numbers)) == [-each for each in numbers]


def test_a_failure_ends_the_running_calls_and_starts_no_other():
    """So nothing is written after the command has reported its error."""
    window, ended = threading.Barrier(MAX_IN_FLIGHT, timeout=PATIENCE_S), []

    def request(number):
        window.wait()
        ended.append(number)
        raise ValueError(number)

    with pytest.raises(ValueError, match=r"^0$"):
        list(in_flight(request, range(1_000)))
    assert sorted(ended) == list(range(MAX_IN_FLIGHT))


def test_an_interrupt_does_not_wait_for_a_stalled_call():
    """The call is still running when the caller gets the interrupt."""
    released, ended = threading.Event(), []

    def subjects():
        yield 1
        signal.default_int_handler(signal.SIGINT, None)

    with pytest.raises(KeyboardInterrupt):
        list(in_flight(lambda _: ended.append(released.wait(PATIENCE_S)), subjects()))
    assert not ended
    released.set()
