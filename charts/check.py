#!/usr/bin/env python3
"""Checks the chart, without a cluster.

    charts/check.py check     every check; exit code 1 if one fails, after all of them
    charts/check.py render    write values.schema.json, examples/ and README.md anew

`k8s-tests/tools.sh` builds the tools, once, into the user's cache folder. An example is what Helm
renders from one file of ci/, with the secrets masked, since they are made at each installation.
"""

from __future__ import annotations

import base64
import json
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from difflib import unified_diff
from functools import cache
from pathlib import Path
from typing import Final

import yaml

ROOT: Final = Path(__file__).resolve().parents[1]
sys.path[:0] = [str(ROOT / "k8s-tests"), str(ROOT / "images")]

from emporium_images.cache import provide  # noqa: E402 - the folders come first

import alerts  # noqa: E402
import schema  # noqa: E402
import texts  # noqa: E402
from emporium_tools import programs  # noqa: E402
from emporium_tools.built import built_tool  # noqa: E402
from emporium_tools.checks import run_checks  # noqa: E402
from emporium_tools.errors import ToolError  # noqa: E402

CHART: Final = ROOT / "charts" / "emporium"
SCHEMA: Final = CHART / "values.schema.json"
EXAMPLES: Final = CHART / "examples"
SUFFIX: Final = "-values.yaml"
RELEASE: Final = ("bookstore", "--namespace", "bookstore")
TOOL_S: Final = 3600
CHECK_S: Final = 300
SHOWN_LINES: Final = 60
MADE: Final = re.compile(r"(?m)^(  (?:internal|operator-token)(?:-[0-9]+)?): .*$")
# Kinds that Kubernetes' own description of its API doesn't hold.
FOREIGN_KINDS: Final = ("Certificate", "HTTPRoute", "Issuer", "PrometheusRule", "ServiceMonitor")
# Values for what Grafana replaces in the dashboard's queries.
VARIABLES: Final = {"$namespace": "bookstore", "$store": "shop", "$__rate_interval": "5m"}
# What kube-score would have otherwise, and why the chart hasn't:
NOT_SCORED: Final = {
    "container-image-pull-policy": "images are named by version or digest; Always needs a registry"
    " for each restart, just when something is wrong",
    "service-type": "NodePort is one of the values of frontend.service.type; the default isn't",
}


def run(*command: str | Path, timeout_s: float = CHECK_S) -> str:
    """The output of a program. Raises ToolError."""
    return programs.run(command, timeout_s, cwd=ROOT).decode()


@cache
def tool(name: str) -> Path:
    """The path of a tool, built at the first use."""
    return built_tool(name, TOOL_S)


def values_files() -> list[Path]:
    """The files of values that have an example, sorted."""
    return sorted((CHART / "ci").glob(f"*{SUFFIX}"))


def example_of(values: Path) -> Path:
    """The path of the example that belongs to a file of values."""
    return EXAMPLES / f"{values.name.removesuffix(SUFFIX)}.yaml"


@cache
def rendered(values: Path) -> str:
    """Helm's rendering of a file of values, with masked secrets and no spaces at line ends."""
    text = run(tool("helm"), "template", RELEASE[0], CHART, *RELEASE[1:], "--values", values)
    masked = MADE.sub(r'\1: "bWFkZSBhdCBpbnN0YWxsYXRpb24="', text)
    return re.sub(r"(?m)[ \t]+$", "", masked)


def compare(path: Path, wanted: str) -> None:
    """Raise ToolError with the difference if a file doesn't have the wanted text."""
    there = path.read_text("utf-8") if path.exists() else ""
    if there != wanted:
        name = path.relative_to(ROOT).as_posix()
        lines = unified_diff(
            there.splitlines(), wanted.splitlines(), name, f"{name}, as made now", lineterm=""
        )
        difference = "\n".join(list(lines)[:SHOWN_LINES])
        raise ToolError(f"{difference}\nmake chart-render writes it; review the difference")


def values_schema() -> str:
    """The schema that values.yaml and its comments give. Raises ToolError."""
    try:
        return schema.generate(CHART / "values.yaml")
    except schema.ValuesError as error:
        raise ToolError(str(error)) from error


# --- the checks, in their order ---


def check_values_schema() -> None:
    """values.schema.json says what values.yaml says."""
    compare(SCHEMA, values_schema())


def check_lint() -> None:
    """helm lint, strict, with each file of values."""
    for values in values_files():
        run(tool("helm"), "lint", "--strict", CHART, "--values", values)


def check_examples() -> None:
    """The examples equal Helm's rendering, and each has its file of values."""
    for values in values_files():
        compare(example_of(values), rendered(values))
    orphans = set(EXAMPLES.glob("*")) - {example_of(values) for values in values_files()}
    if orphans:
        raise ToolError(f"of no file in ci/: {', '.join(sorted(map(str, orphans)))}")


def conform(*paths: Path) -> None:
    """Raise ToolError unless the API's own description knows all objects in these files."""
    with tempfile.TemporaryDirectory(prefix="emporium-schemas-") as folder:
        swagger = tool("kubernetes-openapi")
        run(sys.executable, ROOT / "k8s-tests" / "schemas.py", swagger, folder)
        run(
            *(tool("kubeconform"), "-strict", "-summary", "-skip", ",".join(FOREIGN_KINDS)),
            *("-schema-location", f"{folder}/{{{{.ResourceKind}}}}{{{{.KindSuffix}}}}.json"),
            *paths,
        )


def check_schemas() -> None:
    """kubeconform, against the API's own description."""
    conform(*(example_of(values) for values in values_files()))


def template(release: str, namespace: str, values: Path) -> subprocess.CompletedProcess[str]:
    """As `texts` wants it: what Helm says, refused or not."""
    return subprocess.run(
        [tool("helm"), "template", release, CHART, "--namespace", namespace, "--values", values],
        capture_output=True,
        text=True,
        timeout=CHECK_S,
        check=False,
    )


def check_texts() -> None:
    """Texts that YAML takes for something else, at every place that takes a text."""
    tool("helm")
    with tempfile.TemporaryDirectory(prefix="emporium-texts-") as folder:
        wrong = texts.check(CHART, template, Path(folder))
        if wrong:
            raise ToolError("\n".join(wrong))
        conform(Path(folder))


def check_item_files() -> None:
    """The catalog gets the bytes of an item file unchanged, whatever its encoding."""
    with tempfile.TemporaryDirectory(prefix="emporium-items-") as folder:
        path = Path(folder) / "items.csv"
        for encoding in ("utf-8-sig", "cp1252", "utf-16"):
            given = '\tname\tprice\r\n\t"Café"\t9,50 €\r\n'.encode(encoding)
            path.write_bytes(given)
            words = (f"--set-file=items={path}", "--show-only=templates/catalog/items.yaml")
            found = yaml.safe_load(run(tool("helm"), "template", CHART, *words))
            binary = found.get("binaryData")
            got = base64.b64decode(binary["items"]) if binary else found["data"]["items"].encode()
            if got != given:
                raise ToolError(f"items in {encoding}: {given!r} became {got!r}")


def check_units() -> None:
    """The chart's own tests."""
    run(tool("helm-unittest"), "--color=false", CHART)


def promtool() -> Path:
    """The program on the PATH, or that of Debian's package `prometheus`, which is unpacked once:
    installing the package would start a server. Raises ToolError."""
    if found := shutil.which("promtool"):
        return Path(found)
    return provide("promtool", "promtool", _unpack_promtool) / "promtool"


def _unpack_promtool(target: Path) -> None:
    with tempfile.TemporaryDirectory(prefix="emporium-promtool-") as name:
        folder = Path(name)
        (folder / "lists" / "partial").mkdir(parents=True)
        # The machine's own lists may be empty.
        apt = ("apt-get", "-q", "-o", f"Dir::State::lists={folder}/lists")
        for command in (("update",), ("download", "prometheus")):
            programs.run((*apt, *command), CHECK_S, cwd=folder)
        (package,) = folder.glob("prometheus_*.deb")
        run("dpkg-deb", "--extract", package, folder)
        shutil.copy(folder / "usr" / "bin" / "promtool", target)


def dashboard_queries() -> list[tuple[str, str]]:
    """The title and text of each query of the dashboard, with values for its variables."""
    text = (CHART / "dashboards" / "emporium.json").read_text("utf-8")
    for name, value in VARIABLES.items():
        text = text.replace(name, value)
    dashboard = json.loads(text)
    shown = [(each["name"], each) for each in dashboard["annotations"]["list"]]
    for panel in dashboard["panels"]:
        shown += [(panel["title"], target) for target in panel.get("targets", ())]
    return [(title, each["expr"]) for title, each in shown]


def check_alerts() -> None:
    """promtool: the rules and the dashboard's queries are valid, and each alert fires when it
    should, and only then."""
    example = yaml.safe_load_all(
        example_of(CHART / "ci" / f"everything{SUFFIX}").read_text("utf-8")
    )
    (rules,) = [each["spec"] for each in example if each and each["kind"] == "PrometheusRule"]
    names = {
        rule["alert"] for group in rules["groups"] for rule in group["rules"] if "alert" in rule
    }
    fired = {f"Emporium{name}" for told, _ in alerts.FAULTS for name in told.split()}
    if names != fired:
        raise ToolError(f"charts/alerts.py differs in {', '.join(sorted(names ^ fired))}")
    queries = dashboard_queries()
    (leaderships,) = [query for title, query in queries if title == "Leadership changes"]
    # promtool reads queries in rules alone.
    recorded = [
        {"record": re.sub(r"\W+", "_", f"{title} {number}"), "expr": query}
        for number, (title, query) in enumerate(queries)
    ]
    with tempfile.TemporaryDirectory(prefix="emporium-alerts-") as folder:
        contents = {
            "rules": rules,
            "dashboard": {"groups": [{"name": "dashboard", "rules": recorded}]},
            "tests": alerts.promtool_tests("rules.json", leaderships),
        }
        paths = {name: Path(folder) / f"{name}.json" for name in contents}  # JSON is YAML
        for name, content in contents.items():
            paths[name].write_text(json.dumps(content), "utf-8")
        try:
            program = promtool()
        except ToolError as missing:
            print(f"NOT RUN: there is no promtool on the PATH, nor from Debian: {missing}")
            return
        for name in ("rules", "dashboard"):
            run(program, "check", "rules", "--lint=all", "--lint-fatal", paths[name])
        run(program, "test", "rules", paths["tests"])


def job_name(values: Sequence[str]) -> str:
    """What the scenario job is called when these values are set."""
    given = [part for value in ("client.job.enabled=true", *values) for part in ("--set", value)]
    text = run(tool("helm"), "template", RELEASE[0], CHART, *RELEASE[1:], *given)
    return re.findall(r'(?m)^  name: "(.*-client-[0-9a-f]{8})"$', text)[0]


def check_job() -> None:
    """The job's name depends on its command and image, and on no other value."""
    first = job_name(())
    for values, another in (
        (("image.tags.catalog=v2", "catalog.resources.limits.memory=1Gi"), False),
        (("logLevel=debug", "requests.timeoutMs=4000", "secrets.generation=2"), False),
        (("podAnnotations.a=b", "client.smoke.deadlineSeconds=9", "spread=nodes"), False),
        (("image.tag=v2",), True),
        (("image.tags.client=v2",), True),
        (("client.job.args={--all}",), True),
        (("client.job.nodeSelector.a=b",), True),
        (("order.replicas=5",), True),
    ):
        if (job_name(values) != first) is not another:
            what = "stays" if another else "is replaced"
            raise ToolError(f"with {', '.join(values)} the scenario job {what}")


def check_score() -> None:
    """kube-score; NOT_SCORED has the exceptions."""
    ignored = [part for name in NOT_SCORED for part in ("--ignore-test", name)]
    run(
        *(tool("kube-score"), "score", "--output-format", "ci", "--ignore-container-cpu-limit"),
        *ignored,
        # The others turn off on purpose what is scored.
        *(EXAMPLES / f"{name}.yaml" for name in ("bookstore", "everything", "toys")),
    )


def readme() -> str:
    """The README that helm-docs makes from values.yaml and README.md.gotmpl."""
    with tempfile.TemporaryDirectory(prefix="emporium-docs-") as folder:
        copy = Path(folder) / CHART.name
        shutil.copytree(CHART, copy)
        run(tool("helm-docs"), "--chart-search-root", copy, "--sort-values-order", "file")
        return (copy / "README.md").read_text("utf-8")


def check_readme() -> None:
    """README.md lists every value."""
    compare(CHART / "README.md", readme())


def check_commands() -> None:
    """`helm install` and `helm upgrade`, as documents have them, name values that there are."""
    for page in (ROOT / "README.md", *CHART.glob("*.md"), *(ROOT / "docs").glob("*.md")):
        text = re.sub(r"\\\n|--reset-then-reuse-values", "", page.read_text("utf-8"))
        text = text.replace("=scenario-items", "=/dev/null")  # a file that the README makes
        for alias, command in re.findall(r"(?m)^alias (\w+)='(.*)'$", text):
            text = re.sub(rf"(?m)^{alias} ", f"{command} ", text)
        for words in re.findall(r"(?m)^helm (?:install|upgrade) (.* charts/emporium .*)$", text):
            run(tool("helm"), "template", *shlex.split(words))


def check_workflow() -> None:
    """actionlint: GitHub takes images/workflow.yaml."""
    # Without the programs that it would look for on the PATH.
    workflow = ROOT / "images" / "workflow.yaml"
    run(tool("actionlint"), "-shellcheck=", "-pyflakes=", workflow)


def check_images() -> None:
    """Two clones of the last commit give the same images. Where nothing is cached it takes as long
    as two builds and a base image: about 3 minutes, and later 1 to 2."""
    # A run without anything to compare is reported, too.
    print(run(sys.executable, ROOT / "images" / "build.py", "compare", timeout_s=TOOL_S).strip())


CHECKS: Final[dict[str, Callable[[], None]]] = {
    "schema": check_values_schema,
    "helm lint --strict": check_lint,
    "examples": check_examples,
    "kubeconform": check_schemas,
    "texts": check_texts,
    "item files": check_item_files,
    "helm-unittest": check_units,
    "alerts": check_alerts,
    "job": check_job,
    "kube-score": check_score,
    "README": check_readme,
    "commands": check_commands,
    "workflow": check_workflow,
    "images of two clones": check_images,
}


def render() -> int:
    """Write the schema, the examples that Helm makes by it, and the README anew."""
    SCHEMA.write_text(values_schema(), "utf-8")
    print(SCHEMA.relative_to(ROOT))
    texts = {example_of(values): rendered(values) for values in values_files()}
    EXAMPLES.mkdir(exist_ok=True)
    for path in set(EXAMPLES.glob("*")) - set(texts):
        path.unlink()
    for path, text in texts.items():
        path.write_text(text, "utf-8")
        print(path.relative_to(ROOT))
    (CHART / "README.md").write_text(readme(), "utf-8")
    print((CHART / "README.md").relative_to(ROOT))
    return 0


def main(arguments: Sequence[str]) -> int:
    """The command line."""
    match list(arguments):
        case ["check", *names]:
            return run_checks("chart-check", CHECKS, names)
        case ["render"]:
            try:
                return render()
            except ToolError as failure:
                print(failure)
                return 1
        case _:
            sys.stderr.write("usage: check.py check [NAME ...] | render\n")
            return 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
