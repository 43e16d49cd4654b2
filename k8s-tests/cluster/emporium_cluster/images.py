"""The cluster's own images, and the import of images into the nodes."""

from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from emporium_cluster.archives import write_image
from emporium_cluster.control_plane import VOLUME_IMAGE
from emporium_cluster.layout import Layout, Node
from emporium_cluster.nodes import PAUSE_IMAGE
from emporium_cluster.processes import run
from emporium_tools.errors import ToolError

COREDNS_IMAGE = "localhost/emporium-cluster/coredns:1"
NOBODY = "65532:65532"
IMPORT_S = 300
SIDE_BY_SIDE = 6  # parallel imports: each unpacks on one processor, then waits for the disk


def write_own(layout: Layout) -> list[Path]:
    """Write the images that every cluster needs. Returns their archives."""
    folder = layout.state / "images"
    folder.mkdir()
    own = (
        (PAUSE_IMAGE, "pause", "helpers", NOBODY),
        (VOLUME_IMAGE, "volume", "helpers", "0:0"),
        (COREDNS_IMAGE, "coredns", "coredns", NOBODY),
    )
    archives = []
    for image, name, program, user in own:
        archive = folder / f"{name}.tar"
        write_image(archive, image, {name: layout.programs / program}, [f"/{name}"], user)
        archives.append(archive)
    return archives


def load(nodes: Sequence[Node], archives: Iterable[Path]) -> None:
    """Import archives (docker or OCI) into nodes, in parallel. Raises ToolError after the last
    one."""
    pairs = [(node, archive) for archive in archives for node in nodes]
    with ThreadPoolExecutor(SIDE_BY_SIDE) as pool:
        failures = [failure for failure in pool.map(_load_one, pairs) if failure]
    if failures:
        raise ToolError("\n  ".join(["image import failed:", *failures]))


def _load_one(pair: tuple[Node, Path]) -> str:
    """Import one archive into one node. Returns the problem, or ""."""
    node, archive = pair
    command = ["ctr", "--address", str(node.containerd), "--namespace", "k8s.io"]
    try:
        run([*command, "images", "import", str(archive)], IMPORT_S)
    except ToolError as trouble:
        return f"{archive.name} into {node.name}: {trouble.problem}"
    return ""
