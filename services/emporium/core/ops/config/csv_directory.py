"""Where a replica keeps its CSV file.

The file is in the output directory if one is set. Otherwise it is in the `csv` subdirectory of the
data directory, provided that exists: `emporium catalog` and `emporium order` create it, pods don't.
"""

from pathlib import Path


def output_directory(output: Path, name: str) -> Path:
    """The subdirectory of `output` for the replica called ROLE-ID."""
    return output / name.replace("-", "")


def csv_directory(data: Path) -> Path:
    """Return the CSV directory within `data`, for a replica that has no output directory."""
    return data / "csv"
