"""The command line: a verb and its arguments."""

from __future__ import annotations

import argparse
import signal
import sys
from collections.abc import Sequence
from types import FrameType

from emporium_cluster import build, cluster, faults, machine
from emporium_cluster.layout import MOST_NODES, Layout
from emporium_tools.errors import ToolError

ENDING_SIGNALS = (signal.SIGTERM, signal.SIGHUP)


def parser() -> argparse.ArgumentParser:
    """Every verb, with its help."""
    top = argparse.ArgumentParser(prog="cluster.py", description=__doc__)
    top.add_argument("--name", default="", help="the cluster's name (default: emporium)")
    verbs = top.add_subparsers(dest="verb", required=True, metavar="VERB")

    def verb(name: str, text: str) -> argparse.ArgumentParser:
        return verbs.add_parser(name, help=text, description=text)

    up = verb("up", "start a cluster; does nothing when it is up")
    up.add_argument("nodes", type=int, nargs="?", default=3, help=f"1 to {MOST_NODES} (default: 3)")
    up.add_argument(
        "--keep", action="store_true", help="don't remove a cluster that fails to start"
    )
    verb("down", "remove the cluster, in whatever state it is")
    verb("status", "list what runs; fails unless everything does")
    verb("kubeconfig", "print the path of a kubeconfig for kubectl and helm on this machine")
    verb("load", "put images into every node").add_argument("archives", nargs="+", metavar="TAR")
    logs = verb("logs", "copy the logs of all components into a folder")
    logs.add_argument("folder")
    kubectl = verb("kubectl", "run the cluster's own kubectl")
    kubectl.add_argument("words", nargs=argparse.REMAINDER)
    tool = verb("tool", "build tools that aren't built yet, and print their paths")
    tool.add_argument("names", nargs="+", metavar="NAME", help=", ".join(sorted(build.TOOLS)))
    verb("able", "check whether this machine can run a cluster; changes nothing")
    verb("build", "build the cluster's programs that aren't built yet")
    verb("packages", "install the Debian packages for clusters and for building images")
    for name, text in faults.NODE_FAULTS.items():
        verb(name, text).add_argument("node")
    for name, text in faults.POD_FAULTS.items():
        pod = verb(name, text)
        pod.add_argument("pod")
        pod.add_argument("-n", "--namespace", default="default")
        pod.add_argument("-c", "--container", default="", help="default: the first one")
    for name, text in faults.API_FAULTS.items():
        verb(name, text)
    return top


def execute(given: argparse.Namespace) -> int:
    """Execute the verb. Returns the exit code. Raises ToolError."""
    layout = Layout.chosen(given.name)
    match given.verb:
        case "tool":
            for name in given.names:
                print(build.provide(name))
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
