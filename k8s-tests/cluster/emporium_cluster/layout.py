"""The names, folders and addresses of one cluster.

Its addresses are in 198.18.0.0/15, the range reserved for benchmarks; they exist only inside the
cluster's own network namespaces.
"""

import os
import re
from dataclasses import dataclass
from pathlib import Path

from emporium_tools.errors import ToolError

MOST_NODES = 9
API_ADDRESS = "198.18.0.1"
API_PORT = 6443
SERVICES = "198.18.64.0/20"
FIRST_SERVICE = "198.18.64.1"
DNS_ADDRESS = "198.18.64.10"
PODS = "198.19.0.0/16"
EXPOSED_PORT = 16443  # on 127.0.0.1; another one when this is in use
DOMAIN = "cluster.local"
# The path of a Unix socket ends at 107 characters; the longest below a cluster's folder is
# node-9/kubelet/device-plugins/kubelet.sock.
STATE_PATH_LENGTH = 60
FOLDER = Path("/var/lib/emporium-cluster")


@dataclass(frozen=True, slots=True)
class Node:
    """One node of a cluster: its name, addresses and folder."""

    index: int
    folder: Path

    @property
    def name(self) -> str:
        """Its name in Kubernetes."""
        return f"node-{self.index}"

    @property
    def address(self) -> str:
        """Its address in the fabric."""
        return f"198.18.0.{10 + self.index}"

    @property
    def pods(self) -> str:
        """The address range of its pods."""
        return f"198.19.{self.index}.0/24"

    @property
    def cable(self) -> str:
        """The interface of its cable at the fabric's bridge."""
        return f"veth-{self.name}"

    @property
    def containerd(self) -> Path:
        """The socket of its container runtime."""
        return self.folder / "containerd.sock"


@dataclass(frozen=True, slots=True)
class Layout:
    """One cluster: `name` for namespaces and cgroups, `state` for its files."""

    name: str
    state: Path

    @classmethod
    def chosen(cls, name: str = "") -> Layout:
        """The cluster called `name`, else by LOCAL_CLUSTER, else emporium."""
        name = name or os.environ.get("LOCAL_CLUSTER", "") or "emporium"
        if not re.fullmatch(r"[a-z][a-z0-9]{0,15}", name):
            raise ToolError(
                f"invalid cluster name {name!r}",
                "use up to 16 lowercase letters and digits, starting with a letter",
            )
        folder = Path(os.environ.get("LOCAL_CLUSTER_FOLDER", "") or FOLDER)
        state = folder / name
        if not folder.is_absolute() or len(str(state)) > STATE_PATH_LENGTH:
            raise ToolError(
                f"cluster directory {state} is relative or too long for Unix socket paths",
                "unset LOCAL_CLUSTER_FOLDER, or use an absolute path of at most"
                f" {STATE_PATH_LENGTH} characters including the cluster name",
            )
        return cls(name, state)

    @property
    def fabric(self) -> str:
        """The network namespace of the bridge and the control plane."""
        return f"{self.name}-fabric"

    def network(self, node: Node) -> str:
        """The network namespace of a node."""
        return f"{self.name}-{node.name}"

    def group(self, node: Node, part: str = "") -> str:
        """The cgroup of a node, or of its `daemons` or its `pods`."""
        return f"{self.name}/{node.name}/{part}".rstrip("/")

    @property
    def programs(self) -> Path:
        """The folder of Kubernetes' own programs."""
        return self.state / "bin"

    @property
    def keys(self) -> Path:
        """The folder of keys, certificates and the components' kubeconfigs."""
        return self.state / "pki"

    @property
    def kubeconfig(self) -> Path:
        """The kubeconfig for kubectl and helm on the machine."""
        return self.state / "kubeconfig"

    def log(self, name: str) -> Path:
        """The log file of a component."""
        return self.state / "log" / f"{name}.log"

    def node(self, index: int) -> Node:
        """The node with this number, which needn't exist."""
        return Node(index, self.state / f"node-{index}")

    def nodes(self) -> list[Node]:
        """The nodes of the cluster; none when there is no cluster."""
        try:
            count = int((self.state / "nodes").read_text("ascii"))
        except FileNotFoundError, ValueError:
            return []
        return [self.node(index) for index in range(1, count + 1)]

    def known(self, name: str) -> Node:
        """The node of this name. Raises ToolError when there is none."""
        for node in self.nodes():
            if node.name == name:
                return node
        names = " ".join(node.name for node in self.nodes())
        raise ToolError(
            f"unknown node {name!r}", f"allowed: {names}" if names else "no cluster is running"
        )
