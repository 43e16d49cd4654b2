"""The builder of `make site`, on a small repository."""

import json
import os
import re
import subprocess
from zipfile import ZipFile

import pytest

from tests.support.repository import SERVICES
from tests.support.tools import installed

FILES = {
    ".gitignore": "*.tfstate",
    "docs/README.md": "# Manual\n\n## Guides\n\n- [Guide](guide.md)\n- [Chart](../chart/README.md)",
    "docs/guide.md": "# Guide\n",
    "chart/README.md": "# Values\n",
    "example/.hidden.conf": "``` [not a link](nowhere.md)",
    "example/secret.tfstate": "",
}
DIAGRAM = "```mermaid\ngraph LR\n```\n"

pytestmark = pytest.mark.full


def build(root, changes):
    """Returns the exit status and the output."""
    for name, text in (FILES | changes).items():
        (root / name).parent.mkdir(exist_ok=True)
        (root / name).write_text(text)
    (root / "example/link").symlink_to("secret.tfstate")
    for command in (["init", "-q"], ["add", "."]):
        subprocess.run(["git", *command], cwd=root, check=True)
    for untracked in ("example/.env", "docs/notes.md"):
        (root / untracked).write_text("secret")
    result = subprocess.run(
        [installed("site") / "bin/python", "-m", "emporium_tools.manual_site", "mermaid.js"],
        cwd=root,
        env=os.environ | {"PYTHONPATH": str(SERVICES)},
        capture_output=True,
        text=True,
        check=False,
    )
    return result.returncode, result.stdout + result.stderr


@pytest.mark.parametrize(
    ("page", "text", "named"),
    [
        ("docs/guide.md", "[link](missing.md)", "missing.md"),
        ("docs/guide.md", "[link](#missing)", "guide.md"),
        ("chart/README.md", "[link](../docs/guide.md#missing)", "chart/README.md"),
        ("docs/guide.md", "[link](../example/secret.tfstate)", "secret.tfstate"),
        ("docs/guide.md", "[link](../example/.env)", ".env"),
        ("docs/unlisted.md", "# Unlisted", "unlisted.md"),
    ],
)
def test_a_mistake_fails_the_build(tmp_path, page, text, named):
    """The output names the file, and no site is written."""
    status, output = build(tmp_path, {page: text})
    assert status == 1 and named in output
    assert not (tmp_path / "output").exists()


def test_a_page_written_for_github_works_on_the_site(tmp_path):
    """It keeps its anchors and its links to source files, and loads only the site's files."""
    guide = (
        "# Guide\n\n## A `--b` & c_d\n\n## Same\n\n## Same\n\n"
        "[a](#a---b--c_d) [b](#same-1) [c](../example) [d](../chart#values) `[e](code.md)`\n\n"
        "| Command |\n|---|\n| `a \\| b` |\n\n"
        "<details markdown><summary>Hint</summary>\n\n`inside`\n\n</details>\n\n"
    )
    status, output = build(tmp_path, {"docs/guide.md": guide + DIAGRAM, "mermaid.js": ""})
    assert status == 0, output
    site = tmp_path / "output/site"
    page = (site / "guide.html").read_text()
    assert "<code>a | b</code>" in page and "<code>inside</code>" in page
    loaded = re.findall(r"""<(?:script|link)[^>]* (?:src|href)=["']([^"']+)""", page)
    assert "mermaid.js" in loaded and all((site / name).is_file() for name in loaded)
    assert "nowhere.md" in (site / "source/example/dot-hidden.conf.html").read_text()
    with ZipFile(site / "source/example.zip") as archive:
        assert archive.namelist() == ["example/.hidden.conf"]


def test_only_listed_pages_are_searched(tmp_path):
    """The README of a module would otherwise outrank the guide on its subject."""
    pages = {"docs/guide.md": "# Guide\n\nApples [m](../module)", "module/README.md": "Pears"}
    status, output = build(tmp_path, pages)
    assert status == 0, output
    index = (tmp_path / "output/site/search.json").read_text()
    assert "Apples" in index and "Pears" not in index


def test_a_guide_outranks_the_internals(tmp_path):
    """The search prefers the title that matches earliest, and then the first entry."""
    pages = {
        "docs/README.md": "## All\n\n[a](internals/a.md) [b](selling/b.md) [c](guide.md)",
        "docs/internals/a.md": "# Archive\n",
        "docs/selling/b.md": "# Continuous archive\n",
    }
    status, output = build(tmp_path, pages)
    assert status == 0, output
    entries = json.loads((tmp_path / "output/site/search.json").read_text())["items"]
    titles = {each["location"]: each["title"].lower().split() for each in entries}
    assert titles["selling/b.html"].index("archive") < titles["internals/a.html"].index("archive")
    assert entries[-1]["location"] == "internals/a.html"


def test_the_home_page_leaves_the_sections_to_the_navigation(tmp_path):
    """It keeps its introduction, in which output differs from commands."""
    introduction = "# Manual\n\n```\ncommand\n```\n\n```text\n<result>\n```\n"
    index = FILES["docs/README.md"].replace("# Manual\n", introduction)
    status, output = build(tmp_path, {"docs/README.md": index})
    assert status == 0, output
    navigation, body, _ = re.split("</?article", (tmp_path / "output/site/index.html").read_text())
    assert "guide.html" in navigation and "guide.html" not in body
    assert re.findall(r'no-copy"><code>(.*?)</code>', body) == ["&lt;result&gt;"]


def test_without_mermaid_a_diagram_is_text(tmp_path):
    """Otherwise the theme would load Mermaid from another host."""
    status, output = build(tmp_path, {"docs/guide.md": DIAGRAM})
    assert status == 0, output
    page = (tmp_path / "output/site/guide.html").read_text()
    assert "graph LR" in page and "mermaid" not in page
