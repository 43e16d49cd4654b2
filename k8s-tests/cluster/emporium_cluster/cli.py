"""The command line: a verb and its arguments."""

import argparse
import signal
import sys
from collections.abc import Sequence
from types import FrameType

from emporium_cluster import build, cluster, faults, machine
from emporium_cluster.layout import MOST_NODES, Layout
from emporium_tools import install
from emporium_tools.errors import ToolError

ENDING_SIGNALS = (signal.SIGTERM, signal.SIGHUP)


def parser() -> argparse.ArgumentParser:
    """Every verb, with its help."""
    top = argparse.ArgumentParser(
        prog="cluster.py",
        description="Manage a local Kubernetes cluster built from Linux namespaces.",
    )
    top.add_argument(
        "--name", default="", help="Cluster name (default: $LOCAL_CLUSTER or emporium)."
    )
    verbs = top.add_subparsers(dest="verb", required=True, metavar="COMMAND")

    def verb(name: str, text: str) -> argparse.ArgumentParser:
        return verbs.add_parser(name, help=text, description=text)

    up = verb("up", "Start the cluster unless it is already running.")
    up.add_argument(
        "nodes", type=int, nargs="?", default=3, help=f"Node count, 1 to {MOST_NODES} (default: 3)."
    )
    up.add_argument(
        "--keep", action="store_true", help="Keep the cluster if it fails to start (default: off)."
    )
    verb("down", "Remove the cluster and its data.")
    verb("status", "Show component status; exit non-zero unless the cluster is healthy.")
    verb("kubeconfig", "Print the path of the cluster's kubeconfig.")
    verb("load", "Import image archives into every node.").add_argument(
        "archives", nargs="+", metavar="TAR", help="OCI or Docker image archive."
    )
    logs = verb("logs", "Copy component and pod logs to a directory.")
    logs.add_argument("folder", metavar="DIRECTORY", help="Destination directory.")
    kubectl = verb("kubectl", "Run kubectl against the cluster.")
    kubectl.add_argument(
        "words", nargs=argparse.REMAINDER, metavar="ARG", help="Arguments for kubectl."
    )
    tool = verb("tool", "Install pinned tools if needed and print their paths.")
    tool.add_argument("names", nargs="+", metavar="NAME", help=", ".join(sorted(install.TOOLS)))
    verb("able", "Check whether this machine can run a cluster.")
    verb("build", "Install or build the Kubernetes binaries.")
    verb("packages", "Install the Debian packages for the cluster and for image builds.")
    for name, text in faults.NODE_FAULTS.items():
        verb(name, text).add_argument("node", help="Node name, such as node-2.")
    for name, text in faults.POD_FAULTS.items():
        pod = verb(name, text)
        pod.add_argument("pod", help="Pod name.")
        pod.add_argument(
            "-n", "--namespace", default="default", help="Namespace of the pod (default: default)."
        )
        pod.add_argument(
            "-c",
            "--container",
            default="",
            help="Container name (default: the pod's first container).",
        )
    for name, text in faults.API_FAULTS.items():
        verb(name, text)
    return top


def execute(given: argparse.Namespace) -> int:
    """Execute the verb. Returns the exit code. Raises ToolError."""
    layout = Layout.chosen(given.name)
    match given.verb:
        case "tool":
            for name in given.names:
                print(install.provide(name))
        case "able":
            machine.require_kernel()
        case "build":
            build.provide_cluster()
        case "packages":
            machine.require_linux()
            machine.install_packages(images=True)
        case "up":
            cluster.up(layout, given.nodes, keep=given.keep)
        case "down":
            cluster.down(layout)
        case "status":
            return cluster.status(layout)
        case "kubeconfig":
            print(cluster.kubeconfig(layout))
        case "load":
            cluster.load(layout, given.archives)
        case "logs":
            cluster.copy_logs(layout, given.folder)
        case "kubectl":
            cluster.become_kubectl(layout, given.words)
        case name if name in faults.NODE_FAULTS:
            faults.on_node(layout, name, given.node)
        case name if name in faults.POD_FAULTS:
            faults.on_pod(layout, name, given.namespace, given.pod, given.container)
        case name:
            faults.on_api(layout, name)
    return 0


def main(words: Sequence[str] | None = None) -> int:
    """Run one command. Returns 0 (done), 1 (an error), 2 (wrong arguments) or 130 (interrupted)."""
    for number in ENDING_SIGNALS:
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # nohup
            signal.signal(number, _interrupt)
    try:
        return execute(parser().parse_args(words))
    except ToolError as trouble:
        print(f"cluster: {trouble}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("cluster: interrupted", file=sys.stderr)
        return 130


def _interrupt(_number: int, _frame: FrameType | None) -> None:
    """Every signal that ends the command acts like Ctrl-C, so that `up` removes its cluster."""
    raise KeyboardInterrupt
