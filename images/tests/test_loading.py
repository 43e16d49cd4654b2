"""`make images-load` leaves no stale image on a node, whichever steps it skips.

The builders are real, and so is each node's containerd. Scripts present these as a kind cluster.
"""

import contextlib
import io
import json
import os
import re
import shutil
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from images.tests import test_docker_engine as engine

from emporium_images import buildah
from emporium_images.source import LABEL, NEEDED, REGISTRY, ROLES, ROOT, read_source
from emporium_tools.errors import ToolError
from emporium_tools.programs import run
from tests.support.waiting import eventually

pytestmark, registry = engine.pytestmark, engine.registry
COMMAND_S = 900
VERSION = read_source().version
SHARED = "services/emporium/core/ops/probe.py"
"""Every role has this package."""
TOOLS = {
    "helm": 'echo --reset-then-reuse-values; [ "$2" = --help ]',
    "kubectl": 'case "$*" in *"get nodes"*) cat "$NODES/list";; esac',
    "podman": 'node=$2; shift 3; exec ctr --address "$NODES/$node/socket" "$@"',
    "kind": """[ "$1" = load ] || exec echo test
touch "$NODES/loaded"
for node in "$NODES"/*/; do
  ctr --address "$node/socket" -n k8s.io images import --all-platforms --digests $CUT "$5" || exit
done
[ -z "$CUT" ]""",
}


class Cluster:
    """Nodes, and a checkout with the files of this one."""

    def __init__(self, directory: Path, stack: contextlib.ExitStack) -> None:
        """Start without nodes."""
        self.directory, self.stack = directory / "nodes", stack
        self.nodes: list[str] = []
        self.checkout, tools = directory / "checkout", directory / "bin"
        for name in (*NEEDED, "services/emporium_tools", ".gitignore"):
            copy = shutil.copytree if (ROOT / name).is_dir() else shutil.copy
            copy(ROOT / name, self.checkout / name)
        (self.checkout / SHARED).write_text("A = 1\n")
        self.git("init")
        self.commit()
        tools.mkdir()
        for name, script in TOOLS.items():
            (tools / name).write_text(f"#!/bin/sh\n{script}\n")
            (tools / name).chmod(0o755)
        self.variables = {"PATH": f"{tools}:{os.environ['PATH']}", "NODES": str(self.directory)}

    def git(self, *words: str) -> str:
        """Run git in the checkout."""
        author = ("-c", "user.name=Test", "-c", "user.email=test@example.invalid")
        return run(["git", *author, *words], COMMAND_S, cwd=self.checkout).decode().strip()

    def commit(self) -> str:
        """Returns the new revision."""
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--message=Test")
        return self.git("rev-parse", "HEAD")

    def add_node(self) -> None:
        """Start a containerd without images."""
        self.nodes.append(name := f"node-{len(self.nodes)}")
        (home := self.directory / name).mkdir(parents=True)
        (home / "config").write_text(engine.CONTAINERD)
        command = f"containerd -c config -a {home}/socket --root {home}/root --state {home}/state"
        self.stack.enter_context(engine.daemon(command, home))
        eventually((home / "socket").exists, "containerd listens", 60)
        platform = buildah.native_platform().split("/")
        system = dict(zip(("operatingSystem", "architecture"), platform, strict=True))
        status = {"nodeInfo": system | {"containerRuntimeVersion": "containerd://1"}}
        spec = {"providerID": "kind://podman/test/node"}
        items = [{"metadata": {"name": n}, "spec": spec, "status": status} for n in self.nodes]
        (self.directory / "list").write_text(json.dumps({"items": items}))

    def load(self, checkout: Path | None = None, **variables: str) -> bool:
        """Run the command. Returns whether it sent an archive to the nodes."""
        (self.directory / "loaded").unlink(missing_ok=True)
        installer = (checkout or self.checkout) / "images/install.py"
        environment = os.environ | self.variables | variables
        command = [sys.executable, installer, "--load-only", "--context=test"]
        run(command, COMMAND_S, env=environment, show_all=True)
        return (self.directory / "loaded").exists()

    def ctr(self, node: str, *words: str) -> bytes:
        """Run a node's client."""
        address = f"--address={self.directory / node}/socket"
        return run(["ctr", address, "--namespace=k8s.io", *words], COMMAND_S)

    def images(self, node: str) -> dict[str, str]:
        """The digests of a node's images, by name."""
        rows = self.ctr(node, "images", "list").decode().splitlines()[1:]
        return {words[0]: words[2] for words in map(str.split, rows)}

    def tags(self) -> set[str]:
        """The tags of the image that a plain `helm install` would run as the order role."""
        images, prefix = self.images(self.nodes[-1]), f"{REGISTRY}/order:"
        names = (name for name in images if images[name] == images[prefix + VERSION])
        return {name.removeprefix(prefix) for name in names if name.startswith(prefix)}

    def manifests(self, roles=ROLES) -> Iterator[dict]:
        """Those of the plain tag, on which the nodes must agree."""
        for role in roles:
            (digest,) = {self.images(node)[f"{REGISTRY}/{role}:{VERSION}"] for node in self.nodes}
            yield json.loads(self.blob({"digest": digest}))

    def blob(self, descriptor: dict) -> bytes:
        """Content of the newest node."""
        return self.ctr(self.nodes[-1], "content", "get", descriptor["digest"])

    def labels(self, name: str) -> set[str | None]:
        """A label's values in all images."""
        configs = (json.loads(self.blob(each["config"])) for each in self.manifests())
        return {config["config"]["Labels"].get(name) for config in configs}

    def contents(self, path: str, roles=ROLES, layers=slice(-1, None)) -> set[bytes | None]:
        """A file's contents in all images. The last layer has the code."""
        return {self._read(path, each["layers"][layers]) for each in self.manifests(roles)}

    def _read(self, path: str, layers: list[dict]) -> bytes | None:
        for layer in reversed(layers):
            with tarfile.open(fileobj=io.BytesIO(self.blob(layer))) as files:
                if path in files.getnames():
                    return files.extractfile(path).read()
        return None


@pytest.fixture(scope="module", params=["docker", "buildah"])
def running(request) -> Iterator[Cluster]:
    """Two nodes, and a builder."""
    with contextlib.ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="load-")))
        cluster = Cluster(directory, stack)
        if request.param == "buildah":
            cluster.variables["DOCKER_HOST"] = f"unix://{directory}/absent"
        cluster.add_node()
        cluster.add_node()
        yield cluster


@pytest.fixture
def cluster(running: Cluster) -> Cluster:
    """The nodes have the images of the clean checkout."""
    running.git("reset", "--hard")
    running.git("clean", "--force")
    running.load()
    return running


def test_unchanged_code_is_not_loaded_again(cluster):
    """The nodes keep the images under both tags."""
    assert not cluster.load()
    assert cluster.contents(f"opt/emporium/{SHARED}") == {b"A = 1\n"}
    assert cluster.tags() > {VERSION}


def test_a_changed_file_arrives_and_so_does_its_reversal(cluster):
    """The file keeps its size and its time, and the plain tag follows in both directions."""
    path, before = cluster.checkout / SHARED, cluster.tags()
    times = (path.stat().st_atime_ns, path.stat().st_mtime_ns)
    for content in (b"A = 2\n", b"A = 1\n"):
        path.write_bytes(content)
        os.utime(path, ns=times)
        assert cluster.load()
        assert cluster.contents(f"opt/emporium/{SHARED}") == {content}
    assert cluster.tags() == before


def test_a_file_is_added_renamed_and_deleted(cluster):
    """It belongs to one role."""
    names = ["services/emporium/roles/cache/one.py", "services/emporium/roles/cache/two.py"]
    one, two = (cluster.checkout / name for name in names)
    for change in (one.touch, lambda: one.rename(two), two.unlink):
        change()
        assert cluster.load()
        for name in names:
            expected = b"" if (cluster.checkout / name).exists() else None
            assert cluster.contents(f"opt/emporium/{name}", ["cache"]) == {expected}


def test_a_changed_lock_file_arrives(cluster):
    """No other package requires uvloop."""
    module = ("opt/emporium/packages/uvloop/__init__.py", ["order"], slice(-2, None))
    assert cluster.contents(*module) != {None}
    lock = cluster.checkout / "requirements/runtime.txt"
    lock.write_text(re.sub(r"(?m)^uvloop==.*\n(?: .*\n)*", "", lock.read_text()))
    assert cluster.load()
    assert cluster.contents(*module) == {None}


def test_a_changed_dockerfile_arrives(cluster):
    """The step is in a stage that all roles share."""
    path = cluster.checkout / "images/Dockerfile"
    path.write_text(path.read_text().replace("\nUSER ", "\nLABEL probe=1\nUSER "))
    assert cluster.load()
    assert cluster.labels("probe") == {"1"}


def test_a_changed_base_arrives_under_a_new_tag(cluster):
    """Docker's base image keeps its name. Only a new tag makes Helm replace the pods."""
    before, base = cluster.tags(), os.environ["BASE_IMAGE"]
    recipe = cluster.checkout / "images/emporium_images/base.py"
    if "DOCKER_HOST" in cluster.variables:
        recipe.write_text(recipe.read_text().replace("rm -rf", 'touch "$1"/probe; rm -rf'))
    else:
        engine.derive(base, base, "touch /probe")
    assert cluster.load()
    assert cluster.contents("probe", ["order"], slice(None)) == {b""}
    assert cluster.tags() != before


def test_the_labels_name_the_current_commit(cluster):
    """A commit that changes no input keeps the tag, so that no pod restarts."""
    before, revision = cluster.tags(), cluster.commit()
    assert cluster.load()
    assert cluster.labels(f"{LABEL}revision") == {revision}
    assert cluster.tags() == before
    assert not cluster.load()


@pytest.mark.parametrize(
    ("lost", "first_node"),
    [("", 0), ("/cache:", 0), ("", -1), (f"/order:{VERSION}$", -1), (f"/order:{VERSION}-", -1)],
    ids=["all", "one role", "one node", "plain tag", "content tag"],
)
def test_lost_images_are_loaded_again(cluster, lost, first_node):
    """The builder's cache still has them."""
    before = cluster.tags()
    for node in cluster.nodes[first_node:]:
        names = [name for name in cluster.images(node) if re.search(lost, name)]
        cluster.ctr(node, "images", "remove", "--sync", *names)
    assert cluster.load()
    assert cluster.tags() == before
    assert cluster.contents(f"opt/emporium/{SHARED}") == {b"A = 1\n"}


def test_a_new_node_gets_the_images(cluster):
    """The other nodes have them already."""
    cluster.add_node()
    assert cluster.load()
    assert cluster.contents(f"opt/emporium/{SHARED}") == {b"A = 1\n"}


def test_the_plain_tag_returns_from_another_checkout(cluster, tmp_path):
    """Both checkouts share the builder's cache."""
    other = shutil.copytree(cluster.checkout, tmp_path / "other")
    (other / SHARED).write_text("A = 2\n")
    assert cluster.load(other)
    assert cluster.contents(f"opt/emporium/{SHARED}") == {b"A = 2\n"}
    assert cluster.load()
    assert cluster.contents(f"opt/emporium/{SHARED}") == {b"A = 1\n"}


def test_an_interrupted_load_is_repeated(cluster):
    """containerd names the images before it unpacks them."""
    (cluster.checkout / SHARED).write_text("A = 3\n")
    with pytest.raises(ToolError):
        cluster.load(CUT="--no-unpack")
    assert cluster.load()
    assert not cluster.load()
