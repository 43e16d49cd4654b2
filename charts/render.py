#!/usr/bin/env python3
"""Generates files from the chart's values.

    charts/render.py            the schema, defaults.json and README.md, in the chart
    charts/render.py DIRECTORY  the same files, in another directory
    charts/render.py examples   the manifests of each values file in ci/, in output/chart-examples/

Tools are installed into the user's cache directory on first use.
"""

import json
import re
import shutil
import sys
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

import yaml

import schema
from emporium.editions.item_files.columns.columns import FIELDS
from emporium_tools.built import built_tool
from emporium_tools.errors import ToolError
from emporium_tools.programs import run

ROOT: Final = Path(__file__).resolve().parents[1]
CHART: Final = ROOT / "charts" / "emporium"
SUFFIX: Final = "-values.yaml"
TOOL_S: Final = 3600


def generated() -> Iterator[tuple[str, str]]:
    """The name and text of each file that follows from values.yaml and its comments."""
    values = CHART / "values.yaml"
    yield "values.schema.json", schema.generate(values, {"itemField": {"enum": FIELDS}})
    yield "defaults.json", json.dumps(yaml.safe_load(values.read_bytes()), indent=2) + "\n"
    with tempfile.TemporaryDirectory(prefix="emporium-docs-") as directory:
        copy = shutil.copytree(CHART, Path(directory) / CHART.name)
        options = ("--chart-search-root", copy, "--sort-values-order", "file")
        run([built_tool("helm-docs", TOOL_S), *options], TOOL_S)
        yield "README.md", (copy / "README.md").read_text("utf-8")


def examples() -> Iterator[tuple[str, str]]:
    """The name and manifests of each example."""
    template = (built_tool("helm", TOOL_S), "template", "bookstore", CHART, "--namespace=bookstore")
    for values in sorted((CHART / "ci").glob(f"*{SUFFIX}")):
        text = run([*template, "--values", values], TOOL_S).decode()
        yield f"{values.name.removesuffix(SUFFIX)}.yaml", re.sub(r"(?m)[ \t]+$", "", text)


def main(arguments: Sequence[str]) -> None:
    """Write the files, and print their paths."""
    match arguments:
        case ["examples"]:
            directory, files = ROOT / "output" / "chart-examples", examples()
        case [] | [_]:
            directory, files = Path(arguments[0]) if arguments else CHART, generated()
        case _:
            sys.exit(__doc__)
    try:
        directory.mkdir(parents=True, exist_ok=True)
        for name, text in files:
            (directory / name).write_text(text, "utf-8")
            print(directory / name)
    except (ToolError, schema.ValuesError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main(sys.argv[1:])
