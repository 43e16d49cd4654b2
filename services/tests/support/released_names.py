"""The public functions, classes and methods of a release, with their parameter names.

To record a release, run `python -m tests.support.released_names CHECKOUT/services` in services/.
"""

import ast
import sys
from pathlib import Path


def _names(body, prefix=""):
    for node in body:
        if isinstance(node, ast.ClassDef) and not node.name.startswith("_"):
            yield prefix + node.name
            yield from _names(node.body, f"{prefix}{node.name}.")
        elif isinstance(node, ast.FunctionDef) and (node.name == "__init__" or node.name[0] != "_"):
            arguments = [each.arg for each in node.args.args + node.args.kwonlyargs]
            named = [name for name in arguments if name not in {"self", "cls"} and name[0] != "_"]
            yield prefix + node.name + (f"({','.join(named)})" if named else "")


def record(services):
    """One line per module: its name, followed by its public names."""
    for path in sorted((services / "emporium").rglob("*.py")):
        module = ".".join(path.relative_to(services).with_suffix("").parts)
        names = dict.fromkeys(_names(ast.parse(path.read_text("utf-8")).body))
        yield " ".join([module.removesuffix(".__init__"), *names]) + "\n"


if __name__ == "__main__":
    sys.stdout.writelines(record(Path(sys.argv[1])))
