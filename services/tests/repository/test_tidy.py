"""The repository checks itself: where the arrows point, what may not be called, what is missing.

Each test states one rule; a failure lists every place that breaks it, and what to do instead.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable

import pytest

from emporium.ops.config import settings
from emporium.replication import states
from tests.support import chart, repository
from tests.support.repository import ROOT, SERVICES, Module, modules, package_modules, shown

ROLES = ("catalog", "order", "cache", "frontend")
RUNTIME = ("ops", "storage", "net", "http", "node")
"""The rooms with I/O. `leases` has a rule and a thread's client, as a role has."""
FUNCTION_LINES = 60
FILE_LINES = 500

# room -> the rooms whose modules it may import, besides its own. No room is below itself.
ARROWS = {
    "replication": set[str](),
    "contracts": {"replication"},
    "ops": {"contracts", "replication"},
    "storage": {"ops", "replication"},
    "net": {"ops", "contracts", "replication"},
    "http": {"ops", "contracts"},
    "leases": {"ops", "contracts", "replication"},
    "node": {"leases", "http", "net", "storage", "ops", "contracts", "replication"},
    "catalog": {"node", "http", "ops", "contracts", "replication"},
    "order": {"node", "http", "ops", "contracts", "replication"},
    "cache": {"leases", "http", "net", "ops", "contracts", "replication"},
    "frontend": {"leases", "http", "net", "ops", "contracts", "replication"},
    "editions": {"frontend", "cache", "node", "http", "ops", "contracts"},
    "client": {"ops"},
    "local": {"client", "ops", "contracts"},
    "bench": {"local", "client", "http", "ops"},
    "admin": {
        *("local", "client", "catalog", "order", "editions"),
        *("storage", "ops", "contracts", "replication"),
    },
    "cli": {"admin", "bench", "local", "client", "editions", "ops", "contracts"},
}

# Packages through which a program touches the world, or that give another answer each time.
WORLD = frozenset(
    "asyncio concurrent ctypes fcntl glob http mmap multiprocessing os pathlib pickle queue"
    " random requests secrets select selectors shutil signal socket socketserver sqlite3 ssl"
    " subprocess tempfile threading time urllib urllib3 uuid gunicorn prometheus_client"
    " kubernetes".split()
)
WEB = frozenset({"flask", "werkzeug"})
ADAPTERS = re.compile(r"(app|wsgi|start)\.py|routes.*\.py|problems\.py|pages\.py")
# What an adapter may use of the world: http.HTTPStatus. Editions read the files that they ship.
ADAPTERS_MAY = frozenset({"http"})
EDITIONS_MAY = frozenset({"pathlib"})
# A cache and a frontend are asked by many threads at once and guard their rules with a lock;
# catalog and order have a driver instead. Only the rooms with I/O start threads (BANNED).
LOCKS_MAY = frozenset({"threading"})

CLOCK = "ops.clock"
# (rooms, or "tests"; the name that is called; what stands in for it)
BANNED = [
    (("tests",), "time.sleep", "tests.support.waiting.eventually or never"),
    ((*RUNTIME, *ROLES, "editions"), "time.sleep", f"{CLOCK}.SYSTEM.sleep_ms, or an Event's wait"),
    ((*RUNTIME, *ROLES, "editions"), "time.time", f"{CLOCK}.SYSTEM.stamp_ms"),
    ((*RUNTIME, *ROLES, "editions"), "time.time_ns", f"{CLOCK}.SYSTEM.stamp_ms"),
    ((*RUNTIME, *ROLES, "editions"), "time.monotonic", f"{CLOCK}.SYSTEM.now_ms"),
    ((*RUNTIME, *ROLES, "editions"), "time.monotonic_ns", f"{CLOCK}.SYSTEM.now_ms"),
    ((*RUNTIME, *ROLES, "editions"), "datetime.datetime.now", f"{CLOCK}.SYSTEM.stamp_ms"),
    (("replication", *ROLES), "hash", "hashlib: hash() differs in each process"),
    (("replication", *ROLES), "id", "a counter or a name: id() differs in each process"),
    (("replication", *RUNTIME, *ROLES, "editions"), "print", "ops.logs or the activity log"),
    ((*RUNTIME, *ROLES, "editions"), "logging.getLogger", "ops.logs.logger"),
    ((*ROLES, "editions"), "threading.Thread", "node.replica or net.connection_manager"),
    (
        (*ROLES, "editions"),
        "threading.Timer",
        "the tick of the driver or of the connection manager",
    ),
    ((*ROLES, "editions"), "os.environ", "ops.settings.read"),
    (("*",), "pickle.loads", "replication.wire: a message must not run code"),
    (("*",), "eval", "a parser"),
    (("*",), "exec", "a function"),
    (("*",), "os.system", "subprocess.run with a list"),
]
EXEMPT = {"emporium.ops.clock", "emporium.ops.telemetry.logs", "tests.support.waiting"}

# Values that the chart passes on unchanged, and those that only its schema uses.
PASSED_ON = {"resources", "probes", "acknowledge"}

# Files that are started, not imported. An edition imports its routes at a role by the role's name.
ENTRY_POINTS = re.compile(
    r"(.*\.)?(__init__|__main__|conftest|wsgi)|.*\.test_[a-z0-9_]+"
    rf"|emporium\.editions\.[a-z0-9_]+\.routes_({'|'.join(ROLES)})"
)


# An answer between replicas, and the exception that it becomes, have one name.
SHARED_CLASS_NAMES = frozenset({"OutcomeUnknown", "Overloaded"})


def refuse(offenders: Iterable[str], rule: str) -> None:
    """Fail with all offenders, one per line, under the rule that they break."""
    found = sorted(set(offenders))
    if found:
        pytest.fail(f"{rule}\n  " + "\n  ".join(found), pytrace=False)


# --- arrows ---


def test_arrows_between_rooms_point_one_way() -> None:
    """Adapter -> pure rule -> protocol: each room imports only the rooms below it."""
    refuse(
        (
            f"{shown(module.path, found.line)} imports {found.module}"
            for module in package_modules(*ARROWS)
            for found in module.imports()
            if found.top == "emporium" and not may_import(module, found.module)
        ),
        "A room may import only what ARROWS in test_tidy.py lists:",
    )


def may_import(module: Module, name: str) -> bool:
    """May this file import that module of ours?"""
    if name == "emporium":
        return True
    room = name.split(".")[1]
    return room == module.room or room in ARROWS[module.room]


def test_no_module_imports_itself_by_a_detour() -> None:
    """The graph of all imports has no circle, those for the type checker included."""
    graph = {
        module.name: {found.module for found in module.imports()} - {module.name}
        for module in package_modules()
    }
    while (
        True
    ):  # neither a module that imports none of the rest is in a circle, nor one that is not
        imported = set().union(*graph.values())  # imported by any of them
        left = {n: below & graph.keys() for n, below in graph.items() if n in imported}
        left = {name: below for name, below in left.items() if below}
        if left == graph:
            break
        graph = left
    refuse(graph, "These modules import each other in circles:")


def test_the_protocol_is_pure() -> None:
    """`replication/` imports the standard library and msgspec, and nothing with a side effect.
    msgspec is what makes a record a record: it checks a message against the types of its fields."""
    refuse(
        (
            f"{shown(module.path, found.line)} imports {found.module}"
            for module in package_modules("replication")
            for found in module.imports()
            if found.top not in {"emporium", "msgspec"}
            and (found.top not in sys.stdlib_module_names or found.top in WORLD)
        ),
        "replication/ has no socket, file, thread, clock, random; the driver applies its effects:",
    )


def test_roles_touch_the_world_through_the_runtime_alone() -> None:
    """No file of a role imports sockets, threads, clocks, files or processes."""
    refuse(
        (
            f"{shown(module.path, found.line)} imports {found.module}"
            for module in package_modules(*ROLES, "editions")
            for found in module.imports()
            if found.top in WORLD - allowed_world(module)
        ),
        "Roles do I/O, time and threads through ops, net, http and node:",
    )


def test_only_adapters_know_the_web_framework() -> None:
    """Flask stays in app.py, wsgi.py, start.py and routes; rules take and give records."""
    refuse(
        (
            f"{shown(module.path, found.line)} imports {found.module}"
            for module in package_modules(*ROLES, "editions", "replication")
            for found in module.imports()
            if found.top in WEB and not adapts(module)
        ),
        "A rule doesn't know about HTTP; move the Flask part into an adapter:",
    )


def allowed_world(module: Module) -> frozenset[str]:
    """What this file may use of the world after all."""
    allowed = ADAPTERS_MAY if adapts(module) else frozenset[str]()
    if module.room == "editions":
        return allowed | EDITIONS_MAY
    return allowed | LOCKS_MAY if module.room in {"cache", "frontend", "leases"} else allowed


def adapts(module: Module) -> bool:
    """Is this one of the thin HTTP files of a role?"""
    return bool(ADAPTERS.fullmatch(module.file))


# --- calls, sizes, leftovers ---


def test_banned_calls_have_replacements() -> None:
    """Calls that would bypass the clock, the logs or the settings name what to use instead."""
    refuse(
        (
            f"{shown(module.path, call.line)}: {banned} -> {instead}"
            for module in modules()
            if module.name not in EXEMPT
            for call in module.calls()
            for places, banned, instead in BANNED
            if call.name == banned and belongs(module, places)
        ),
        "Use the replacement:",
    )


def belongs(module: Module, places: tuple[str, ...]) -> bool:
    """Is the file in one of the rooms, a file of tests, or just anywhere?"""
    tests = module.file.startswith("test_") or module.file == "conftest.py"
    return "*" in places or module.room in places or ("tests" in places and tests)


def test_every_file_is_python() -> None:
    """A file with a syntax error would be invisible to the other rules."""
    refuse(
        (
            f"{shown(module.path, error.lineno or 0)}: {error.msg}"
            for module in modules()
            if (error := module.syntax_error())
        ),
        "Syntax errors:",
    )


def test_a_class_name_is_defined_once() -> None:
    """One name stands for one idea in the whole package; tests may use it again."""
    places: dict[str, list[str]] = {}
    for module in package_modules():
        for name, line in module.classes():
            places.setdefault(name, []).append(shown(module.path, line))
    shared = {name for name, found in places.items() if len(found) > 1}
    refuse(
        (f"{name}: {', '.join(places[name])}" for name in shared - SHARED_CLASS_NAMES),
        "Classes with the same name; give one a longer, exact name:",
    )
    refuse(SHARED_CLASS_NAMES - shared, "SHARED_CLASS_NAMES has names that are unique now:")


def test_functions_are_short() -> None:
    """At most 60 lines each."""
    refuse(
        (
            f"{shown(module.path, function.line)}: {function.name} has {function.length} lines"
            for module in modules()
            for function in module.functions()
            if function.length > FUNCTION_LINES
        ),
        f"A function has at most {FUNCTION_LINES} lines; ifs up, fors down:",
    )


def test_files_are_short() -> None:
    """At most 500 lines of code each."""
    counts = [(module.path, len(module.text.splitlines())) for module in modules()]
    refuse(
        (f"{shown(path)}: {count} lines" for path, count in counts if count > FILE_LINES),
        f"A file has at most {FILE_LINES} lines; split it by its parts:",
    )


def test_no_file_is_dead() -> None:
    """Every module of the package is imported, named where programs are started, or starts."""
    imported = {found.module for module in modules() for found in module.imports()}
    places = [text for path, text in repository.texts() if starts_programs(path.name, path.suffix)]
    refuse(
        (
            shown(module.path)
            for module in package_modules()
            if module.name not in imported
            and module.file != "__init__.py"
            and not ENTRY_POINTS.fullmatch(module.name)
            and not any(re.search(rf"\b{re.escape(module.name)}\b", text) for text in places)
        ),
        "Nobody imports or starts these files; use or remove them:",
    )


def starts_programs(name: str, suffix: str) -> bool:
    """Can this kind of file start a module by its name?"""
    return name in {"Makefile", "Dockerfile", "Containerfile", "pyproject.toml"} or suffix in {
        ".py",
        ".sh",
        ".yaml",
        ".yml",
        ".tpl",
    }


def test_nothing_is_left_to_do_in_comments() -> None:
    """Open work is an issue, not a comment."""
    marks = re.compile(
        r"\b(" + "|".join(["TO" + "DO", "FIX" + "ME", "X" * 3, "HA" + "CK"]) + r")\b"
    )
    refuse(
        (
            f"{shown(path, number)}: {line.strip()[:60]}"
            for path, text in repository.texts()
            if path.suffix in {".py", ".sh", ".tf", ".yaml", ".md", ".toml"}
            for number, line in enumerate(text.splitlines(), 1)
            if marks.search(line)
        ),
        "Do it, or write an issue:",
    )


def test_no_path_of_somebodys_machine_is_in_a_file() -> None:
    """What works only in one home folder works nowhere else."""
    home = re.compile(r"(?<![\w.])/(?:home|Users|root|work)/[A-Za-z0-9._-]+")
    allowed = re.compile(r"/home/(?:runner|emporium|app)\b")  # accounts of CI and of the images
    refuse(
        (
            f"{shown(path, number)}: {match.group()}"
            for path, text in repository.texts()
            for number, line in enumerate(text.splitlines(), 1)
            for match in home.finditer(line)
            if not allowed.match(match.group())
        ),
        "Make the path relative, or a setting:",
    )


# --- documents, settings, requirements ---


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


def test_long_manuals_begin_with_their_contents() -> None:
    """The line "On this page" of a document links to all of its sections."""
    refuse(
        (
            f"{shown(path)}: {', '.join(missing)}"
            for path in repository.files(".md")
            if (missing := repository.not_in_contents(path.read_text(encoding="utf-8")))
        ),
        'Not listed below "On this page":',
    )


def test_the_drawn_states_are_those_of_the_code() -> None:
    """docs/PROTOCOLS.md shows exactly the transitions that `replication/states.py` allows."""
    text = (ROOT / "docs" / "PROTOCOLS.md").read_text(encoding="utf-8")
    drawn = re.search(r"<!-- states -->\n```mermaid\n(.*?)\n```\n<!-- /states -->", text, re.DOTALL)
    if drawn is None or drawn.group(1) != states.diagram():
        pytest.fail(
            "Between <!-- states --> and <!-- /states --> docs/PROTOCOLS.md needs, as mermaid:\n"
            + states.diagram(),
            pytrace=False,
        )


def test_every_setting_is_documented() -> None:
    """docs/SETTINGS.md names every setting."""
    table = ROOT / "docs" / "SETTINGS.md"
    named = settings_named(table.read_text(encoding="utf-8"))
    refuse(settings.NAMES - named, "Not in docs/SETTINGS.md:")


def test_every_setting_that_is_named_exists() -> None:
    """Documents, chart, images and code name no setting that isn't there."""
    refuse(
        (
            f"{shown(path)}: {name}"
            for path, text in repository.texts()
            if not path.is_relative_to(SERVICES / "tests")  # which name wrong ones on purpose
            for name in settings_named(text) - settings.NAMES
        ),
        "No such setting (services/emporium/ops/config/settings.py has them all):",
    )


def settings_named(text: str) -> set[str]:
    """The names with our prefix in a text; `EMPORIUM_TLS_*` and the like stand for several."""
    return set(re.findall(r"\bEMPORIUM_[A-Z][A-Z0-9_]*[A-Z0-9]\b(?![_*{])", text))


def test_every_setting_is_a_value_of_the_chart() -> None:
    """`_settings.tpl` passes each to the roles that read it."""
    template = chart.CHART / "templates" / "_settings.tpl"
    named = settings_named(template.read_text(encoding="utf-8"))
    refuse(settings.NAMES - named, "Not in charts/emporium/templates/_settings.tpl:")


def test_values_and_their_schema_agree() -> None:
    """Every value has a line in the schema, and the schema knows no other."""
    described, given = chart.described_values(), chart.given_values()
    refuse(given - described, "Not in charts/emporium/values.schema.json:")
    refuse(described - given, "Described there, and not in charts/emporium/values.yaml:")


def test_every_value_of_the_chart_is_used() -> None:
    """A value that no template reads does nothing, and looks as if it did."""
    templates = "\n".join(
        path.read_text(encoding="utf-8") for path in sorted(chart.CHART.glob("templates/**/*.*"))
    )
    refuse(
        (
            path
            for path in chart.given_values()
            if not set(path.split(".")) & PASSED_ON
            and not re.search(rf'[."]{path.rpartition(".")[2]}\b', templates)
        ),
        "No template reads these values:",
    )


@pytest.mark.parametrize(
    "name", ["runtime", "client", "dev", "aws-stand-in", "checkov", "fuzz", "page"]
)
def test_requirements_are_locked_by_hash(name: str) -> None:
    """Every line pins a version with its hashes, and no line names a host to get it from."""
    text = (ROOT / "requirements" / f"{name}.txt").read_text(encoding="utf-8")
    entries = re.split(r"\n(?=\S)", re.sub(r"(?m)^\s*#.*\n", "", text).strip())
    refuse(
        (
            f"requirements/{name}.txt: {entry.splitlines()[0]}"
            for entry in entries
            if not re.match(r"[a-z0-9.\[\],-]+==[\w.+!]+", entry)
            or "--hash=sha256:" not in entry
            or "://" in entry
        ),
        "Lock again with `make lock`:",
    )


def test_locked_sets_agree() -> None:
    """A package has the same version in runtime, client and dev."""
    pins: dict[str, set[str]] = {}
    for name in ("runtime", "client", "dev"):
        text = (ROOT / "requirements" / f"{name}.txt").read_text(encoding="utf-8")
        for package, version in re.findall(r"(?m)^([a-z0-9.-]+)==(\S+) \\$", text):
            pins.setdefault(package, set()).add(version)
    refuse(
        (f"{package}: {sorted(found)}" for package, found in pins.items() if len(found) > 1),
        "Lock again with `make lock`:",
    )


def test_every_make_target_explains_itself() -> None:
    """`make help` shows each target that a person can call."""
    text = (ROOT / "Makefile").read_text(encoding="utf-8")
    phony = set(re.findall(r"(?m)^\.PHONY: (\S+)$", text))
    explained = set(re.findall(r"(?m)^([a-z][a-z-]*):.*## \S", text))
    refuse(phony - explained, "Add `## what it does` to these targets:")


def test_shell_scripts_stop_at_the_first_error() -> None:
    """bash, strict, executable."""
    scripts = [
        (path, text)
        for path, text in repository.texts()
        if path.suffix == ".sh" or text.startswith(("#!/usr/bin/env bash", "#!/bin/bash"))
    ]
    refuse(
        (
            shown(path)
            for path, text in scripts
            if "set -euo pipefail" not in text or not path.stat().st_mode & 0o100
        ),
        "Needs `set -euo pipefail` and the executable bit:",
    )
