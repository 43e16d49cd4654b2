"""Builds programs from pinned Go modules, once, into the user's cache folder.

Each program has a module in `go/`, whose go.mod and go.sum pin it and its dependencies with
checksums. The program is kept as `NAME-HASH/NAME`, with a hash of all inputs: a changed pin, source
or flag leads to a new build, and a cached program is used without Go.
"""

import hashlib
import os
import platform
import re
import shutil
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from emporium_tools import cache
from emporium_tools.errors import ToolError
from emporium_tools.programs import run

MODULES = Path(__file__).resolve().parent / "go"
BUILD_S = 3600
DOWNLOAD_S = 900
JOBS = "LOCAL_CLUSTER_BUILD_JOBS"
KUBERNETES = "k8s.io/kubernetes"
HELM = "helm.sh/helm/v3"
HELM4 = "helm.sh/helm/v4"
UNITTEST = "github.com/helm-unittest/helm-unittest"
PROVISIONER = "github.com/rancher/local-path-provisioner"
OPENAPI = "kubernetes-openapi"
GO_VERSION = (1, 27)
OPTIMIZED = ("kube", "coredns", "helm", "helm4")
"""The other programs do so little work that optimizing them costs more time than it saves."""


@dataclass(frozen=True, slots=True)
class Program:
    """A program. `package` is built in the module in `directory` (default: its name). `stamp` is
    the variable that gets the version of the pinned module `module`."""

    name: str
    package: str = "."
    module: str = ""
    stamp: str = ""
    directory: str = ""

    @property
    def folder(self) -> Path:
        """The folder of its module."""
        return MODULES / (self.directory or self.name)


def _tool(name: str, module: str, stamp: str) -> Program:
    """A program at the usual path in its module."""
    return Program(name, f"{module}/cmd/{name}", module, stamp)


PROGRAMS = {
    program.name: program
    for program in (
        Program("kube"),
        Program("helpers"),
        Program("coredns", "github.com/coredns/coredns"),
        Program("local-path-provisioner", PROVISIONER, directory="controllers"),
        Program("network-policies", "./network-policies", directory="controllers"),
        Program("cert-manager"),
        Program("helm", f"{HELM}/cmd/helm", HELM, f"{HELM}/internal/version.version"),
        Program("helm4", f"{HELM4}/cmd/helm", HELM4, f"{HELM4}/internal/version.version"),
        _tool("kubeconform", "github.com/yannh/kubeconform", "main.version"),
        _tool("helm-docs", "github.com/norwoodj/helm-docs", "main.version"),
        _tool("kube-score", "github.com/zegl/kube-score", "main.version"),
        _tool("helm-unittest", UNITTEST, f"{UNITTEST}/internal/build.version"),
        Program("terraform-docs", "github.com/terraform-docs/terraform-docs"),
        Program("actionlint", "github.com/rhysd/actionlint/cmd/actionlint"),
    )
}
# Names of the one binary `kube`. Users call kubectl, too.
COMPONENTS = (
    "etcd",
    "kube-apiserver",
    "kube-controller-manager",
    "kube-proxy",
    "kube-scheduler",
    "kubectl",
    "kubelet",
)


def cache_folder() -> Path:
    """The folder of built programs: $XDG_CACHE_HOME/emporium/k8s, or below ~/.cache."""
    return cache.cache_folder(cache.BINARIES)


def pinned(program: str, module: str) -> str:
    """The version of a module in a program's go.mod, like v1.34.4."""
    text = (MODULES / program / "go.mod").read_text("utf-8")
    found = re.search(rf"^(?:require)?\s+{re.escape(module)} (v\S+)", text, re.MULTILINE)
    if found is None:
        raise ToolError(f"go/{program}/go.mod does not pin {module}")
    return found[1]


def link_flags(program: Program) -> str:
    """The linker's flags: no debugging tables, and the versions that the program prints."""
    kubernetes = pinned("kube", KUBERNETES)
    major, minor = kubernetes.removeprefix("v").split(".")[:2]
    stamps: dict[str, str] = {}
    if program.name == "kube":
        for package in ("k8s.io/component-base/version", "k8s.io/client-go/pkg/version"):
            stamps[f"{package}.gitVersion"] = kubernetes
            stamps[f"{package}.gitMajor"] = major
            stamps[f"{package}.gitMinor"] = minor
            stamps[f"{package}.gitTreeState"] = "clean"
    if program.stamp:
        stamps[program.stamp] = pinned(program.folder.name, program.module)
    if program.name == "helm":  # without these it assumes Kubernetes v1.20
        for package in (f"{HELM}/pkg/chartutil", f"{HELM}/pkg/lint/rules"):
            stamps[f"{package}.k8sVersionMajor"] = major
            stamps[f"{package}.k8sVersionMinor"] = minor
    return " ".join(["-s -w", *(f"-X {name}={value}" for name, value in sorted(stamps.items()))])


def path_of(program: Program) -> Path:
    """The program's path in the cache, built or not."""
    digest = hashlib.sha256(f"{platform.machine()}\n{link_flags(program)}\n".encode())
    for file in sorted(program.folder.rglob("*")):
        if file.is_file():
            digest.update(f"{file.relative_to(program.folder)}\n".encode())
            digest.update(file.read_bytes())
    return cache_folder() / f"{program.name}-{digest.hexdigest()[:12]}" / program.name


def provide(name: str) -> Path:
    """The path of a program, which is built if it isn't in the cache. Raises ToolError."""
    if name in COMPONENTS:
        return _linked(provide("kube"), name)
    if name == OPENAPI:
        entry = f"{OPENAPI}-{pinned('kube', KUBERNETES)}"
        return cache.provide(entry, name, _copy_openapi, cache.BINARIES) / "swagger.json"
    program = PROGRAMS[name]
    entry = path_of(program).parent.name
    build = partial(_build, program)
    return cache.provide(entry, f"{name} from source", build, cache.BINARIES) / name


def _build(program: Program, folder: Path) -> None:
    command: list[str | Path] = ["nice", "-n", "19", require_go(), "build"]
    command += ["-p", os.environ.get(JOBS, "") or "2"]
    command += ["-mod=readonly", "-trimpath", "-buildvcs=false"]
    if program.name not in OPTIMIZED:
        command.append("-gcflags=all=-N -l -dwarf=false")
    command += ["-ldflags", link_flags(program), "-o", folder / program.name, program.package]
    began = time.monotonic()
    environ = {"GOGC": "400", **os.environ, "CGO_ENABLED": "0"}  # GOGC trades memory for speed
    run(command, BUILD_S, cwd=program.folder, env=environ)
    print(f"Built {program.name} in {time.monotonic() - began:.0f} s.", file=sys.stderr)


def _linked(binary: Path, name: str) -> Path:
    """A link to the binary under another name, beside it."""
    link = binary.with_name(name)
    if not link.is_symlink():
        link.unlink(missing_ok=True)
        link.symlink_to(binary.name)
    return link


def _copy_openapi(folder: Path) -> None:
    """Copy Kubernetes' OpenAPI description (version 2) from the pinned module."""
    shutil.copy(module_directory("kube", KUBERNETES) / "api/openapi-spec/swagger.json", folder)


def module_directory(program: str, module: str) -> Path:
    """The files of a module that a program pins, downloaded at first use. Raises ToolError."""
    command = [require_go(), "mod", "download", "-json", module]
    listing = run(command, DOWNLOAD_S, cwd=PROGRAMS[program].folder).decode()
    found = re.search(r'"Dir": "([^"]+)"', listing)
    if found is None:
        raise ToolError(f"`go mod download` did not report a directory for {module}")
    return Path(found[1])


def require_go() -> str:
    """The path of `go`. Raises ToolError when it is missing or too old."""
    go = shutil.which("go")
    remedy = f"add Go {_dotted(GO_VERSION)} or newer to PATH; it is needed only for the first build"
    if go is None:
        raise ToolError("`go` is not installed", remedy)
    version = run([go, "version"], DOWNLOAD_S).decode()
    found = re.search(r"go(\d+)\.(\d+)", version)
    if found is None or (int(found[1]), int(found[2])) < GO_VERSION:
        raise ToolError(f"{version.strip()} is too old", remedy)
    return go


def _dotted(version: Sequence[int]) -> str:
    """A version with dots."""
    return ".".join(str(part) for part in version)
