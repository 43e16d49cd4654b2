"""Rendered examples of the chart, and the connections that their network policies allow.

`example` and `render` run Helm, so only the tests in tests/chart may call them.
"""

import json
import subprocess
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cache
from typing import Any, Final

import yaml  # type: ignore[import-untyped]

from tests.support.repository import ROOT
from tests.support.tools import tool

CHART: Final = ROOT / "charts" / "emporium"
SUFFIX: Final = "-values.yaml"
NAMESPACE: Final = "bookstore"
NAMESPACE_NAME: Final = "kubernetes.io/metadata.name"
PREVIOUS_RELEASE: Final = "dc1c415c"
COMPONENT: Final = "app.kubernetes.io/component"

Document = dict[str, Any]


@cache
def _rendered(name: str) -> str:
    command = [tool("helm"), "template", "bookstore", CHART, "--namespace", NAMESPACE]
    given = CHART / "ci" / f"{name}{SUFFIX}"
    return subprocess.check_output([*command, "--values", given], encoding="utf-8", timeout=60)


def example(name: str) -> list[Document]:
    """The objects of a rendered example."""
    return parse(_rendered(name))


def parse(text: str) -> list[Document]:
    """The objects of a YAML stream."""
    return [document for document in yaml.load_all(text, Loader=yaml.CSafeLoader) if document]


def render(*options, source=CHART, values=None):
    """The rendered objects. Raises ValueError with Helm's message."""
    return parse(render_text(*options, source=source, values=values))


def render_text(*options, source=CHART, values=None):
    """The output of `helm template`. Raises ValueError with Helm's message."""
    command = [tool("helm"), "template", "bookstore", source, "-n", NAMESPACE]
    done = subprocess.run(
        [*command, "--values=-", *options],
        input=json.dumps(values or {}),
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        raise ValueError(done.stderr)
    return done.stdout


def examples() -> list[str]:
    """The names of all examples."""
    return sorted(path.name.removesuffix(SUFFIX) for path in (CHART / "ci").glob(f"*{SUFFIX}"))


def values() -> Document:
    """The chart's default values."""
    return dict(yaml.safe_load((CHART / "values.yaml").read_text("utf-8")))


def given_values() -> set[str]:
    """The dotted paths of all values; a mapping with free keys is one value."""
    schema = _schema()
    return set(_paths(schema, schema, values(), ""))


def described_values() -> set[str]:
    """The paths of all values that the schema describes."""
    schema = _schema()
    return set(_described(schema, schema, "")) - {"global"}  # which is Helm's own


def _schema() -> Document:
    return dict(json.loads((CHART / "values.schema.json").read_text("utf-8")))


def _resolved(schema: Document, part: Document) -> Document:
    """The definition to which a reference points."""
    reference = part.get("$ref", "")
    return dict(schema["definitions"][reference.rpartition("/")[2]]) if reference else part


def _paths(schema: Document, part: Document, given: Document, above: str) -> Iterator[str]:
    """A mapping that the schema leaves open, such as annotations, is one value."""
    for key, below in given.items():
        described = _resolved(schema, part.get("properties", {}).get(key, {}))
        if isinstance(below, dict) and described.get("additionalProperties") is False:
            yield from _paths(schema, described, below, f"{above}{key}.")
        else:
            yield f"{above}{key}"


def _described(schema: Document, part: Document, above: str) -> Iterator[str]:
    for key, below in part["properties"].items():
        described = _resolved(schema, below)
        if described.get("additionalProperties") is False:
            yield from _described(schema, described, f"{above}{key}.")
        else:
            yield f"{above}{key}"


def of_kind(documents: Iterable[Document], *kinds: str) -> list[Document]:
    """The objects of some kinds."""
    return [document for document in documents if document["kind"] in kinds]


def only_job(documents: Iterable[Document]) -> Document:
    """The one Job besides the sync Jobs."""
    jobs = of_kind(documents, "Job")
    (job,) = (each for each in jobs if "emporium/sync" not in each["metadata"]["labels"])
    return job


def containers(documents: Iterable[Document]) -> dict[str, Document]:
    """The first container of each role, by role; of the client that of the scenario job."""
    found: dict[str, Document] = {}
    for document in of_kind(documents, "StatefulSet", "Job"):
        if "emporium/sync" in document["metadata"]["labels"]:
            continue
        template = document["spec"]["template"]
        container = template["spec"]["containers"][0]
        found[template["metadata"]["labels"][COMPONENT]] = container
    for role in ("backup", "setup"):  # these read no settings
        found.pop(role, None)
    return found


def pod_templates(documents: Iterable[Document]) -> dict[str, Document]:
    """The metadata and spec of every pod, by kind and name of its controller."""
    found: dict[str, Document] = {}
    for document in of_kind(documents, "StatefulSet", "Deployment", "Job", "CronJob", "Pod"):
        spec = document["spec"]
        spec = spec.get("jobTemplate", {"spec": spec})["spec"]
        name = f"{document['kind']} {document['metadata']['name']}"
        found[name] = document if document["kind"] == "Pod" else spec["template"]
    return found


def pods(documents: Iterable[Document]) -> dict[str, Document]:
    """The spec of every pod, by kind and name of its controller."""
    return {name: pod["spec"] for name, pod in pod_templates(documents).items()}


def rules(documents: Iterable[Document]) -> list[Document]:
    """The alerts and recorded expressions of all PrometheusRules."""
    found = of_kind(documents, "PrometheusRule")
    return [rule for each in found for group in each["spec"]["groups"] for rule in group["rules"]]


def environment(container: Document, pod: str) -> dict[str, str]:
    """The environment of a container, in a pod of that name."""
    variables = (each for each in container["env"] if "configMapKeyRef" not in str(each))
    return {each["name"]: each.get("value", pod) for each in variables}


# --- network policies ---


@dataclass(frozen=True)
class Place:
    """A pod, or an address outside of the cluster (no namespace)."""

    name: str
    namespace: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)


def pod_of(documents: Iterable[Document], role: str) -> Place:
    """A pod of a role, with the labels that its StatefulSet, or the smoke test, gives."""
    for document in of_kind(documents, "StatefulSet", "Job", "Pod"):
        labels = document["metadata"]["labels"]
        if document["kind"] != "Pod":
            labels = document["spec"]["template"]["metadata"]["labels"]
        if labels[COMPONENT] == role:
            return Place(role, NAMESPACE, labels)
    raise LookupError(role)


@dataclass(frozen=True)
class Network:
    """The connections that a set of policies allows, as Kubernetes defines it."""

    policies: list[Document]

    def allows(self, source: Place, target: Place, port: int, protocol: str = "TCP") -> bool:
        """Whether `source` may open a connection to that port of `target`."""
        return self._side("egress", "to", source, target, port, protocol) and self._side(
            "ingress", "from", target, source, port, protocol
        )

    def _side(
        self, side: str, word: str, own: Place, other: Place, port: int, protocol: str
    ) -> bool:
        """Whether the policies for `own` allow this; without any policy everything is allowed."""
        mine = [
            policy["spec"]
            for policy in self.policies
            if side.title() in policy["spec"]["policyTypes"]
            and own.namespace == policy["metadata"]["namespace"]
            and _selects(policy["spec"]["podSelector"], own.labels)
        ]
        if not mine:
            return True
        return any(
            _peers(rule.get(word, []), own, other) and _ports(rule.get("ports", []), port, protocol)
            for spec in mine
            for rule in spec.get(side) or []
        )


def _selects(selector: Document, labels: Mapping[str, str]) -> bool:
    """Whether labels match; the chart uses `matchLabels` only."""
    if set(selector) - {"matchLabels"}:
        raise NotImplementedError(selector)
    return all(labels.get(key) == value for key, value in selector.get("matchLabels", {}).items())


def _peers(peers: list[Document], own: Place, other: Place) -> bool:
    """Whether the other one is among the peers; without a list all are."""
    return not peers or any(_peer(peer, own, other) for peer in peers)


def _peer(peer: Document, own: Place, other: Place) -> bool:
    if "ipBlock" in peer:
        return bool(peer["ipBlock"]["cidr"] == f"{other.name}/32")
    if not other.namespace:
        return False
    if "namespaceSelector" in peer:
        if not _selects(peer["namespaceSelector"], {NAMESPACE_NAME: other.namespace}):
            return False
    elif other.namespace != own.namespace:
        return False
    return _selects(peer.get("podSelector", {}), other.labels)


def _ports(ports: list[Document], port: int, protocol: str) -> bool:
    """Whether the port is in the list; without a list all are."""
    return not ports or any(
        each["port"] == port and each.get("protocol", "TCP") == protocol for each in ports
    )
