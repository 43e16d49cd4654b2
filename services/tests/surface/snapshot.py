"""The text format of the .txt files in this directory.

An entry is a path in a tree, such as `("cli", "emporium up", "--cache", "off")`. It is written as

    [cli]
    emporium up: --cache(frontend off server) --faults

An indented line continues the previous line, and a line that starts with # is a comment.
"""

import re
import textwrap
from pathlib import Path

SNAPSHOT = Path(__file__).with_name("snapshot.txt")
API = Path(__file__).with_name("api.txt")
RELEASED = Path(__file__).with_name("released.txt")
UNAVAILABLE = Path(__file__).with_name("unavailable.txt")
HEADER = "# The public surface. `make surface` adds to this file; see docs/CONTRIBUTING.md.\n"


def parse(text):
    """The entries of a file, including their parents. Raises ValueError."""
    entries, kind = set(), None
    for line in re.sub(r"\n[ \t]+(?=\S)", " ", text).splitlines():
        if not line.strip() or line.startswith("#"):
            continue
        if heading := re.fullmatch(r"\[(.+)]\s*", line):
            kind = heading[1]
            continue
        subject, colon, names = line.partition(":")
        if not kind or not colon or names.count("(") != names.count(")"):
            raise ValueError(f"expected `SUBJECT: NAME(NAME ...) ...` below a [KIND]: {line!r}")
        parent = last = (kind, subject)
        entries.add(parent)
        for token in re.findall(r"[()]|[^()\s]+", names):
            if token == "(":
                parent = last
            elif token == ")":
                parent = parent[:-1]
            else:
                entries.add(last := (*parent, token))
    return entries


def read(path):
    """The entries in a file."""
    return parse(path.read_text("utf-8-sig"))


def render(entries):
    """The entries as sorted text."""
    tree = {}
    for entry in sorted(entries):
        node = tree
        for name in entry:
            node = node.setdefault(name, {})
    wrapper = textwrap.TextWrapper(
        120, subsequent_indent="  ", break_long_words=False, break_on_hyphens=False
    )
    lines = []
    for kind, subjects in tree.items():
        lines += ["", f"[{kind}]"]
        lines += [wrapper.fill(f"{subject}: {_names(node)}") for subject, node in subjects.items()]
    return "\n".join(lines) + "\n"


def _names(node):
    return " ".join(f"{name}({_names(below)})" if below else name for name, below in node.items())


def with_parents(entries):
    """The entries, and their parents up to the subject."""
    return {tuple(entry[:end]) for entry in entries for end in range(2, len(entry) + 1)}


def leaves(entries):
    """The entries that have no children."""
    return entries - {entry[:-1] for entry in entries}


def roots(entries):
    """The entries whose parent is not among them."""
    return {entry for entry in entries if entry[:-1] not in entries}
