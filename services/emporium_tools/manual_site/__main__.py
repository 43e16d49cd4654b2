"""`python -m emporium_tools.manual_site MERMAID_JS`, run in the repository, writes output/site.

Zensical builds one directory, but the manual links to files all over the repository. So this
program follows the links from the index, and copies what they reach to a temporary directory.
A source file or a directory becomes a page there.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path
from typing import Final
from zipfile import ZIP_DEFLATED, ZipFile

HERE: Final = Path(__file__).parent
DOCS: Final = Path("docs")
INDEX: Final = DOCS / "README.md"
PACKAGE_DESCRIPTION: Final = DOCS / "PACKAGE.md"
OUTPUT: Final = Path("output/site")
IMAGES: Final = {".gif", ".jpg", ".png", ".svg", ".webp"}
LANGUAGES: Final = {".conf": "nginx", ".html": "html+jinja"}
SOURCE_PAGE: Final = "---\nhide: [toc]\nsearch:\n  exclude: true\n---\n"
CODE_OR_LINK: Final = re.compile(
    r'(?s)(`+).+?\1|(?:(?<=\]\()|(?<= src="))(?!\w+:)(?P<target>[^\s)#"]+)'
)


def resolve(page: Path, target: str) -> Path:
    """The path that a link names. As on GitHub, a directory shows its README."""
    path = Path(os.path.relpath(page.parent / target))
    return path / "README.md" if (path / "README.md").is_file() else path


def tracked_files() -> set[Path]:
    """Only these are published, because a checkout can hold keys or Terraform's state."""
    try:
        names = subprocess.check_output(["git", "ls-files", "-z"], encoding="utf-8")  # noqa: S607
    except OSError, subprocess.CalledProcessError:
        sys.exit("The site publishes only files that Git tracks, so build it in a Git clone.")
    paths = map(Path, names.split("\0"))
    return {path for path in paths if path.is_file() and not path.is_symlink()}


def sections() -> dict[str, dict[Path, str]]:
    """The titles of each section's pages. The first link to a whole page places and names it."""
    found: dict[str, dict[Path, str]] = {}
    for heading, text in re.findall(r"(?ms)^## (.+?)$(.*?)(?=^## |\Z)", INDEX.read_text("utf-8")):
        for title, target in re.findall(r"\[([^\]]+)\]\(([^):]+\.md)\)", text):
            page = resolve(INDEX, target)
            if not any(page in pages for pages in found.values()):
                found.setdefault(heading, {})[page] = title.replace("`", "")
    return found


def location(path: Path) -> Path:
    """Where a path of the repository is on the site. Zensical would skip hidden files."""
    name = str(path.relative_to(DOCS) if path.is_relative_to(DOCS) else "source" / path)
    name = name.replace("/.", "/dot-")
    return Path(name if path.suffix in {".md", *IMAGES} else f"{name}.md")


class Stage:
    """The directory that Zensical builds."""

    def __init__(self, directory: Path, mermaid: Path, files: set[Path], pages: set[Path]) -> None:
        self.problems: list[str] = []
        self._directory, self._mermaid = directory, mermaid
        self._added: set[Path] = set()
        self._public = files.union(*(each.parents for each in files))
        self._searched = pages

    def add(self, path: Path) -> None:
        """Copy a path and everything that it links to."""
        if path in self._added:
            return
        self._added.add(path)
        copy = self._directory / location(path)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if path.suffix in IMAGES:
            shutil.copyfile(path, copy)
            return
        text = self._listing(path, copy) if path.is_dir() else self._markdown(path, copy)
        text = CODE_OR_LINK.sub(partial(self._follow, path), text)
        if path == INDEX:  # its sections become the navigation
            text = text.partition("\n## ")[0]
        copy.write_text(text, "utf-8")

    def _follow(self, page: Path, found: re.Match[str]) -> str:
        if not found["target"]:
            return found[0]
        path = resolve(page, found["target"])
        if path not in self._public:
            self.problems.append(f"{page}: the link to {found[0]} names no file that Git tracks")
            return found[0]
        self.add(path)
        return os.path.relpath(location(path), location(page).parent)

    def _listing(self, path: Path, copy: Path) -> str:
        archive = copy.with_suffix(".zip")
        text = f'{SOURCE_PAGE}# `{path}/`\n\n<a href="{archive.name}">Download these files</a>\n\n'
        with ZipFile(archive, "w", ZIP_DEFLATED, strict_timestamps=False) as files:
            for each in sorted(path.rglob("*")):
                if each.is_file() and each in self._public:
                    files.write(each, each.relative_to(path.parent))
                    text += f"- [`{each.relative_to(path)}`]({each.relative_to(path.parent)})\n"
        return text

    def _markdown(self, path: Path, copy: Path) -> str:
        text = path.read_text("utf-8", "replace")
        if path.suffix != ".md":
            fence = max(re.findall("`+", text), default="") + "```"
            language = LANGUAGES.get(path.suffix, path.suffix[1:])
            return f"{SOURCE_PAGE}# `{path}`\n\n{fence}{language}\n{text.rstrip()}\n{fence}\n"
        if path not in self._searched:
            text = SOURCE_PAGE + text
        if "```mermaid" not in text:
            return text
        # The theme would load Mermaid from a CDN for a diagram on a page without it.
        if not self._mermaid.exists():
            print(f"{path}: diagrams are shown as text, because installing Mermaid needs npm")
            return text.replace("```mermaid", "```text")
        shutil.copyfile(self._mermaid, copy.with_name("mermaid.js"))
        return f"{text}\n<script src='mermaid.js'></script>\n"


def demote_internals(search_index: Path) -> None:
    """Rank the internals below guides with similar titles. Zensical has no weights for pages, but
    it prefers a match near the start of a title, and keeps the order of the index in a tie."""
    index = json.loads(search_index.read_text("utf-8"))
    guides, internals = [], []
    for entry in index["items"]:
        if entry["location"].startswith("internals/"):
            internals.append(entry | {"title": f"For contributors: {entry['title']}"})
        else:
            guides.append(entry)
    search_index.write_text(json.dumps(index | {"items": guides + internals}), "utf-8")


def build(project: Path, mermaid: Path) -> None:
    """Build in an empty directory, and replace the output only if there is no problem."""
    files, listed = tracked_files(), sections()
    indexed = {INDEX}.union(*listed.values())
    stage = Stage(project / "docs", mermaid, files, indexed)
    stage.add(INDEX)
    manual = files.intersection(DOCS.rglob("*.md"))
    unlisted = manual - indexed - {PACKAGE_DESCRIPTION}
    problems = [f"{page}: add this page to a section of {INDEX}" for page in sorted(unlisted)]
    if problems := stage.problems + problems:
        sys.exit("\n".join(problems))
    navigation = [{"Home": INDEX.name}] + [
        {heading: [{title: str(location(page))} for page, title in pages.items()]}
        for heading, pages in listed.items()
    ]
    shutil.copy(HERE / "manual.css", project / "docs")
    settings = (HERE / "zensical.yaml").read_text("utf-8")
    (project / "mkdocs.yml").write_text(f"{settings}nav: {json.dumps(navigation)}\n", "utf-8")
    if subprocess.call([sys.executable, "-m", "zensical", "build", "--strict"], cwd=project):
        sys.exit("The site was not built. Fix the problems that Zensical reported above.")
    demote_internals(project / "site/search.json")
    shutil.rmtree(OUTPUT, ignore_errors=True)
    shutil.copytree(project / "site", OUTPUT)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        build(Path(scratch), Path(sys.argv[1]))
    print(f"The site is in {OUTPUT}. To read it at http://127.0.0.1:4000, run:")
    print(f"  python3 -m http.server 4000 --bind 127.0.0.1 --directory {OUTPUT}")
