"""Parsing of wrk's results, and the errors for missing programs."""

import shutil

import pytest

from emporium.lab.bench import wrk
from emporium.lab.bench.baselines import rivals
from emporium.local.errors import LocalError

OUTPUT = """Running 2s test @ http://127.0.0.1:1
  1 threads and 32 connections
totals: {"duration_us": 2000000, "responses": 1000, "error_responses": 200,\
 "socket_errors": 3, "p99_us": 12500, "completed": %s}
"""


def test_error_responses_are_failures_and_not_throughput():
    """Error responses and socket errors count as failures, and only successes as throughput."""
    result = wrk.parse(OUTPUT % "null")
    assert (result.completed, result.failed, result.rate, result.p99_ms) == (800, 203, 400, 12.5)


@pytest.mark.parametrize("completed", [0, 390])
def test_a_workload_can_count_its_own_operations(completed):
    """A workload with two requests per order reports orders instead of responses."""
    assert wrk.parse(OUTPUT % completed).completed == completed


def test_output_without_totals_is_an_error():
    """If wrk prints no totals, the error quotes its output."""
    with pytest.raises(LocalError, match="Connection refused"):
        wrk.parse("unable to connect to 127.0.0.1:1 Connection refused\n")


@pytest.mark.parametrize("check", [rivals.programs, wrk.require])
def test_a_missing_wrk_names_the_package(monkeypatch, check):
    """Without wrk, the error says how to install it."""
    monkeypatch.setattr(shutil, "which", lambda name: None if name == "wrk" else f"/bin/{name}")
    with pytest.raises(LocalError, match="requires wrk") as raised:
        check()
    assert raised.value.hint.endswith("apt-get install wrk")
