"""One OCI archive for all images, which has their common layers once."""

import contextlib
import hashlib
import json
import os
import tarfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

GZIP: Final = b"\x1f\x8b"
REFERENCE: Final = "org.opencontainers.image.ref.name"


def write_archive(layout: Path, target: Path) -> None:
    """Write an OCI layout as a tar whose bytes depend only on the images."""
    _write_docker_manifest(layout)
    part = target.with_suffix(".part")
    with tarfile.open(part, "w", format=tarfile.PAX_FORMAT) as out:
        for path in sorted(layout.rglob("*")):
            member = tarfile.TarInfo(path.relative_to(layout).as_posix())
            if path.is_dir():
                member.type, member.mode = tarfile.DIRTYPE, 0o755
                out.addfile(member)
            else:
                member.size, member.mode = path.stat().st_size, 0o644
                with path.open("rb") as content:
                    out.addfile(member, content)
    part.rename(target)


@contextlib.contextmanager
def shared_layers(layout: Path) -> Iterator[Callable[[], None]]:
    """Yield a function to call after each image that buildah adds, so that a common layer is
    compressed only once. buildah skips a layer if the layout has a file under its uncompressed
    digest, so placeholders stand there until the end, when the manifests are corrected."""
    compressed: dict[str, Any] = {}

    def layers(manifest: Any) -> Iterator[tuple[str, Any]]:
        config = _json(_blob(layout, manifest["config"]["digest"]))
        return zip(config["rootfs"]["diff_ids"], manifest["layers"], strict=True)

    def note_layers() -> None:
        for digest in manifests(layout).values():
            for uncompressed, layer in layers(_json(_blob(layout, digest))):
                if layer["digest"] != uncompressed and uncompressed not in compressed:
                    compressed[uncompressed] = layer
                    _blob(layout, uncompressed).write_bytes(b"placeholder")

    yield note_layers
    index = _json(layout / "index.json")
    for entry in index["manifests"]:
        manifest = _json(_blob(layout, entry["digest"]))
        _blob(layout, entry["digest"]).unlink()
        manifest["layers"] = [compressed.get(digest, layer) for digest, layer in layers(manifest)]
        content = json.dumps(manifest, separators=(",", ":")).encode()
        entry |= {"digest": f"sha256:{hashlib.sha256(content).hexdigest()}", "size": len(content)}
        _blob(layout, entry["digest"]).write_bytes(content)
    (layout / "index.json").write_text(json.dumps(index), "utf-8")
    for digest in compressed:
        _blob(layout, digest).unlink()


def add_names(layout: Path, names: Mapping[str, Sequence[str]]) -> None:
    """List each image under all of its names, which `names` has by the current name."""
    index = _json(layout / "index.json")
    index["manifests"] = [
        entry | {"annotations": entry["annotations"] | {REFERENCE: name}}
        for entry in index["manifests"]
        for name in names[entry["annotations"][REFERENCE]]
    ]
    (layout / "index.json").write_text(json.dumps(index), "utf-8")


def _write_docker_manifest(layout: Path) -> None:
    """Docker's classic image store, as in a minikube node, cannot load a plain OCI layout."""
    entries = []
    for name, digest in manifests(layout).items():
        manifest = _json(_blob(layout, digest))
        blobs = (manifest["config"], *manifest["layers"])
        config, *layers = (str(_blob(Path(), each["digest"])) for each in blobs)
        entries.append({"Config": config, "RepoTags": [name], "Layers": layers})
    (layout / "manifest.json").write_text(json.dumps(entries), "utf-8")


def manifests(layout: Path) -> dict[str, str]:
    """The digest of each image in the layout, by name."""
    return {
        entry["annotations"][REFERENCE]: entry["digest"]
        for entry in _json(layout / "index.json")["manifests"]
    }


def labels(layout: Path, digest: str) -> dict[str, str]:
    """The labels of an image."""
    config = _json(_blob(layout, _json(_blob(layout, digest))["config"]["digest"]))
    return dict(config["config"].get("Labels") or {})


def unpacked_bytes(layout: Path, digest: str) -> int:
    """The unpacked size of an image's layers."""
    manifest = _json(_blob(layout, digest))
    return sum(_unpacked(_blob(layout, layer["digest"])) for layer in manifest["layers"])


def _unpacked(layer: Path) -> int:
    """The size of a layer without its compression. gzip stores it in the last bytes, modulo 4
    GiB."""
    with layer.open("rb") as content:
        if content.read(2) != GZIP:
            return layer.stat().st_size
        content.seek(-4, os.SEEK_END)
        return int.from_bytes(content.read(4), "little")


def _blob(layout: Path, digest: str) -> Path:
    return layout / "blobs" / digest.replace(":", "/")


def _json(path: Path) -> Any:
    return json.loads(path.read_text("utf-8"))
