"""What Helm and the linters say about the chart, its examples and the manual's commands."""

import re
import shlex
import sys
from pathlib import Path

import pytest

from emporium_tools import programs
from tests.chart import texts
from tests.support.chart import CHART, NAMESPACE, SUFFIX, examples, parse, render_text
from tests.support.repository import ROOT
from tests.support.tools import INSTALL_S, tool

pytestmark = pytest.mark.timeout(INSTALL_S)

HELMS = ("helm", "helm4")
FOREIGN_KINDS = ("Certificate", "HTTPRoute", "Issuer", "PrometheusRule", "ServiceMonitor")
"""Kubernetes' own description of its API lacks these."""
NOT_SCORED = (
    "container-image-pull-policy",  # Always would need a registry for each restart
    "service-type",  # NodePort is an option, and not the default
)


def run(*command):
    return programs.run(command, INSTALL_S, cwd=ROOT).decode()


def values_of(name):
    return f"--values={CHART / 'ci' / name}{SUFFIX}"


def write_examples(names, directory):
    for name in names:
        (directory / f"{name}.yaml").write_text(render_text(values_of(name)), "utf-8")
    return sorted(directory.glob("*.yaml"))


@pytest.fixture(scope="module")
def conform(tmp_path_factory):
    """Validates manifests against the OpenAPI schema of Kubernetes."""
    schemas = tmp_path_factory.mktemp("schemas")
    run(sys.executable, "k8s-tests/schemas.py", tool("kubernetes-openapi"), schemas)
    options = ("-strict", "-summary", "-skip", ",".join(FOREIGN_KINDS), "-schema-location")
    location = f"{schemas}/{{{{.ResourceKind}}}}{{{{.KindSuffix}}}}.json"
    return lambda *paths: run(tool("kubeconform"), *options, location, *paths)


@pytest.mark.ci
def test_the_generated_files_are_current(tmp_path):
    for path in map(Path, run(sys.executable, "charts/render.py", tmp_path).splitlines()):
        assert (CHART / path.name).read_bytes() == path.read_bytes(), "run `make chart-render`"
    assert any(tmp_path.iterdir())


@pytest.mark.ci
def test_the_template_unit_tests_pass():
    run(tool("helm-unittest"), "--color=false", CHART)


@pytest.mark.ci
def test_the_examples_are_valid_objects(conform, tmp_path):
    conform(*write_examples(examples(), tmp_path))


@pytest.mark.parametrize("name", examples())
def test_helm_3_and_4_accept_an_example_and_always_render_the_same(name):
    objects = []
    for helm in map(tool, HELMS):
        run(helm, "lint", "--strict", CHART, values_of(name))
        command = (helm, "template", "bookstore", CHART, "-n", NAMESPACE, values_of(name))
        text = run(*command)
        assert text == run(*command)
        objects.append(parse(text))
    assert objects[0] == objects[1]


@pytest.mark.parametrize(
    "strings", [texts.SAMPLE, pytest.param(texts.ODD, marks=pytest.mark.release)], ids=len
)
def test_every_string_value_is_quoted(strings, conform, tmp_path):
    assert texts.check(tmp_path, strings) == []
    conform(tmp_path)


@pytest.mark.release
def test_the_examples_follow_best_practices(tmp_path):
    """The other examples turn off what is scored."""
    paths = write_examples(("bookstore", "everything", "toys"), tmp_path)
    ignored = [f"--ignore-test={name}" for name in NOT_SCORED]
    run(tool("kube-score"), "score", "-o", "ci", "--ignore-container-cpu-limit", *ignored, *paths)


def test_the_manuals_helm_commands_render():
    commands = []
    for page in (ROOT / "README.md", *CHART.glob("*.md"), *(ROOT / "docs").rglob("*.md")):
        text = re.sub(r"\\\n|--reset-then-reuse-values", "", page.read_text("utf-8"))
        text = text.replace("=scenario-items", "=/dev/null")  # a file that the README makes
        for alias, command in re.findall(r"(?m)^alias (\w+)='(.*)'$", text):
            text = re.sub(rf"(?m)^{alias} ", f"{command} ", text)
        commands += re.findall(
            r"(?m)^helm (?:install|upgrade|template) (.* charts/emporium [^>\n]*)", text
        )
    assert commands
    for words in commands:
        run(tool("helm"), "template", *shlex.split(words))
