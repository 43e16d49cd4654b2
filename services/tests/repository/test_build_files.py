"""Lock files, make targets and scripts work on any machine."""

import json
import re
import subprocess
import tomllib

import pytest

from tests.support import repository
from tests.support.repository import ROOT, refuse, shown
from tests.support.tools import tool


@pytest.mark.parametrize("name", sorted(path.stem for path in ROOT.glob("requirements/*.in")))
def test_requirements_are_locked_by_hash(name: str) -> None:
    """Every line pins a version with its hashes, and no line names a host to get it from."""
    text = (ROOT / "requirements" / f"{name}.txt").read_text(encoding="utf-8")
    entries = re.split(r"\n(?=\S)", re.sub(r"(?m)^\s*#.*\n", "", text).strip())
    refuse(
        (
            f"requirements/{name}.txt: {entry.splitlines()[0]}"
            for entry in entries
            if not re.match(r"[a-z0-9.\[\],-]+==[\w.+!]+", entry)
            or "--hash=sha256:" not in entry
            or "://" in entry
        ),
        "Lock again with `make lock`:",
    )


@pytest.mark.parametrize("directory", ["tests/typescript", "emporium_tools/manual_site"])
def test_npm_packages_are_locked_by_hash(directory: str) -> None:
    """No package names a host to get it from."""
    lock = json.loads((ROOT / "services" / directory / "package-lock.json").read_bytes())
    packages = lock["packages"].items()
    refuse(
        (
            name
            for name, each in packages
            if name and ("resolved" in each or "integrity" not in each)
        ),
        "Lock again with `npm install --package-lock-only --omit-lockfile-registry-resolved`:",
    )


def test_locked_sets_agree() -> None:
    """A package has the same version in runtime, client and dev."""
    pins: dict[str, set[str]] = {}
    for name in ("runtime", "client", "dev"):
        text = (ROOT / "requirements" / f"{name}.txt").read_text(encoding="utf-8")
        for package, version in re.findall(r"(?m)^([a-z0-9.-]+)==(\S+) \\$", text):
            pins.setdefault(package, set()).add(version)
    refuse(
        (f"{package}: {sorted(found)}" for package, found in pins.items() if len(found) > 1),
        "Lock again with `make lock`:",
    )


def test_the_local_lock_is_the_packages_part_of_the_development_lock() -> None:
    """Otherwise `make test` would replace libraries under a store from `make up`."""
    local, dev = (
        dict(re.findall(r"(?m)^(\S+)==(\S+)", (ROOT / "requirements" / name).read_text("utf-8")))
        for name in ("local.txt", "dev.txt")
    )
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    needed = {re.split(r"[^\w-]", each)[0] for each in project["dependencies"]}
    differing = dict(local.items() - dev.items())
    refuse({*differing, *needed - local.keys()}, "Lock again with `make lock`:")


def test_every_make_target_explains_itself() -> None:
    """`make help-all` shows each target that a person can call."""
    text = (ROOT / "Makefile").read_text(encoding="utf-8")
    phony = set(re.findall(r"(?m)^\.PHONY: (\S+)$", text))
    explained = set(re.findall(r"(?m)^([a-z][a-z-]*):.*## \S", text))
    refuse(phony - explained, "Add `## what it does` to these targets:")


def test_the_short_help_is_part_of_the_full_help() -> None:
    """It has the README's commands, and each target exists and has its description."""
    short, full = (
        subprocess.check_output(["make", "-s", target], cwd=ROOT, text=True)
        for target in ("help", "help-all")
    )
    _, targets, aws = short.split("\n\n")
    listed = {tuple(line.split()) for line in targets.splitlines()}
    assert listed < {tuple(line.split()) for line in full.splitlines()}
    assert {"install", "test-job", "e2e"} < {words[0] for words in listed}
    assert "terraform apply" in aws


def test_shell_scripts_stop_at_the_first_error() -> None:
    """Bash scripts are strict and executable. POSIX scripts, run with `sh`, have no pipefail."""
    scripts = [
        (path, text)
        for path, text in repository.texts()
        if path.suffix == ".sh" or text.startswith(("#!/usr/bin/env bash", "#!/bin/bash"))
    ]
    refuse(
        (
            shown(path)
            for path, text in scripts
            if (
                "\nset -eu\n" not in text
                if text.startswith("#!/bin/sh")
                else "set -euo pipefail" not in text or not path.stat().st_mode & 0o100
            )
        ),
        "Needs `set -euo pipefail` and the executable bit, or `set -eu` in a POSIX script:",
    )


def test_no_path_of_somebodys_machine_is_in_a_file() -> None:
    """What works only in one home folder works nowhere else."""
    home = re.compile(r"(?<![\w.])/(?:home|Users|root|work)/[A-Za-z0-9._-]+")
    allowed = re.compile(r"/home/(?:runner|emporium|app)\b")  # accounts of CI and of the images
    refuse(
        (
            f"{shown(path, number)}: {match.group()}"
            for path, text in repository.texts()
            for number, line in enumerate(text.splitlines(), 1)
            for match in home.finditer(line)
            if not allowed.match(match.group())
        ),
        "Make the path relative, or a setting:",
    )


@pytest.mark.ci
def test_the_github_workflow_is_valid() -> None:
    """Without shellcheck and pyflakes, so that the result does not depend on what is installed."""
    workflows = list(ROOT.glob(".github/workflows/*.yaml"))
    subprocess.run([tool("actionlint"), "-shellcheck=", "-pyflakes=", *workflows], check=True)
