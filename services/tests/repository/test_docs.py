"""Links and references lead to things that exist, and reference pages are complete."""

import re
from pathlib import Path

import pytest

from emporium.core.replication import states
from emporium_tools import references
from tests.simulation.plants.plants import PLANTS
from tests.support import repository
from tests.support.repository import ROOT, package_modules, refuse, shown

NUMBER = r"[0-9]+(?:\.[0-9]+)?"
CITED = re.compile(rf"\bPROTOCOL(?:\.md)?[\s#]+({NUMBER}(?:(?:,| and| or| to)[\s#]+{NUMBER}\b)*)")
REPORTED = re.compile(r'\breport\(\s*"([a-z_]+)"')
TARGET = re.compile(r"(?m)^([a-z][a-z0-9-]*):")
MADE = re.compile(r"(?m)(?:^|`|run: )make ([a-z][a-z0-9-]+)\b(?!-)")


def test_links_in_documents_lead_somewhere() -> None:
    """Every relative link in a Markdown file names a file, and a heading in it."""
    refuse(
        (
            f"{shown(path)}: {target}"
            for path in repository.files(".md")
            for target in repository.broken_links(path, path.read_text(encoding="utf-8"))
        ),
        "Broken links:",
    )


def test_links_are_checked_with_their_headings(tmp_path: Path) -> None:
    """Files and headings are checked; other sites and code aren't."""
    (tmp_path / "B.md").write_text("# A `word` & more\n\n## Same\n## Same\n")
    text = (
        "[a](B.md) [b](B.md#a-word--more) [c](B.md#same-1) [d](#here) [e](https://example.org)\n"
        "[f](C.md) ![g](no.png) [h](B.md#no) [i](#no)\n# Here\n```\n[j](no.md)\n```\n"
    )
    broken = repository.broken_links(tmp_path / "A.md", text)
    (tmp_path / "A.md").write_text(text)
    assert "C.md" in broken
    assert repository.broken_links(tmp_path / "A.md", text) == ["C.md", "no.png", "B.md#no", "#no"]


def test_every_make_target_that_is_named_exists() -> None:
    """In documents, and in the workflow that others copy."""
    makefiles = (ROOT / "Makefile", *repository.files(".mk"))
    known = {each for path in makefiles for each in TARGET.findall(path.read_text("utf-8"))}
    lost = [
        f"{shown(path)}: make {name}"
        for path, text in repository.texts()
        if path.suffix in {".md", ".yaml"}
        for name in MADE.findall(text)
        if name not in known
    ]
    assert not lost, "\n".join(["No such target:", *lost])


def diagram() -> str:
    """Render `TRANSITIONS` as a Mermaid state diagram, for docs/internals/protocols.md."""
    lines = ["stateDiagram-v2", f"    [*] --> {states.State.EMPTY.value}"]
    # Mermaid rejects a hyphen in a state's id.
    lines += (f'    state "{s.value}" as {s.name.lower()}' for s in states.State if "-" in s.value)
    for (start, end), why in states.TRANSITIONS.items():
        lines.append(f"    {start.name.lower()} --> {end.name.lower()}: {why}")
    return "\n".join(lines)


def test_the_drawn_states_are_those_of_the_code() -> None:
    """The protocols page shows exactly the transitions that `replication/states.py` allows."""
    text = (ROOT / "docs/internals/protocols.md").read_text(encoding="utf-8")
    drawn = re.search(r"<!-- states -->\n```mermaid\n(.*?)\n```\n<!-- /states -->", text, re.DOTALL)
    if drawn is None or drawn.group(1) != diagram():
        pytest.fail(
            "Between <!-- states --> and <!-- /states --> docs/internals/protocols.md needs this:\n"
            + diagram(),
            pytrace=False,
        )


@pytest.mark.parametrize("name", references.PAGES)
def test_generated_references_are_current(name, monkeypatch, tmp_path):
    """They do not depend on the user's environment."""
    monkeypatch.setattr("emporium.core.ops.certificate_files.refresh", dict)  # of earlier tests
    monkeypatch.setattr("emporium.core.ops.watched_files.problems", dict)
    for variable in ("HOME", "XDG_STATE_HOME", "EMPORIUM_CATALOG", "EMPORIUM_OPERATOR_TOKEN_FILE"):
        monkeypatch.setenv(variable, str(tmp_path))
    page = (references.DIRECTORY / name).read_text("utf-8")
    if references.filled(page, *references.PAGES[name]()) != page:
        pytest.fail(f"docs/reference/{name} is stale; run `make docs`", pytrace=False)


@pytest.mark.parametrize(("selected", "named"), [("OLD", "NEW"), ("OLD NEW GONE", "GONE")])
def test_a_reference_lists_exactly_what_exists(selected, named):
    """The error names the entry to add or remove."""
    page = f"<!-- generated: {selected} -->\n<!-- /generated -->"
    with pytest.raises(ValueError, match=named):
        references.filled(page, "", {"OLD": "", "NEW": ""})


def test_cited_rules_exist():
    """Comments and injected bugs cite the rules of docs/internals/protocols.md by number."""
    page = (ROOT / "docs/internals/protocols.md").read_text("utf-8")
    cited = {
        number
        for _, text in repository.texts()
        for found in CITED.findall(text)
        for number in re.findall(NUMBER, found)
    }
    cited |= {plant.rule for plant in PLANTS if plant.rule[0].isdigit()}
    refuse(
        cited - set(re.findall(rf"(?m)^#+ ({NUMBER})", page)), "Not in docs/internals/protocols.md:"
    )


def test_event_names_are_documented():
    """Event names are label values of a metric."""
    manual = "".join(path.read_text("utf-8") for path in repository.files(".md"))
    reported = {name for module in package_modules() for name in REPORTED.findall(module.text)}
    assert reported
    refuse((name for name in reported if f"`{name}`" not in manual), "Undocumented events:")
