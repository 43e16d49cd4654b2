#!/usr/bin/env python3
"""Checks the chart, without a cluster.

    charts/check.py check [NAME ...]    run the CI checks, or the checks with these name prefixes
    charts/check.py check --full        also run the slow checks
    charts/check.py render              regenerate the schema, defaults.json, README.md and examples
    charts/check.py examples            render each values file in ci/ to output/chart-examples/

Tools are installed into the user's cache directory on first use.
"""

import base64
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from difflib import unified_diff
from functools import cache
from itertools import product
from pathlib import Path
from typing import Final

import yaml

import alerts
import schema
import texts
from emporium.editions.item_files.columns.columns import FIELDS
from emporium_tools import programs
from emporium_tools.built import built_tool
from emporium_tools.checks import run_checks
from emporium_tools.errors import ToolError

ROOT: Final = Path(__file__).resolve().parents[1]
CHART: Final = ROOT / "charts" / "emporium"
SCHEMA: Final = CHART / "values.schema.json"
DEFAULTS: Final = CHART / "defaults.json"
EXAMPLES: Final = ROOT / "output" / "chart-examples"
SUFFIX: Final = "-values.yaml"
RELEASE: Final = ("bookstore", "--namespace", "bookstore")
HELMS: Final = ("helm", "helm4")
TOOL_S: Final = 3600
CHECK_S: Final = 1800  # only ends a hang; in CI, the checks share the CPU with a cluster
SHOWN_LINES: Final = 60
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
    """Helm's rendering of a file of values, without spaces at line ends."""
    text = run(tool("helm"), "template", RELEASE[0], CHART, *RELEASE[1:], "--values", values)
    return re.sub(r"(?m)[ \t]+$", "", text)


def write_example(values: Path) -> Path:
    """Render a values file into the examples directory, and return the result's path."""
    path = example_of(values)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(rendered(values), "utf-8")
    return path


def compare(path: Path, wanted: str) -> None:
    """Raise ToolError with the difference if a file doesn't have the wanted text."""
    there = path.read_text("utf-8") if path.exists() else ""
    if there != wanted:
        name = path.relative_to(ROOT).as_posix()
        lines = unified_diff(
            there.splitlines(), wanted.splitlines(), name, f"{name} (regenerated)", lineterm=""
        )
        difference = "\n".join(list(lines)[:SHOWN_LINES])
        raise ToolError(f"{difference}\nRun `make chart-render` and review the changes.")


def values_schema() -> str:
    """The schema that values.yaml and its comments give. Raises ToolError."""
    try:
        return schema.generate(CHART / "values.yaml", {"itemField": {"enum": FIELDS}})
    except schema.ValuesError as error:
        raise ToolError(str(error)) from error


def defaults() -> str:
    """values.yaml as JSON, for templates/_defaults.tpl."""
    return json.dumps(yaml.safe_load((CHART / "values.yaml").read_bytes()), indent=2) + "\n"


# --- the checks, in their order ---


def check_values_schema() -> None:
    """Check that values.schema.json and defaults.json match values.yaml."""
    compare(DEFAULTS, defaults())
    compare(SCHEMA, values_schema())


def check_lint() -> None:
    """Lint the chart with Helm 3 and Helm 4, and each values file in ci/."""
    for helm, values in product(HELMS, values_files()):
        run(tool(helm), "lint", "--strict", CHART, "--values", values)


def check_rendering() -> None:
    """Check that rendering is deterministic, and that Helm 3 and Helm 4 give the same objects."""
    for values in values_files():
        objects = []
        for helm in HELMS:
            command = (tool(helm), "template", RELEASE[0], CHART, *RELEASE[1:], "--values", values)
            text = run(*command)
            if text != run(*command):
                raise ToolError(f"{values.name}: two runs of `{helm} template` differ")
            objects.append([each for each in yaml.load_all(text, yaml.CSafeLoader) if each])
        if objects[0] != objects[1]:
            raise ToolError(f"{values.name}: Helm 3 and Helm 4 render different objects")


def check_examples(markers: str = "not slow") -> None:
    """Run the Python tests that need rendered manifests."""
    command = (
        sys.executable,
        "-m",
        "pytest",
        "-q",
        "--timeout=0",  # CHECK_S applies instead, because CI runs these tests at idle priority
        "-n",
        "2",
        "-m",
        markers,
        "services/tests/chart",
    )
    environment = os.environ | {"TEST_HELM": str(tool("helm"))}
    output = programs.run(command, CHECK_S, cwd=ROOT, env=environment).decode()
    print(f"  {output.splitlines()[-1]}")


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
    """Validate the manifests against the Kubernetes OpenAPI schema."""
    conform(*(write_example(values) for values in values_files()))


def template(release: str, namespace: str, values: Path) -> subprocess.CompletedProcess[str]:
    """As `texts` wants it: what Helm says, refused or not."""
    return subprocess.run(
        [tool("helm"), "template", release, CHART, "--namespace", namespace, "--values", values],
        capture_output=True,
        text=True,
        timeout=CHECK_S,
        check=False,
    )


def check_texts(strings: Sequence[str] = texts.ODD) -> None:
    """Set every string value to strings that are ambiguous in YAML."""
    tool("helm")
    with tempfile.TemporaryDirectory(prefix="emporium-texts-") as folder:
        wrong = texts.check(CHART, template, Path(folder), strings)
        if wrong:
            raise ToolError("\n".join(wrong))
        conform(Path(folder))


def check_sample_texts() -> None:
    """Check that every string value is quoted and escaped, using two sample strings."""
    check_texts(texts.SAMPLE)


def check_item_files() -> None:
    """Check that item files reach the catalog unchanged in any encoding."""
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
    """Run the template unit tests."""
    run(tool("helm-unittest"), "--color=false", CHART)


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
    """Validate rules and dashboard queries with promtool, and test when each alert fires."""
    example = yaml.safe_load_all(rendered(CHART / "ci" / f"everything{SUFFIX}"))
    (rules,) = [each["spec"] for each in example if each and each["kind"] == "PrometheusRule"]
    names = {
        rule["alert"] for group in rules["groups"] for rule in group["rules"] if "alert" in rule
    }
    fired = {f"Emporium{name}" for told, _ in alerts.FAULTS for name in told.split()}
    if names != fired:
        raise ToolError(
            f"the rules and charts/alerts.py disagree on {', '.join(sorted(names ^ fired))}"
        )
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
            program = tool("promtool")
        except ToolError as missing:
            print(f"NOT RUN: promtool is not on PATH and could not be installed: {missing}")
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
    """Check that only changes to the job's pod replace the job."""
    first = job_name(())
    for values, another in (
        (("image.tags.catalog=v2", "catalog.resources.limits.memory=1Gi"), False),
        (("logLevel=debug", "requests.timeoutMs=4000", "secrets.generation=2"), False),
        (("order.podAnnotations.a=b", "client.smoke.deadlineSeconds=9", "spread=nodes"), False),
        (("image.tag=v2",), True),
        (("image.tags.client=v2",), True),
        (("client.job.args={--all}",), True),
        (("client.job.nodeSelector.a=b",), True),
        (("order.replicas=5",), True),
    ):
        if (job_name(values) != first) is not another:
            what = "must be replaced" if another else "must not be replaced"
            raise ToolError(f"with {', '.join(values)} the scenario job {what}")


def check_score() -> None:
    """Check the manifests for best practices, except those in NOT_SCORED."""
    ignored = [part for name in NOT_SCORED for part in ("--ignore-test", name)]
    run(
        *(tool("kube-score"), "score", "--output-format", "ci", "--ignore-container-cpu-limit"),
        *ignored,
        # The others turn off on purpose what is scored.
        *(
            write_example(CHART / "ci" / f"{name}{SUFFIX}")
            for name in ("bookstore", "everything", "toys")
        ),
    )


def readme() -> str:
    """The README that helm-docs makes from values.yaml and README.md.gotmpl."""
    with tempfile.TemporaryDirectory(prefix="emporium-docs-") as folder:
        copy = Path(folder) / CHART.name
        shutil.copytree(CHART, copy)
        run(tool("helm-docs"), "--chart-search-root", copy, "--sort-values-order", "file")
        return (copy / "README.md").read_text("utf-8")


def check_readme() -> None:
    """Check that the generated README.md is up to date."""
    compare(CHART / "README.md", readme())


def check_commands() -> None:
    """Render every `helm install`, `helm upgrade` and `helm template` command in the docs."""
    for page in (ROOT / "README.md", *CHART.glob("*.md"), *(ROOT / "docs").rglob("*.md")):
        text = re.sub(r"\\\n|--reset-then-reuse-values", "", page.read_text("utf-8"))
        text = text.replace("=scenario-items", "=/dev/null")  # a file that the README makes
        for alias, command in re.findall(r"(?m)^alias (\w+)='(.*)'$", text):
            text = re.sub(rf"(?m)^{alias} ", f"{command} ", text)
        for words in re.findall(
            r"(?m)^helm (?:install|upgrade|template) (.* charts/emporium [^>\n]*)", text
        ):
            run(tool("helm"), "template", *shlex.split(words))


def check_workflow() -> None:
    """Lint the GitHub workflow."""
    run("make", "workflow-check", timeout_s=TOOL_S)


def check_images() -> None:
    """Check that two clones of the last commit build identical images."""
    # A run without anything to compare is reported, too.
    print(run(sys.executable, ROOT / "images" / "build.py", "compare", timeout_s=TOOL_S).strip())


CHECKS: Final[dict[str, Callable[[], None]]] = {
    "schema": check_values_schema,
    "helm lint --strict": check_lint,
    "rendering": check_rendering,
    "examples": check_examples,
    "kubeconform": check_schemas,
    "texts": check_sample_texts,
    "item files": check_item_files,
    "helm-unittest": check_units,
    "alerts": check_alerts,
    "job": check_job,
    "README": check_readme,
    "commands": check_commands,
}
FULL_CHECKS: Final = CHECKS | {
    "texts": check_texts,
    "every value": lambda: check_examples("slow"),
    "kube-score": check_score,
    "workflow": check_workflow,
    "images of two clones": check_images,
}


def render_examples() -> int:
    """Write all examples, and print their paths."""
    for values in values_files():
        print(write_example(values).relative_to(ROOT))
    return 0


def render() -> int:
    """Regenerate the schema, the defaults, the README and the examples."""
    generators = {SCHEMA: values_schema, DEFAULTS: defaults, CHART / "README.md": readme}
    for path, generate in generators.items():
        path.write_text(generate(), "utf-8")
        print(path.relative_to(ROOT))
    return render_examples()


def main(arguments: Sequence[str]) -> int:
    """The command line."""
    match list(arguments):
        case ["check"]:
            return run_checks("chart-check", CHECKS, ())
        case ["check", "--full", *names] | ["check", *names]:
            return run_checks("chart-check", FULL_CHECKS, names)
        case ["render" | "examples" as verb]:
            try:
                return render() if verb == "render" else render_examples()
            except ToolError as failure:
                print(failure)
                return 1
        case _:
            sys.stderr.write("usage: check.py check [--full] [NAME ...] | render | examples\n")
            return 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
