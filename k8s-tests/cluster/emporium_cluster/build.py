"""The binaries that a cluster needs."""

from pathlib import Path

from emporium_tools import conda_forge, go_build
from emporium_tools.go_build import COMPONENTS, PROGRAMS, path_of
from emporium_tools.install import provide

ADD_ONS = ("helpers", "coredns", "local-path-provisioner", "network-policies")


def provide_cluster() -> dict[str, Path]:
    """All binaries of a cluster, by name. If conda-forge does not provide every component, the
    result has the multi-call binary `kube` instead of them. Raises ToolError."""
    return _components() | {name: provide(name) for name in ADD_ONS}


def _components() -> dict[str, Path]:
    found = {}
    for name in COMPONENTS:
        path = conda_forge.provide(name)
        if path is None:
            return {"kube": go_build.provide("kube")}
        found[name] = path
    return found


def is_installed() -> bool:
    """Whether every binary of a cluster is in the cache, from either source."""
    return all(
        (name in conda_forge.PACKAGES and conda_forge.PACKAGES[name].folder.exists())
        or path_of(PROGRAMS["kube" if name in COMPONENTS else name]).exists()
        for name in (*COMPONENTS, *ADD_ONS)
    )
