"""Builds a substitute for kind's node image from the pieces of the local cluster."""

import json
import shlex
import shutil
from pathlib import Path
from typing import Final

from emporium_cluster import cluster, control_plane, images, network, nodes
from emporium_cluster.build import ADD_ONS
from emporium_cluster.layout import Layout
from emporium_images import base

from emporium_tools.conda_forge import KUBERNETES
from emporium_tools.go_build import COMPONENTS
from emporium_tools.install import provide
from emporium_tools.programs import run

NAME: Final = "localhost/emporium-kind/node"
PACKAGES: Final = (
    *("usr-is-merged", "conntrack", "containerd", "containernetworking-plugins", "iproute2"),
    *("iptables", "mount", "procps", "runc"),
)
BUILD_S: Final = 900


def programs() -> dict[str, Path]:
    """The binaries of the image, by name."""
    names = (*COMPONENTS, *ADD_ONS, "kubeadm")
    return {name: provide(name) for name in names}


def build(layout: Layout) -> None:
    """Build NAME with Docker. The layout has the programs."""
    context = layout.state / "node"
    shutil.copytree(Path(__file__).with_name("node"), context)
    shutil.copytree(layout.programs, context / "bin")
    shutil.copy(base._root(PACKAGES) / base.ROOT_FILES, context)  # noqa: SLF001
    shutil.copy(cluster.MANIFESTS / "storage.yaml", context)
    (context / "version").write_text(f"v{KUBERNETES}", "ascii")
    template = nodes._pod_network("{{.PodCIDR}}")  # noqa: SLF001
    (context / "pods.conflist").write_text(json.dumps(template), "ascii")
    (context / "policy-rule.sh").write_text(shlex.join(network.POLICY_RULE), "ascii")
    control_plane.prepare_provisioner(Layout(layout.name, context))
    images.write_own(Layout(layout.name, context))

    listing = ["config", "images", "list", f"--kubernetes-version=v{KUBERNETES}"]
    names = run([layout.programs / "kubeadm", *listing], BUILD_S).decode().split()
    docker = ["docker", "buildx", "build", str(context)]
    run([*docker, "--target=system", *(f"--tag={name}" for name in names)], BUILD_S)
    run(["docker", "save", f"--output={context}/images/system.tar", *names], BUILD_S)
    run([*docker, "--target=node", f"--tag={NAME}"], BUILD_S)
    shutil.rmtree(context)
