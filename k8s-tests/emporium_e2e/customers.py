"""Customers who buy in a store while the tests change it (`emporium.lab.workload.customer_job`).

They are in a Job of their own: an upgrade that changes the number of replicas replaces the chart's
job, whose pod has the addresses of all replicas.
"""

import contextlib
import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, Final

import yaml  # type: ignore[import-untyped]

from emporium_e2e._pod_logs import saving_logs
from emporium_e2e.checker import LONGEST_GAP_S
from emporium_e2e.client import wait_until
from emporium_e2e.steps import report
from emporium_e2e.workload import CHART, FRONTEND_PORT, START_S, STORE, STORE_SELECTOR, Shop
from emporium_tools.errors import ToolError

NAME: Final = "customers"
SELECTOR: Final = f"job-name={NAME}"
BEGUN: Final = "customers: "
"""The beginning of the line that the customers' program prints when the first one buys."""
END: Final = "import os, signal; os.kill(1, signal.SIGTERM)"
REPORT_S: Final = 180.0
"""For the end of all requests, and for a look at each order."""


@contextlib.contextmanager
def buying(shop: Shop, *words: str) -> Iterator[None]:
    """Customers buy from before the block until after it. Then each order is compared with what its
    customer remembers. Raises ToolError with their report unless every request was answered and
    every order is right."""
    with _running(shop, _job(shop, words)):
        yield


@contextlib.contextmanager
def checked_load(shop: Shop, *helm_options: str) -> Iterator[None]:
    """Like `buying`, but with the scenarios' load and checks, including linearizability.
    `helm_options` override the release's values for this Job."""
    job = _job(shop, (), *helm_options)
    with _running(shop, _with_script(job, "checked_load.py", str(LONGEST_GAP_S))):
        yield


@contextlib.contextmanager
def backend(shop: Shop, item: str) -> Iterator[Callable[[str], None]]:
    """Order an item through the Service with the sell token, without retries. Yields a function
    that replaces the token. Raises ToolError after the block if any order has failed."""
    url, file = f"http://{STORE}-frontend:{FRONTEND_PORT}", "/report/token"

    def give_token(token: str) -> None:
        replace = f'printf %s "$0" >{file}.new && mv {file}.new {file}'
        shop.kubectl.execute(f"job/{NAME}", "sh", "-c", replace, token)

    job = _with_script(_job(shop, ()), "_backend.py", url, item, file, shop.token("sell"))
    with _running(shop, job):
        yield give_token


def _with_script(job: dict[str, Any], name: str, *arguments: str) -> dict[str, Any]:
    source = Path(__file__).with_name(name).read_text("utf-8")
    (container,) = job["spec"]["template"]["spec"]["containers"]
    container["command"] = ["python3", "-c", source, *arguments]
    return job


@contextlib.contextmanager
def _running(shop: Shop, job: dict[str, Any]) -> Iterator[None]:
    _delete(shop)
    shop.kubectl.apply(job)
    try:
        wait_until(
            "the customer workload has started",
            START_S,
            lambda: BEGUN in _log(shop),
            lambda: _log(shop),
        )
        with saving_logs(shop.kubectl, STORE_SELECTOR, shop.output / "logs"):
            yield
        _end(shop)
    finally:
        _delete(shop)


def _job(shop: Shop, words: tuple[str, ...], *helm_options: str) -> dict[str, Any]:
    """The chart's job, as the release would have it, under another name."""
    arguments = json.dumps(["--endless", *words])
    printed = shop.helm.raw(
        *("template", shop.helm.release, str(CHART), f"--values={shop.release_values()}"),
        *("--show-only=templates/client/job.yaml", "--set=client.job.enabled=true"),
        *("--set=client.job.run=client", f"--set-json=client.job.args={arguments}"),
        *helm_options,
    )
    job: dict[str, Any] = yaml.safe_load(printed)
    job["metadata"]["name"] = NAME
    return job


def _end(shop: Shop) -> None:
    """Let them check their orders. Raises ToolError with their report when they aren't content."""
    (pod,) = shop.kubectl.items("pods", f"--selector={SELECTOR}")
    name = pod["metadata"]["name"]
    shop.kubectl.execute(name, "python3", "-c", END)

    def phase() -> str:
        return str(shop.kubectl.get("pod", name)["status"]["phase"])

    wait_until("the customer workload has finished", REPORT_S, lambda: phase() != "Running", phase)
    text = _log(shop)
    for line in text.splitlines():
        report(f"   customers| {line}")
    if phase() != "Succeeded":
        raise ToolError("the customer workload failed", text)


def _log(shop: Shop) -> str:
    return shop.kubectl.text("logs", f"--selector={SELECTOR}", "--tail=-1")


def _delete(shop: Shop) -> None:
    shop.kubectl.text("delete", "job", NAME, "--ignore-not-found", "--cascade=foreground")
