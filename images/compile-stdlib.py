"""Compiles the standard library during an image build, and copies the bytecode to /bytecode.

The official image has none, and a read-only container cannot save any. Python checks these files
against the hash of their sources, because a cross-build copies them onto another platform's base
image, and because an image that is derived from ours may upgrade Python.
"""

import os
import py_compile
import shutil
from pathlib import Path

UNUSED = {
    *("ensurepip", "idlelib", "pydoc_data", "site-packages"),
    *("test", "tests", "tkinter", "turtle.py", "turtledemo"),
}
OUTPUT = Path("/bytecode")


def main() -> None:
    """The order is fixed, because it can affect the bytes."""
    library = Path(os.__file__).parent.resolve()
    OUTPUT.mkdir()
    for source in sorted(library.rglob("*.py")):
        if UNUSED.intersection(source.relative_to(library).parts) or not source.is_file():
            continue
        mode = py_compile.PycInvalidationMode.CHECKED_HASH
        if compiled := py_compile.compile(str(source), invalidation_mode=mode):
            copy = OUTPUT / compiled.lstrip("/")
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(compiled, copy)


if __name__ == "__main__":
    main()
