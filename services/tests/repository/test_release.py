"""The chart of a release: it is installed without a checkout."""

import json
import shutil
import sys
import tarfile
from pathlib import Path

import pytest
import release
import yaml  # type: ignore[import-untyped]
from emporium_images.source import Source, read_source

from emporium_tools.errors import ToolError
from emporium_tools.programs import run
from tests.support import chart
from tests.support.repository import ROOT

SOURCES = "https://shop.example/emporium"
GITHUB = "https://github.com/Books/My.Shop"
README = (ROOT / "README.md").read_text("utf-8")
COMMAND_S = 250


def released(place: Path, url: str, registry: str) -> Path:
    """A copy of the chart that is prepared for a release."""
    made = place / "emporium"
    shutil.copytree(chart.CHART, made)
    release.prepare_chart(made, Source("0.1.0", url=url), registry)
    return made


def test_a_released_chart_finds_its_images_and_runbooks(tmp_path: Path) -> None:
    """Its values name them, and so does its page."""
    made = released(tmp_path, SOURCES, "registry.example/books/shop")
    values = yaml.safe_load((made / "values.yaml").read_text("utf-8"))
    assert values["image"]["registry"] == "registry.example/books"
    assert values["image"]["repository"] == "shop"
    runbooks = f"{SOURCES}/blob/v0.1.0/docs/ALERTS.md"
    assert values["monitoring"]["prometheusRule"]["runbooks"] == runbooks
    page = (made / "README.md").read_text("utf-8")
    for default in ("registry.example/books", "shop", runbooks):
        assert f'| string | `"{default}"` |' in page
    assert " oci://registry.example/books/shop/emporium " in page
    assert "registry.example " not in page


def test_a_released_chart_has_no_link_into_a_checkout(tmp_path: Path) -> None:
    """Its pages are read where the other files aren't."""
    made = released(tmp_path, SOURCES, "")
    for path in made.glob("*.md"):
        text = path.read_text("utf-8")
        assert release.LINK.findall(text) == []
        links = release.LINK.findall((chart.CHART / path.name).read_text("utf-8"))
        assert text.count(f"]({SOURCES}/blob/v0.1.0/") == len(links)
        assert "/blob/v0.1.0/charts/emporium/.." not in text


def test_a_released_chart_lists_its_images(tmp_path: Path) -> None:
    """Artifact Hub scans them."""
    made = released(tmp_path, SOURCES, "registry.example/emporium")
    about = yaml.safe_load((made / "Chart.yaml").read_text("utf-8"))
    assert about["sources"] == [SOURCES]
    images = json.loads(about["annotations"]["artifacthub.io/images"])
    assert {"name": "order", "image": "registry.example/emporium/order:0.1.0"} in images


def test_without_addresses_the_chart_is_that_of_the_checkout(tmp_path: Path) -> None:
    """Nothing is made up."""
    made = released(tmp_path, "", "")
    for name in ("values.yaml", "README.md"):
        assert (made / name).read_bytes() == (chart.CHART / name).read_bytes()


@pytest.mark.parametrize("ending", ["", "/", ".git"])
def test_the_readme_installs_the_chart_that_the_workflow_publishes(ending: str) -> None:
    """The workflow's registry is the repository's name in lowercase."""
    workflow = (ROOT / ".github/workflows/ci.yaml").read_text("utf-8")
    assert "REGISTRY=ghcr.io/${GITHUB_REPOSITORY,,}" in workflow
    text = release._with_published_chart(README, Source("1.2.3", url=GITHUB + ending))
    assert "helm install shop oci://ghcr.io/books/my.shop/emporium --version 1.2.3 " in text


def test_the_readme_names_only_the_newest_published_chart() -> None:
    """Nothing publishes a repository that is not on GitHub."""
    plain = release._with_published_chart(README, Source("1.0.0"))
    first = release._with_published_chart(plain, Source("1.0.0", url=GITHUB))
    second = release._with_published_chart(first, Source("2.0.0", url=GITHUB))
    assert "oci://" not in plain and first.count("oci://") == 1
    assert second == first.replace("--version 1.0.0", "--version 2.0.0")
    assert release._with_published_chart(second, Source("2.0.0", url=GITHUB)) == second
    assert release._with_published_chart(second, Source("3.0.0", url=SOURCES)) == plain


def test_a_readme_without_a_place_for_the_chart_stops_the_release() -> None:
    """Otherwise the line would be lost without notice."""
    with pytest.raises(ToolError, match="README"):
        release._with_published_chart("# Emporium\n", Source("1.0.0", url=GITHUB))


@pytest.mark.parametrize("stale", release.PLACES)
def test_a_tag_must_match_every_version(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], stale: str
) -> None:
    """Otherwise a tag that was made by hand would overwrite the previous release's images."""
    assert release.main(["check", f"v{read_source().version}"]) == 0
    for name, pattern in release.PLACES.items():
        text = (ROOT / name).read_text("utf-8")
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        version = "99.0.0" if name == stale else "100.0.0"
        (tmp_path / name).write_text(release.replaced(text, pattern, version), "utf-8")
    monkeypatch.setattr(release, "ROOT", tmp_path)
    assert release.main(["check", "v100.0.0"]) == 1
    assert stale in capsys.readouterr().err


@pytest.mark.full
@pytest.mark.skipif(not any(map(shutil.which, ("micromamba", "go"))), reason="cannot install Helm")
def test_a_release_is_a_tagged_commit_and_its_files(tmp_path: Path) -> None:
    """Both commands run in a clone of the last commit, and leave nothing to commit there."""
    clone, version = tmp_path / "clone", "100.0.0"
    program = (sys.executable, clone / "images" / "release.py")

    def git(*arguments: str) -> str:
        return run(["git", "-C", clone, *arguments], COMMAND_S).decode().strip()

    run(["git", "clone", "--quiet", ROOT, clone], COMMAND_S)
    git("config", "user.name", "Tester")
    git("config", "user.email", "tester@shop.example")
    # Right after a release there is no change to release yet.
    changes = clone / release.CHANGES
    heading = release.UNRELEASED
    text = changes.read_text("utf-8").replace(heading, f"{heading}\nA change.\n", 1)
    changes.write_text(text, "utf-8")
    git("commit", "--all", "--message", "A change")
    run([*program, "version", version, "--url", GITHUB], COMMAND_S)
    run([*program, "files", "--registry", "registry.example/emporium"], COMMAND_S)
    assert git("describe") == f"v{version}"
    assert git("status", "--porcelain") == ""
    wheels = {path.name.partition("-py3")[0] for path in clone.glob("output/release/*.whl")}
    assert wheels == {f"emporium-{version}", f"emporium_client-{version}"}
    with tarfile.open(clone / f"output/release/chart/emporium-{version}.tgz") as files:
        about = yaml.safe_load(files.extractfile("emporium/Chart.yaml") or b"")
    assert (about["version"], about["appVersion"]) == (version, version)
    assert about["sources"] == [GITHUB]
    assert f"/emporium --version {version} " in git("show", "HEAD:README.md")
