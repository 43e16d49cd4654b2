"""The source tree stays easy to browse."""

import re
from collections import Counter

from tests.support.repository import (
    PACKAGE,
    SERVICES,
    modules,
    package_modules,
    refuse,
    shown,
    texts,
)

MAX_MODULES = 30
PROGRAM = re.compile(rf"""-m["',\s]+({PACKAGE}\b(?:\.\w+)*)""")


def test_no_directory_has_more_than_30_modules():
    counts = Counter(module.path.parent for module in modules())
    crowded = (shown(directory) for directory, count in counts.items() if count > MAX_MODULES)
    refuse(crowded, "Sort these directories into subpackages by subject:")


def test_every_program_that_is_started_or_documented_is_a_file():
    names = {module.name for module in package_modules() if module.file != "__init__.py"}
    refuse(
        (
            f"{shown(path)}: {name}"
            for path, text in texts()
            if not path.name.startswith("test_")  # tests write programs of their own
            for name in PROGRAM.findall(text)
            if not {name, f"{name}.__main__"} & names
        ),
        "No such program:",
    )


def test_the_readme_names_every_package_of_a_root():
    words = set(re.findall(r"\w+", (SERVICES / "README.md").read_text("utf-8")))
    refuse({module.part for module in package_modules()} - words - {"", "__main__"}, "Not in it:")
