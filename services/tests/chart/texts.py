"""Every text that a user can write into the values, with texts that YAML takes for something else.

Each is set at each place, one at a time: either what Helm renders is YAML that carries exactly this
text, or Helm says in a sentence which value it refuses.
"""

import json
import subprocess
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Final

import yaml

from tests.support.chart import CHART
from tests.support.tools import tool

ODD: Final = (
    *("19901234", "1e3", "true", "null", "~", "2026-01-01", "12:30", "1.10"),
    *("a: b", 'it\'s "so"', "two\nlines", "{{ .Release.Name }}", "é☃", " # no comment", "*a"),
)
SAMPLE: Final = ("19901234", "two\nlines")
"""Enough to expose missing quotes and missing escaping; the first passes most validation."""
NUMBERS: Final = ("19901234", "1234", "1e3", "0x10", "true", "null", "yes", "2026-01-01", "a.1")
"""Names of releases and namespaces; some are refused by Helm itself."""
BASE: Final[dict[str, Any]] = {
    "frontend": {"service": {"type": "LoadBalancer"}, "autoscaling": {"enabled": True}},
    "items": "sku,price\na,1\n",
    "ingress": {"enabled": True},
    "tls": {"certManager": {"enabled": True, "issuer": {"name": "company"}}},
    "httpRoute": {"enabled": True, "parentRefs": [{"name": "gateway"}]},
    "networkPolicy": {"monitoringFrom": [{"podSelector": {}}]},
    "monitoring": {
        each: {"enabled": True} for each in ("serviceMonitor", "prometheusRule", "dashboard")
    },
    "client": {"job": {"enabled": True}},
    "backup": {"enabled": True, "s3": {"bucket": "backups"}},
    "archive": {"url": "s3://backups/archive"},
    "restore": {"from": "s3://backups/archive"},
}
"""Everything is shown that can be."""
BROKEN: Final = ("nil pointer", "error converting", "parse error", "allOf", "wrong type")


def places(schema: dict[str, Any]) -> Iterator[tuple[str, Callable[[str], Any]]]:
    """(path, what stands there for a text) of every text that the schema lets a user choose."""
    yield from _below(schema, schema, "")


def _below(
    schema: dict[str, Any], part: dict[str, Any], above: str
) -> Iterator[tuple[str, Callable[[str], Any]]]:
    for key, below in part.get("properties", {}).items():
        name = below.get("$ref", "").rpartition("/")[2]
        found = schema["definitions"][name] if name else below
        path = f"{above}{key}"
        if name == "strings":
            yield path, lambda text: {"example.org/a": text}
        elif found.get("items") == {"type": "string"}:
            yield path, lambda text: [text]
        elif "string" in found.get("type", ()):
            yield path, str
        elif "properties" in found:
            yield from _below(schema, found, f"{path}.")
    if not above:
        yield "extraEnv", lambda text: [{"name": "ODD", "value": text}]
        yield "tolerations", lambda text: [{"key": "odd", "value": text}]


def _nested(path: str, value: Any) -> dict[str, Any]:
    for key in reversed(path.split(".")):
        value = {key: value}
    return dict(value)


def _scalars(node: Any) -> Iterator[str]:
    if isinstance(node, dict):
        for key, value in node.items():
            yield from _scalars(key)
            yield from _scalars(value)
    elif isinstance(node, list):
        for value in node:
            yield from _scalars(value)
    elif isinstance(node, str):
        yield node
        if node.startswith('{"'):  # a setting in JSON
            yield from _scalars(json.loads(node))


def _documents(text: str) -> list[Any]:
    return list(yaml.load_all(text, Loader=yaml.CSafeLoader))  # ten times as fast as Python's own


def check(folder: Path, strings: Sequence[str]) -> list[str]:
    """What is wrong, one line each. What was rendered is left in `folder`, to be validated."""
    schema = json.loads((CHART / "values.schema.json").read_text("utf-8"))
    jobs = [(path, form, odd) for path, form in places(schema) for odd in strings]

    def text_at(number: int) -> str:
        path, form, odd = jobs[number]
        values = _merged(BASE, _nested(path, form(odd)))
        if path.startswith("image.contentTags."):  # they apply only beside their own image.tag
            values = _merged({"image": {"tag": "1", "contentTags": {"base": "1"}}}, values)
        done = _run("shop", "shop", values, folder / f"{number}")
        if done.returncode:
            said = done.stderr
            named = path in said or f"'/{path.replace('.', '/')}'" in said  # Helm's own form
            plain = named and not any(word in said for word in BROKEN)
            return "" if plain else f"{path}: {odd!r}: {said.strip()}"
        told = any(odd in each for each in _scalars(_documents(done.stdout)))
        none = path.endswith("storageClass") and odd == "-"
        compared = path == "image.contentTags.base"  # with image.tag, and never rendered
        return "" if told or none or compared else f"{path}: {odd!r} is missing from the manifests"

    def name_at(number: int) -> str:
        release, namespace = (NUMBERS[number // 2], "shop")[:: 1 if number % 2 else -1]
        done = _run(release, namespace, BASE, folder / f"name-{number}")
        if done.returncode:
            return "" if "invalid" in done.stderr else f"{release}: {done.stderr.strip()}"
        found = [each["metadata"] for each in _documents(done.stdout) if each]
        wrong = [each for each in found if each["namespace"] != namespace]
        return f"release {release!r} in {namespace!r}: {wrong}" if wrong else ""

    with ThreadPoolExecutor(max_workers=2) as pool:
        lists = ((text_at, len(jobs)), (name_at, 2 * len(NUMBERS)))
        return [line for at, count in lists for line in pool.map(at, range(count)) if line]


def _merged(base: Any, over: Any) -> Any:
    if not (isinstance(base, dict) and isinstance(over, dict)):
        return over
    return base | {key: _merged(base.get(key), value) for key, value in over.items()}


def _run(release: str, namespace: str, values: Any, stem: Path) -> subprocess.CompletedProcess[str]:
    command = [tool("helm"), "template", release, CHART, "--namespace", namespace, "--values=-"]
    given = json.dumps(values, ensure_ascii=False)
    done = subprocess.run(command, input=given, capture_output=True, text=True, check=False)
    if not done.returncode:
        stem.with_suffix(".yaml").write_text(done.stdout, "utf-8")
    return done
