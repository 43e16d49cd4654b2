"""The images hold what a role imports, and no part of the package that it doesn't need; the
Dockerfile gives the same image for the same commit, and another for another."""

import contextlib
import os
import re
import sys
import threading
import tomllib
from dataclasses import replace
from pathlib import Path
from typing import Final

import pytest
import release
from emporium_images import next_version, source
from emporium_images._stages import KEPT, REPOSITORY, Stage, least_used, read_stages
from emporium_images.source import ROLES, Source

from emporium.core.ops.version import VERSION
from emporium.core.replication import wire
from emporium.http.serve import STARTER
from emporium_tools import _parallel
from emporium_tools.errors import ToolError
from emporium_tools.programs import run
from tests.support import repository
from tests.support.repository import ROOT
from tests.support.waiting import eventually

TEXT: Final = (ROOT / source.DOCKERFILE).read_text("utf-8")
STEP: Final = re.compile(r"(?m)^([A-Z]+) ((?:.*\\\n)*.*)")
"""A step of a Dockerfile: its verb and its text, over all its lines."""
CLIENT_PROGRAMS: Final = (
    "admin._archiver",
    "admin._restore_replica",
    "admin.backup_job",
    "admin.smoke",
    "admin.upgrade",
    "admin.voters",
    "lab.bench.course.job",
    "lab.cluster.fault_injection",
    "lab.scenarios.job",
    "lab.workload.customer_job",
)


def stages(text: str) -> dict[str, tuple[str, str]]:
    """By name: the stage or image that a stage goes on from, and its own steps."""
    parts = re.split(r"(?m)^FROM (?:--platform=\S+ )?(\S+) AS (\S+)\n", text)[1:]
    return {name: (base, steps) for base, name, steps in zip(*[iter(parts)] * 3, strict=True)}


def target(name: str) -> str:
    """The steps of an image, those of the stages that it goes on from first."""
    base, steps = stages(TEXT)[name]
    return (target(base) if base in stages(TEXT) else "") + steps


def copied(role: str) -> set[str]:
    """The modules that an image holds."""
    sources = re.findall(r"(?m)^COPY services/(emporium/\S*?)/? ", target(f"{role}-code"))
    found = set()
    for module in repository.package_modules():
        path = module.path.relative_to(repository.SERVICES).as_posix()
        if any(path == source or path.startswith(f"{source}/") for source in sources):
            found.add(module.name)
    return found


def needed(role: str) -> set[str]:
    """The modules that a role's programs import, directly or not, with the packages above."""
    modules = {module.name: module for module in repository.package_modules()}
    if role == "client":
        open_ones = [name for name in modules if name.startswith("emporium.client")]
        open_ones += [f"emporium.{name}" for name in CLIENT_PROGRAMS]
    else:
        open_ones = ["emporium.http.serve", STARTER, f"emporium.roles.{role}.wsgi"]
        open_ones += [name for name in modules if name.endswith(f".routes_{role}")]
    found: set[str] = set()
    while open_ones:
        name = open_ones.pop()
        if name in found or name not in modules:
            continue
        found.add(name)
        parts = name.split(".")
        open_ones += [".".join(parts[:length]) for length in range(1, len(parts))]
        if name != repository.PACKAGE:  # it loads the client when somebody asks for that
            open_ones += [each.module for each in modules[name].imports()]
    return found


def test_the_base_image_is_pinned() -> None:
    """A tag alone would name another image tomorrow."""
    assert re.search(r"(?m)^ARG BASE_IMAGE=python:\S+@sha256:[0-9a-f]{64}$", TEXT)


@pytest.mark.full
@pytest.mark.parametrize("role", ROLES)
def test_an_image_holds_what_its_role_imports(role: str) -> None:
    """Else it would end at its first step."""
    assert needed(role) - copied(role) == set()


@pytest.mark.full
@pytest.mark.parametrize("role", ROLES)
def test_an_image_holds_no_package_that_its_role_doesnt_need(role: str) -> None:
    """Packages are copied whole."""
    part_of = {module.name: module.part for module in repository.package_modules()}
    assert {part_of[name] for name in copied(role)} <= {part_of[name] for name in needed(role)}


@pytest.mark.parametrize("role", ROLES)
def test_an_image_is_made_of_its_own_code(role: str) -> None:
    """And of the packages that are locked for it; the services have theirs in common."""
    packages = "client-packages" if role == "client" else "packages"
    found = re.findall(r"(?m)^COPY --from=(\S+)", target(role))
    assert found == ["build", packages, f"{role}-code"]
    lock = source.requirements(role).relative_to(ROOT)
    assert f"\nCOPY {lock} /tmp/requirements.txt\n" in target(packages)


@pytest.mark.parametrize("role", ROLES)
def test_an_image_builds_without_emulation(role: str) -> None:
    """A RUN step in a stage for the target platform would execute that platform's programs."""
    assert "RUN" not in dict(STEP.findall(target(role)))
    assert re.findall(r"(?m)^FROM \$\S+ AS (\S+)", TEXT) == ["runtime"]


def test_what_the_client_alone_needs_comes_last() -> None:
    """A builder that makes every stage up to its target makes none of it for a service."""
    names = list(stages(TEXT))
    services = [role for role in ROLES if role != "client"]
    assert max(map(names.index, services)) < min(
        names.index(name) for name in names if name.startswith("client")
    )


@pytest.mark.parametrize("role", ROLES)
def test_an_image_starts_a_program_without_a_shell_and_not_as_root(role: str) -> None:
    """Signals reach the process itself; nothing in it is root's to change."""
    text = target(role)
    assert "\nUSER 10001:10001\n" in text
    assert re.search(r'\nENTRYPOINT \["python3", "-m", "emporium\.', text)


@pytest.mark.parametrize("role", ROLES)
def test_an_image_holds_the_packages_that_its_role_imports(role: str) -> None:
    """Those that are locked for it are all that it gets."""
    modules = {module.name: module for module in repository.package_modules()}
    imported = {each.top for name in needed(role) for each in modules[name].imports()}
    # ... _typeshed is the type checker's own, and the worker runs without uvicorn.
    foreign = imported - sys.stdlib_module_names - {repository.PACKAGE, "_typeshed", "uvicorn"}
    locked = re.findall(r"(?m)^([a-z0-9.-]+)==", source.requirements(role).read_text("utf-8"))
    names = {
        "opentelemetry": "opentelemetry-sdk",
        "websocket": "websocket-client",
        "yaml": "pyyaml",
    }
    assert {names.get(each, each.replace("_", "-")) for each in foreign} - set(locked) == set()


def test_no_step_but_run_and_from_takes_a_text_from_an_argument() -> None:
    """buildah takes a cached step whose text is the same: what its arguments were is in the text of
    RUN alone, and FROM isn't cached. A label from an argument stays that of an earlier commit."""
    assert {step for step, text in STEP.findall(TEXT) if "$" in text} <= {"ARG", "FROM", "RUN"}


COMMIT: Final = Source("0.1.0", revision="ab12", timestamp=1_700_000_000)


def labels(place: Path, built: Source) -> str:
    """The last step of each image in a staged Dockerfile; it is the same in all."""
    source.stage(place, built)
    found = stages((place / source.DOCKERFILE).read_text("utf-8"))
    last = {STEP.findall(found[role][1])[-1] for role in ROLES}
    assert len(last) == 1
    return " ".join(last.pop())


def test_labels_stand_in_the_last_step_as_they_are(tmp_path: Path) -> None:
    """And there is none for what isn't known."""
    prefix = "org.opencontainers.image."
    assert labels(tmp_path, COMMIT) == (
        f'LABEL {prefix}version="0.1.0" {prefix}revision="ab12"'
        f' {prefix}created="2023-11-14T22:13:20Z"'
    )


def test_a_project_with_an_address_says_it_in_a_label(tmp_path: Path) -> None:
    """A sign that a Dockerfile would read otherwise is kept."""
    given = replace(COMMIT, url='https://shop.example/"$HOME"')
    assert r'source="https://shop.example/\"\$HOME\""' in labels(tmp_path, given)


def test_a_staged_copy_is_the_same_under_a_stricter_umask(tmp_path: Path) -> None:
    """Else the files of an image could be read by root alone."""
    before = os.umask(0o077)
    try:
        source.stage(tmp_path, COMMIT)
    finally:
        os.umask(before)
    modes = {path.is_dir(): set[int]() for path in (tmp_path, tmp_path / source.DOCKERFILE)}
    for path in tmp_path.rglob("*"):
        modes[path.is_dir()].add(path.stat().st_mode & 0o7777)
    assert modes == {True: {0o755}, False: {0o644}}


def test_a_cached_image_is_rebuilt_exactly_if_an_input_changes(tmp_path: Path) -> None:
    """buildah finds a cached stage by the name of its image."""
    source.stage(tmp_path, COMMIT)
    seen: set[str] = set()

    def rebuilt(base: str = "base") -> set[str]:
        found = read_stages(tmp_path, base)
        new = {role for role in ROLES if found[role].image not in seen}
        seen.update(stage.image for stage in found.values())
        return new

    def append(name: str | Path, line: str) -> None:
        (tmp_path / name).write_text(f"{(tmp_path / name).read_text('utf-8')}{line}\n", "utf-8")

    assert rebuilt() == rebuilt("another base") == set(ROLES)
    append("services/emporium/cli/main.py", "# in no image")
    assert rebuilt() == set()
    append("services/emporium/core/ops/__init__.py", "# in every image")
    assert rebuilt() == set(ROLES)
    append("requirements/runtime.txt", "another==1")
    assert rebuilt() == set(ROLES) - {"client"}
    append(source.DOCKERFILE, "EXPOSE 1")
    assert rebuilt() == {"client"}
    package = tmp_path / "services/emporium/roles/cache"
    for change in (
        (package / "one.py").touch,
        lambda: (package / "one.py").rename(package / "two.py"),
        (package / "__init__.py").unlink,
    ):
        change()
        assert rebuilt() == {"cache"}


def test_the_cache_of_stages_is_bounded(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """It keeps the base image, the newest stages, and an old stage that every build uses."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    stored = {"localhost/base:1"}
    for number in range(3 * KEPT):
        used = [Stage("", f"{REPOSITORY}:{tag}", "", {}, ()) for tag in ("packages", number)]
        stored |= {stage.image for stage in used}
        stored -= set(least_used(used, stored))
        assert len(stored) <= 2 * KEPT + 1
        assert stored >= {"localhost/base:1", *(stage.image for stage in used)}
    assert f"{REPOSITORY}:{2 * KEPT + 1}" in stored


def test_an_interrupt_ends_parallel_builds(tmp_path: Path) -> None:
    """Their threads get no signal, and would keep the command waiting."""
    builds = []

    def interrupted() -> None:
        with _parallel.pool() as pool:
            builds.append(pool.submit(run, ["sh", "-c", "touch began; sleep 60"], 90, cwd=tmp_path))
            eventually((tmp_path / "began").exists, "the build begins")
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        interrupted()
    assert isinstance(builds[0].exception(), ToolError)


def test_a_build_that_starts_after_an_interrupt_is_ended_too() -> None:
    began, builds = threading.Event(), []

    def build() -> None:
        began.set()
        with contextlib.suppress(ToolError):
            run(["sleep", "60"], 90)
        run(["sleep", "60"], 90)

    def interrupted() -> None:
        with _parallel.pool() as pool:
            builds.append(pool.submit(build))
            assert began.wait(60)
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        interrupted()
    assert isinstance(builds[0].exception(), ToolError)


def test_a_tag_that_no_registry_takes_is_refused() -> None:
    """Before anything is built."""
    with pytest.raises(ToolError, match="'a b'"):
        source.read_source("a b")


def test_the_next_message_version_is_all_that_differs(tmp_path: Path) -> None:
    """So that a test of an upgrade tests the upgrade."""
    now, then = tmp_path / "now", tmp_path / "then"
    source.stage(now, COMMIT)
    source.stage(then, replace(COMMIT, next_message_version=True))
    changed = [
        path.relative_to(then)
        for path in then.rglob("*")
        if path.is_file() and path.read_bytes() != (now / path.relative_to(then)).read_bytes()
    ]
    assert changed == [next_version.WIRE]
    before, after = [(place / next_version.WIRE).read_text("utf-8") for place in (now, then)]
    number = wire.NEWEST_MESSAGE_VERSION
    name = "NEWEST_MESSAGE_VERSION = "
    assert after == before.replace(f"{name}{number}\n", f"{name}{number + 1}\n") != before


def test_program_chart_and_images_have_one_version() -> None:
    """The release command sets it in these places."""
    found = {
        name: set(re.findall(pattern, (ROOT / name).read_text("utf-8")))
        for name, pattern in release.PLACES.items()
    }
    assert found == {name: {VERSION} for name in release.PLACES}


def test_the_address_of_the_sources_stands_once() -> None:
    """A later release may have another one."""
    project = (ROOT / "pyproject.toml").read_text("utf-8")
    first = release.with_url(project, "https://one.example/shop")
    second = release.with_url(first, "https://two.example/shop")
    assert tomllib.loads(second)["project"]["urls"] == {"Source": "https://two.example/shop"}
    assert second == release.with_url(project, "https://two.example/shop")
    with pytest.raises(ToolError, match="ftp://one"):
        release.with_url(project, "ftp://one.example")
