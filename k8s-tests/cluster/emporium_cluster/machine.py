"""The requirements of the machine, all checked before any change."""

import os
import platform
import shutil
import sys
from pathlib import Path

from emporium_cluster import cgroups, network, processes
from emporium_tools.errors import ToolError

PLUGINS = Path("/usr/lib/cni")  # Debian's folder; upstream's is /opt/cni/bin
PLUGIN_PLACES = (PLUGINS, Path("/opt/cni/bin"))
PLUGIN_NAMES = ("ptp", "host-local", "portmap", "loopback")
# Each program and its Debian package.
CLUSTER_PROGRAMS = {
    "containerd": "containerd",
    "ctr": "containerd",
    "runc": "runc",
    "iptables": "iptables",
    "ipset": "ipset",
    "conntrack": "conntrack",
    "socat": "socat",
    "openssl": "openssl",
    "ip": "iproute2",
    "sysctl": "procps",
    "mount": "mount",
    "nsenter": "util-linux",
    "unshare": "util-linux",
    "setsid": "util-linux",
    "bash": "bash",
}
IMAGE_PROGRAMS = {
    "buildah": "buildah",
    "mmdebstrap": "mmdebstrap",
    "gpg": "gpg",  # mmdebstrap selects the keyring with it
    "curl": "curl",
    "strip": "binutils",
}
KEYRING = Path("/usr/share/keyrings/debian-archive-keyring.gpg")
INSTALL_S = 900


def missing_packages(*, images: bool = False) -> list[str]:
    """Debian's packages of the missing programs, sorted; `images` adds those that build images."""
    programs = CLUSTER_PROGRAMS | (IMAGE_PROGRAMS if images else {})
    path = processes.PLAIN_ENVIRONMENT["PATH"]  # the one of a node's daemons
    missing = {
        package for name, package in programs.items() if shutil.which(name, path=path) is None
    }
    if plugins() is None:
        missing.add("containernetworking-plugins")
    if images and not KEYRING.exists():
        missing.add("debian-archive-keyring")
    return sorted(missing)


def plugins() -> Path | None:
    """The folder of the CNI plugins, or None."""
    for place in PLUGIN_PLACES:
        if all((place / name).exists() for name in PLUGIN_NAMES):
            return place
    return None


def install_packages(*, images: bool) -> None:
    """Install missing packages as root where there is apt-get. Raises ToolError with the command
    otherwise."""
    missing = missing_packages(images=images)
    if not missing:
        return
    install = ["apt-get", "install", "-y", "--no-install-recommends", *missing]
    remedy = f"on Debian or Ubuntu, run:\n    {' '.join(install)}"
    what = f"required Debian packages are missing: {' '.join(missing)}"
    if os.geteuid() != 0 or shutil.which("apt-get") is None:
        raise ToolError(what, remedy)
    print(f"Installing {' '.join(missing)} ...", file=sys.stderr)
    env = {**os.environ, "DEBIAN_FRONTEND": "noninteractive"}
    options = ("-o", "DPkg::Lock::Timeout=300", "-q")
    try:
        processes.run(["apt-get", *options, "update"], INSTALL_S, env=env)
        processes.run([install[0], *options, *install[1:]], INSTALL_S, env=env)
    except ToolError as trouble:
        raise ToolError(f"{what}; {trouble.problem}", remedy) from None
    still = missing_packages(images=images)
    if still:
        raise ToolError(f"packages still missing after installation: {' '.join(still)}", remedy)


def require_linux() -> None:
    """Raises ToolError on other systems."""
    if platform.system() != "Linux":
        raise ToolError(
            f"the local cluster requires Linux, not {platform.system()}",
            "use kind with Docker, or set E2E_CONTEXT to an existing cluster",
        )


def require_root() -> None:
    """Raises ToolError when the program can't create namespaces."""
    if os.geteuid() != 0:
        raise ToolError(
            "creating namespaces, mounts and cgroups requires root",
            "run as root (sudo make ...), or use kind or an existing cluster",
        )


def require_kernel() -> cgroups.Cgroups:
    """Check what no package provides: Linux, root, cgroups, namespaces. Raises ToolError."""
    require_linux()
    require_root()
    found = cgroups.machine_cgroups()
    try:
        processes.run(["unshare", "--net", "--mount", "--pid", "--fork", "true"])
    except ToolError as trouble:
        raise ToolError(
            f"cannot create namespaces on this machine: {trouble.problem}",
            "use kind, an existing cluster or another machine",
        ) from None
    return found


def require_cluster() -> cgroups.Cgroups:
    """Check all requirements of a cluster. Returns the machine's cgroups. Raises ToolError."""
    found = require_kernel()
    install_packages(images=False)
    try:
        processes.run(["unshare", "--net", *network.POLICY_RULE])
    except ToolError as error:
        raise ToolError(
            f"cannot enforce NetworkPolicies on this machine: {error.problem}",
            "use a kernel with CONFIG_NETFILTER_XT_TARGET_NFQUEUE, kind or an existing cluster",
        ) from None
    return found
