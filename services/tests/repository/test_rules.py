"""Every rule, course design and command that is cited exists; each rule says what shows it."""

from __future__ import annotations

import re

from emporium.admin import store_backup
from emporium.local import folder
from emporium.replication import messages, wire
from emporium.storage import journal_rows
from tests.repository.test_tidy import ARROWS
from tests.simulation.plants import PLANTS
from tests.support import repository
from tests.support.repository import ROOT, shown

PAGE = ROOT / "docs" / "PROTOCOLS.md"
SEEDS = ROOT / "docs" / "seeds.md"
NUMBER = r"[0-9]+(?:\.[0-9]+)?"
CITED = re.compile(rf"\bPROTOCOL(?:\.md)?[\s#]+({NUMBER}(?:(?:,| and| or| to)[\s#]+{NUMBER}\b)*)")
"""Also lists such as `PROTOCOL 1.3, 1.4`, and citations that a line break divides."""
NOT_BUILT = "*Not built yet*: "
RULE = re.compile(r"(?m)^#### ([1-5]\.[0-9]+) .+\n((?:(?!^#{2,4} ).*\n)+)")
CHAPTER = re.compile(r"(?m)^### ([1-5])\. ")
PLANT = re.compile(r'"([^"]+)"')
EVENT = re.compile(r"`([a-z_]+)`")
REPORTED = re.compile(r'\breport\(\s*"([a-z_]+)"')
TARGET = re.compile(r"(?m)^([a-z][a-z0-9-]*):")
MADE = re.compile(r"(?m)(?:^|`|run: )make ([a-z][a-z0-9-]+)\b(?!-)")


def rules() -> dict[str, str]:
    """The text of each rule by its number, on one line."""
    text = PAGE.read_text("utf-8")
    return {number: " ".join(body.split()) for number, body in RULE.findall(text)}


def shown_by(body: str) -> str:
    """The part of a rule that names what shows it."""
    return body.partition("*Shown by*")[2]


def plants_of(body: str) -> set[str]:
    """The plants that a rule names."""
    return set(PLANT.findall(re.split(r"\bplants? ", shown_by(body), maxsplit=1)[-1]))


def test_every_rule_that_is_cited_can_be_opened() -> None:
    """`PROTOCOL 1.4` is a heading of docs/PROTOCOLS.md, as is the chapter `PROTOCOL 3`."""
    known = {*rules(), *CHAPTER.findall(PAGE.read_text("utf-8"))}
    lost = sorted(
        f"{shown(path, text.count(chr(10), 0, found.start()) + 1)}: PROTOCOL {number}"
        for path, text in repository.texts()
        for found in CITED.finditer(text)
        for number in re.findall(NUMBER, found[1])
        if number not in known
    )
    assert not lost, "\n".join(["Rules that docs/PROTOCOLS.md doesn't have:", *lost])


def test_citations_are_found_in_lists_and_over_line_breaks() -> None:
    """So that none escapes the test above."""
    text = "(PROTOCOL 1.3, 1.4 and 2) # see PROTOCOL\n    # 4.2 to 4.4"
    assert CITED.findall(text) == ["1.3, 1.4 and 2", "4.2 to 4.4"]


def test_the_rules_of_each_chapter_are_numbered_without_a_gap() -> None:
    """1.1 to 5.6, those that aren't built yet included."""
    chapters = {"1": 14, "2": 5, "3": 6, "4": 4, "5": 6}
    wanted = [f"{chapter}.{n}" for chapter, last in chapters.items() for n in range(1, last + 1)]
    assert list(rules()) == wanted


def test_every_rule_says_why_and_what_shows_it() -> None:
    """What is lost without it, and a test or a script of the core."""
    for number, body in rules().items():
        if body.startswith(NOT_BUILT):
            continue
        assert body.count("- *Without it* ") == 1, number
        assert re.search(r"\]\(\.\./services/tests/\S+\.(py|txt)\)", shown_by(body)), number


def test_every_planted_bug_is_named_under_its_rule() -> None:
    """And no other one is."""
    planted = {(plant.rule, plant.name) for plant in PLANTS if plant.rule[0].isdigit()}
    named = {
        (number, name)
        for number, body in rules().items()
        if "plant" in shown_by(body)
        for name in plants_of(body)
    }
    assert named == planted


def test_the_page_lists_the_messages_of_the_code() -> None:
    """Each class of `replication/messages.py` that travels is in the section "Messages"."""
    section = PAGE.read_text("utf-8").partition("\n## Messages\n")[2].partition("\n## ")[0]
    listed = set(re.findall(r"`([A-Z][A-Za-z]+)`", section))
    classes = {
        name
        for name, each in vars(messages).items()
        if isinstance(each, type) and each.__module__ == messages.__name__
    }
    assert listed == classes - {"Entry", "Snapshot", "Envelope"}


def test_every_course_design_that_is_cited_is_described() -> None:
    """`seed 002` is a heading of docs/seeds.md."""
    described = set(re.findall(r"(?m)^## (00[0-9]): ", SEEDS.read_text("utf-8")))
    cited = {
        number
        for _, text in repository.texts()
        for found in re.findall(r"\bseeds? (00[0-9](?:(?:,| and| to)\s+00[0-9])*)", text)
        for number in re.findall("00[0-9]", found)
    }
    assert cited <= described


def test_the_drawing_of_the_rooms_has_them_all() -> None:
    """The folders of the package are those of docs/ARCHITECTURE.md, in the order of the arrows."""
    text = (ROOT / "docs" / "ARCHITECTURE.md").read_text("utf-8")
    drawing = text.partition("\n## The rooms\n")[2].split("```")[1]
    drawn = [word for line in drawing.splitlines() for word in re.split(r" {4,}", line)[0].split()]
    assert sorted(name for name in drawn if name.isalpha()) == sorted(ARROWS)
    for place, room in enumerate(drawn):
        above = set(drawn[:place])
        assert not ARROWS.get(room, set()) & above, room


def test_the_manual_lists_the_events_that_replicas_report() -> None:
    """docs/ALERTS.md has each name that is given to `report`, and no other one."""
    text = (ROOT / "docs" / "ALERTS.md").read_text("utf-8")
    table = text.partition("| events | when |")[2].partition("\n\n")[0]
    listed = {name for row in table.splitlines()[2:] for name in EVENT.findall(row.split("|")[1])}
    reported = {
        name for module in repository.package_modules() for name in REPORTED.findall(module.text)
    }
    assert listed ^ reported == set()


def test_the_manual_has_the_versions_of_the_formats() -> None:
    """The table in docs/OPERATIONS.md follows the code."""
    text = (ROOT / "docs" / "OPERATIONS.md").read_text("utf-8")
    table = text.partition("| format | version |")[2].partition("\n\n")[0]
    assert dict(re.findall(r"(?m)^\| (.+?) \| (\d+) \|", table)) == {
        "journal": str(journal_rows.FORMAT_VERSION),
        "messages between roles": str(wire.NEWEST_MESSAGE_VERSION),
        "backup files": str(store_backup.VERSION),
        "`store.json`, `run.json`": str(folder.FORMAT),
    }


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
