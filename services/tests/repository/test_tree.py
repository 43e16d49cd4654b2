"""The source tree stays easy to browse."""

import re
from collections import Counter

from tests.support.repository import PACKAGE, SERVICES, modules, package_modules, refuse, shown

MAX_MODULES = 30
ROOTS = ("roles", "core", "_tools", "lab", "cli", "compat")


def test_no_directory_has_more_than_30_modules():
    counts = Counter(module.path.parent for module in modules())
    crowded = (shown(directory) for directory, count in counts.items() if count > MAX_MODULES)
    refuse(crowded, "Sort these directories into subpackages by subject:")


def test_paths_below_a_root_have_no_leading_underscore():
    below_a_root = re.compile(rf"{PACKAGE}\.({'|'.join(ROOTS)})\b.*\._(?!_)")
    refuse(
        (shown(module.path) for module in package_modules() if below_a_root.match(module.name)),
        "The root already makes these private:",
    )


def test_the_readme_names_every_package_of_a_root():
    words = set(re.findall(r"\w+", (SERVICES / "README.md").read_text("utf-8")))
    refuse({module.part for module in package_modules()} - words - {"", "__main__"}, "Not in it:")
