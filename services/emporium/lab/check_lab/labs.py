"""The requirements of each lab (course assignment): the checks that apply to it, and the
requirements that a grader must verify by reading the student's source."""

from collections.abc import Collection
from typing import Final

from emporium.lab.check_lab.lab_file import Lab

OPTIONAL: Final = ("load", "pause", "restart")
ALL: Final = (
    *("api", "cache", "hits", "invalidation", "race", "restock", "crash", "recovery"),
    *OPTIONAL,
    "replicas",  # last, because it kills all replicas of a role, which a store need not survive
)
_BASIC: Final = {"api", "cache", "race"}
KILLS: Final = {"crash", "recovery"}
_REPLICATION: Final = _BASIC | {"hits", "invalidation", "replicas"}
_CHECKS: Final = {
    "": _BASIC | KILLS,
    "microservices": _BASIC,
    "replication": _REPLICATION,
    "fault-tolerance": _REPLICATION | KILLS | {"restock"},
}
_UNLESS_PASSED: Final = {
    "hits": "Lookups are cached.",
    "invalidation": "Cache entries are invalidated, and do not merely expire.",
    "restock": "Sold-out toys are restocked, and their cache entries are then invalidated.",
    "crash": "The store hides the crash of any replica.",
    "recovery": "A restarted replica fetches what it missed.",
    "replicas": "The frontend uses the replicas.",
}


def _usual(lab: Lab | None) -> set[str]:
    """Return the names of the checks that run if the user selects none."""
    if lab is None:
        return _CHECKS[""]
    is_lab_3 = lab.edition != "bookstore" and lab.groups()
    checks = _CHECKS[lab.lab or ("fault-tolerance" if is_lab_3 else "")]
    return checks if lab.edition == "toys" else checks - {"restock"}


def checks_of(lab: Lab | None, selected: Collection[str]) -> list[str]:
    """The checks to run, in order. `lab` is None if its file is invalid."""
    wanted = set(selected or _usual(lab))
    if "all" in wanted:
        wanted |= {*_usual(lab), *KILLS, *OPTIONAL}
    if wanted & KILLS:  # "recovery" tests the replicas that "crash" restarts, so both run
        wanted |= KILLS
    if "invalidation" in wanted:
        wanted.add("hits")
    return [name for name in ALL if name in wanted]


def inapplicable(check: str, lab: Lab) -> str:
    """The reason why a check cannot run with this lab file, or an empty string."""
    if check in _BASIC:
        return ""
    if check == "restock":
        return "" if lab.restock_seconds else "restock_seconds is 0."
    if check in ("hits", "invalidation"):
        return "" if lab.names("catalog") else 'The file has no [[process]] with role "catalog".'
    if check == "restart" or not lab.process:
        return "" if lab.process else "The file has no [[process]]."
    visible = any(lab.shows_data_of(group[0]) for group in lab.groups())
    if check == "recovery" and lab.groups() and not visible:
        return "Without order numbers or catalog replicas, no response shows a replica's data."
    groups = [each for each in lab.groups() if check != "replicas" or each != lab.names("cache")]
    return "" if groups else "The file has no replicated role."


def to_read(lab: Lab, passed: Collection[str]) -> list[str]:
    """The requirements that the `passed` checks do not cover, and that a grader must therefore
    verify in the source."""
    asked, books = _usual(lab), lab.edition == "bookstore"
    if not lab.lab:
        asked = asked | _REPLICATION if lab.groups() else _BASIC
    replicated = "replicas" in asked
    requirements = {
        "Search returns the books of a topic.": books,
        "Responses have the handout's data and error objects.": not books,
        "Prices are correct.": True,
        "The stock is checked and reduced in one step; Race can miss a narrow gap.": True,
        "Orders are recorded.": not lab.api.order,
        "Stock and orders are saved in database files.": "restart" not in passed,
        "The cache evicts entries as the handout says, such as by LRU.": replicated,
        "A slow lookup cannot fill the cache after an invalidation.": replicated,
        "After a purchase, the invalidation comes from the catalog.": replicated,
        "Each replica receives every update, and has a file of its own.": replicated,
        "The reachable replica with the highest ID becomes the leader.": replicated and not books,
        "Requests are balanced between the replicas.": replicated and books,
    }
    requirements |= {text: name in asked - {*passed} for name, text in _UNLESS_PASSED.items()}
    return [text for text, applies in requirements.items() if applies]
