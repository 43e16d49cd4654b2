"""Compiles the standard library during an image build, and copies the new bytecode to /bytecode.

The official image has none, and a read-only container cannot save any. Python checks these files
against the hash of their sources, because a cross-build copies them onto another platform's base
image, and because an image that is derived from ours may upgrade Python.
"""

import os
import py_compile
import shutil
from importlib.machinery import SourceFileLoader
from pathlib import Path
from typing import NoReturn

UNUSED = {
    *("dist-packages", "ensurepip", "idlelib", "lib2to3", "pydoc_data", "site-packages"),
    *("test", "tests", "tkinter", "turtle.py", "turtledemo"),
}
OUTPUT = Path("/bytecode")


class BytecodeLoader(SourceFileLoader):
    """Raises LookupError where an import would compile the source."""

    def source_to_code(self, *_: object, **__: object) -> NoReturn:  # type: ignore[override]
        """Refuse to compile."""
        raise LookupError


def has_bytecode(source: Path) -> bool:
    """Whether the base image has valid bytecode for a file, as Debian's Python does."""
    try:
        BytecodeLoader(source.stem, str(source)).get_code(source.stem)
    except LookupError:
        return False
    return True


def main() -> None:
    """The order is fixed, because it can affect the bytes."""
    library = Path(os.__file__).parent.resolve()
    OUTPUT.mkdir()
    for source in sorted(library.rglob("*.py")):
        if UNUSED.intersection(source.relative_to(library).parts) or not source.is_file():
            continue
        if has_bytecode(source):
            continue
        mode = py_compile.PycInvalidationMode.CHECKED_HASH
        if compiled := py_compile.compile(str(source), invalidation_mode=mode):
            copy = OUTPUT / compiled.lstrip("/")
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(compiled, copy)


if __name__ == "__main__":
    main()
