"""External tools are pinned, cached, and taken from conda-forge where that is possible."""

import os
import sys
from pathlib import Path

import pytest

from emporium_cluster import build
from emporium_tools import cache, conda_forge, go_build, install
from emporium_tools.built import built_tool
from emporium_tools.errors import ToolError

MICROMAMBA = f"""#!{sys.executable}
import pathlib, sys
(prefix,) = [word.partition("=")[2] for word in sys.argv if word.startswith("--prefix=")]
folder = pathlib.Path(prefix, "bin")
folder.mkdir(parents=True)
for name in {list(conda_forge.PACKAGES)}:
    (folder / name).write_text(" ".join(sys.argv))
"""


@pytest.fixture
def micromamba(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A fake that writes its arguments into each binary, and a cache that has all Go builds."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv(conda_forge.FROM_SOURCE, raising=False)
    for program in go_build.PROGRAMS.values():
        go_build.path_of(program).parent.mkdir()
        go_build.path_of(program).touch()
    fake = tmp_path / "micromamba"
    fake.write_text(MICROMAMBA)
    fake.chmod(0o755)
    return fake


def test_conda_forge_is_preferred_and_cached(micromamba: Path) -> None:
    """The pinned version comes from that channel alone, and later uses need no micromamba."""
    helm = built_tool("helm", 60)
    pin = f"kubernetes-helm=={conda_forge.PACKAGES['helm'].version}"
    assert {pin, "--override-channels", "--channel=conda-forge"} <= set(helm.read_text().split())
    assert set(build.provide_cluster()) == {*go_build.COMPONENTS, *build.ADD_ONS}
    micromamba.unlink()
    assert install.provide("helm") == helm


@pytest.mark.parametrize("reason", ["absent", "fails", "installs nothing", "disabled"])
def test_go_is_the_fallback(micromamba: Path, reason: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """A cluster then runs on the multi-call binary."""
    if reason == "absent":
        micromamba.unlink()
    elif reason == "disabled":
        monkeypatch.setenv(conda_forge.FROM_SOURCE, "1")
    else:
        micromamba.write_text(f"#!/bin/sh\nexit {int(reason == 'fails')}\n")
    assert install.provide("helm") == go_build.path_of(go_build.PROGRAMS["helm"])
    assert install.provide("kubectl").resolve() == build.provide_cluster()["kube"].resolve()


def test_both_sources_have_the_same_minor_version_of_kubernetes() -> None:
    """One set of flags and feature gates must suit both."""
    minor = conda_forge.KUBERNETES.rpartition(".")[0]
    assert go_build.pinned("kube", go_build.KUBERNETES).startswith(f"v{minor}.")


def test_an_unfinished_build_leaves_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A failed build isn't taken for a finished one, and its folder is removed."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))

    def fail(folder: Path) -> None:
        (folder / "x").touch()
        raise ToolError("out of disk")

    with pytest.raises(ToolError):
        cache.provide("x-1", "x", fail)
    assert [path.name for path in cache.cache_folder().iterdir()] == ["x-1.lock"]


def test_every_program_is_pinned_with_checksums() -> None:
    """A module without go.sum would accept any download; only the project's own helpers have no
    dependencies."""
    for program in go_build.PROGRAMS.values():
        text = (program.folder / "go.mod").read_text()
        assert (program.folder / "go.sum").exists() or "require" not in text, program.name


def test_versions_come_from_the_pins() -> None:
    """helm assumes the Kubernetes version of the cluster; each version is written once."""
    kubernetes = go_build.pinned("kube", go_build.KUBERNETES)
    minor = kubernetes.split(".")[1]
    flags = go_build.link_flags(go_build.PROGRAMS["helm"])
    assert f"chartutil.k8sVersionMinor={minor}" in flags
    assert f"version.version={go_build.pinned('helm', go_build.HELM)}" in flags
    assert f"gitVersion={kubernetes}" in go_build.link_flags(go_build.PROGRAMS["kube"])


def test_a_changed_source_is_built_anew(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The path in the cache depends on the inputs only."""
    program = go_build.PROGRAMS["helpers"]
    before = go_build.path_of(program)
    assert go_build.path_of(program) == before
    for name in ("helpers", "kube"):
        (tmp_path / name).mkdir()
        text = (go_build.MODULES / name / "go.mod").read_text()
        (tmp_path / name / "go.mod").write_text(text + "// changed\n")
    monkeypatch.setattr(go_build, "MODULES", tmp_path)
    assert go_build.path_of(program) != before


def test_go_is_needed_only_for_a_build(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """A cached program is used without Go."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(ToolError, match="`go`"):
        install.provide("helpers")
    place = go_build.path_of(go_build.PROGRAMS["helpers"])
    place.parent.mkdir(parents=True)
    place.touch()
    assert install.provide("helpers") == place


def test_an_old_go_is_refused(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """The modules require a newer one."""
    go = tmp_path / "go"
    go.write_text("#!/bin/sh\necho go version go1.19.8 linux/amd64\n")
    go.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    with pytest.raises(ToolError, match=r"go1\.19\.8.*\n.*1\.27"):
        go_build.require_go()


def test_an_unknown_tool_is_refused_with_the_known_ones() -> None:
    """The error lists all tools."""
    with pytest.raises(ToolError, match=r"'helmet'\n.*helm .*kubeconform"):
        install.provide("helmet")
