"""The program of the test Job's pod during `make designs CONTEXT=NAME`.

    job tests NAME...         run these scenarios, as the test Job does
    job EXPERIMENT SETTINGS   run one of `EXPERIMENTS`, whose fields are given as JSON, on the
                              Job's own store and on the `SECOND_STORE`

The files of a pod that has ended cannot be read, so it finally prints its report directory as an
archive, which `unpack` finds in the log.
"""

import base64
import io
import itertools
import json
import os
import sys
import tarfile
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final

import msgspec

from emporium.lab.bench.course.cost_by_tier import CostByTier, Evaluation
from emporium.lab.bench.course.parameter_sweep import ParameterSweep, ParameterSweepResult
from emporium.lab.bench.course.stores import settle, stock_up
from emporium.lab.cluster.fault_injection import REPORT
from emporium.lab.cluster.kubernetes import InPodApi
from emporium.lab.report import writer
from emporium.lab.scenarios import job

TESTS: Final = "tests"
EXPERIMENTS: Final[dict[str, tuple[Any, Any]]] = {
    CostByTier.__name__: (CostByTier, Evaluation),
    ParameterSweep.__name__: (ParameterSweep, ParameterSweepResult),
}
"""Each experiment's class, and the class of its result."""
SECOND_STORE: Final = "SECOND_STORE"
"""The variable with the environment of a second store's client, as a JSON object."""
RESULT, NODES = "result.json", "nodes.json"
BEGIN, END = "--- files ---", "--- end of files ---"


def main(arguments: Sequence[str]) -> int:
    """Run the tests or an experiment. Returns the exit code of the tests, or 0."""
    output, api = Path(REPORT), InPodApi(os.environ[job.NAMESPACE])
    task, *words = arguments
    before = api.pods()
    stores: list[Mapping[str, str]] = [os.environ]
    if task == TESTS:
        code = job.main(words)
    else:
        stores.append(json.loads(os.environ[SECOND_STORE]))
        code = _measure(task, words[0], stores, output)
    pods = [*before, *api.pods()]
    nodes = {each["EMPORIUM_CACHE_MODE"]: nodes_of(pods, each[job.STORE]) for each in stores}
    writer.write_json(output / NODES, nodes)
    print(*pack(output), sep="\n", flush=True)
    return code


def _measure(name: str, settings: str, stores: Sequence[Mapping[str, str]], output: Path) -> int:
    experiment = msgspec.json.decode(settings, type=EXPERIMENTS[name][0])
    connected = [job.connect(each, output, ()) for each in stores]
    clusters = {each.cache_mode(): each for each in connected}
    if len(clusters) < len(stores):
        sys.exit("the experiments compare two cache modes; remove cache.mode from ARGS")
    for cluster in connected:
        if cluster.ports.ca_file:
            sys.exit("the experiments require plain HTTP; install the designs without TLS")
        settle(cluster)
        stock_up(cluster)
    result = experiment.run(clusters, partial(print, flush=True))
    (output / RESULT).write_bytes(msgspec.json.encode(result))
    return os.EX_OK


def nodes_of(pods: Sequence[dict[str, Any]], store: str) -> dict[str, list[str]]:
    """The nodes of a store's processes, such as `order-2`, and of the `client`. A deleted pod may
    have returned on another node."""
    found: dict[str, set[str]] = {}
    for pod in pods:
        name = pod["metadata"]["name"]
        is_client = pod["metadata"]["labels"].get("app.kubernetes.io/component") == "client"
        if (is_client or name.startswith(f"{store}-")) and pod["status"].get("phase") == "Running":
            process = "client" if is_client else name.removeprefix(f"{store}-")
            found.setdefault(process, set()).add(pod["spec"]["nodeName"])
    return {process: sorted(nodes) for process, nodes in sorted(found.items())}


def pack(directory: Path) -> list[str]:
    """A directory's content as lines of text, between two markers."""
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w:gz") as archive:
        archive.add(directory, ".")
    return [BEGIN, *base64.encodebytes(content.getvalue()).decode().splitlines(), END]


def unpack(log: Iterator[str], directory: Path) -> Iterator[str]:
    """Extract the archive in a log into `directory`, and yield the other lines. Raises ValueError
    and tarfile.TarError if the archive is damaged."""
    for line in log:
        if line != BEGIN:
            yield line
            continue
        content = base64.b64decode("".join(itertools.takewhile(END.__ne__, log)))
        with tarfile.open(fileobj=io.BytesIO(content)) as archive:
            archive.extractall(directory, filter="data")


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
