"""Argo CD does not compare hooks, so a change of a hook must also change an ordinary object."""

import json
import shutil

import pytest

from tests.support import chart
from tests.support.chart import CHART, of_kind, render

HOOK = {
    "apiVersion": "batch/v1",
    "kind": "Job",
    "metadata": {"name": "more", "annotations": {"helm.sh/hook": "pre-install"}},
}
EVERY_HOOK = {
    "upgrade": {"finalize": True},
    "secrets": {"generation": 2, "tokenRotation": "prepare"},
}
SCHEMA = json.loads((CHART / "values.schema.json").read_text("utf-8"))


def split(documents):
    """The hooks, and the objects that Argo CD compares. It ignores Helm's tests."""
    hooks, ordinary = [], []
    for each in documents:
        annotations = each["metadata"].get("annotations") or {}
        hook = annotations.get("argocd.argoproj.io/hook") or annotations.get("helm.sh/hook")
        if hook != "test":
            (hooks if hook else ordinary).append(each)
    return hooks, ordinary


def alternatives(schema, value, path=()):
    """Every value's path, with candidates to replace it. The chart rejects some of them."""
    if "$ref" in schema:
        schema = SCHEMA["definitions"][schema["$ref"].rpartition("/")[2]]
    if "enum" in schema:
        yield from ((path, [each]) for each in schema["enum"])
    elif isinstance(value, bool):
        yield path, [True]
        yield path, [False]
    elif isinstance(value, int | float):
        yield path, [value + 2, value - 1]
    elif isinstance(value, list):
        yield path, [["other"], [{"name": "other"}], [{"key": "other"}], [1234]]
    elif not isinstance(value, dict):
        yield path, ["other", "3Gi", f"sha256:{'a' * 64}", "s3://other/path", 1]
    elif value:
        for key, below in value.items():
            yield from alternatives(schema.get("properties", {}).get(key, {}), below, (*path, key))
    else:
        yield path, [{"other": "1"}, {"other": {}}]


@pytest.mark.release
@pytest.mark.timeout(900)
def test_every_value_that_changes_a_hook_changes_an_ordinary_object():
    """The values come from values.yaml, so new ones are covered."""
    hooks, ordinary = split(render(values=EVERY_HOOK))
    visible, hidden = set(), set()
    defaults = {key: value for key, value in chart.values().items() if key != "extraObjects"}
    for path, candidates in alternatives(SCHEMA, defaults):
        name = ".".join(path)
        for each in candidates:
            try:
                new = split(render(f"--set-json={name}={json.dumps(each)}", values=EVERY_HOOK))
            except ValueError:
                continue
            if new[0] != hooks:
                (hidden if new[1] == ordinary else visible).add(name)
            break
    assert not hidden
    assert visible > {"secrets.tokenRotation", "upgrade.finalize", "image.digests.client"}


@pytest.mark.parametrize("sync_jobs", [True, False])
def test_any_change_in_a_template_with_hooks_changes_one_config_map(tmp_path, sync_jobs):
    """So it holds for any value, and no pod restarts."""
    values = EVERY_HOOK | {"client": {"syncJobs": sync_jobs}, "extraObjects": [HOOK]}
    source = shutil.copytree(CHART, tmp_path / "chart")
    before = split(render(values=values))[1]
    everything = f"--values={CHART / 'ci' / 'everything-values.yaml'}"
    templates = hook_templates(values) | hook_templates({}, everything)
    assert templates > {"templates/extra.yaml"}
    for name in sorted(templates - {"templates/extra.yaml"}):
        with (source / name).open("a") as file:
            file.write(f"\n---\n{json.dumps(HOOK)}\n")
        after = split(render(source=source, values=values))[1]
        assert [each["kind"] for each in after if each not in before] == ["ConfigMap"], name
        before = after


def hook_templates(values, *options):
    """The templates that render a hook."""
    parts = chart.render_text(*options, values=values).split("# Source: emporium/")[1:]
    named = (part.split("\n", 1) for part in parts)
    return {name for name, text in named if split(chart.parse(text))[0]}


def test_the_digest_covers_extra_objects_except_secrets():
    """A reader of the ConfigMap could otherwise test guesses of a password."""
    secret = HOOK | {"kind": "Secret", "stringData": {"password": "short"}}
    plain, with_job, with_secret = (
        of_kind(render(values={"extraObjects": extra}), "ConfigMap")
        for extra in ([], [HOOK], [secret])
    )
    assert with_secret == plain != with_job
