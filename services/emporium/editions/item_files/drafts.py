"""The input, intermediate records and output of the item reader."""

from collections import defaultdict
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from emporium.contracts.activity import InitialItem
from emporium.core.contracts.rules.text import in_a_line
from emporium.editions.item_files import invalid_rows
from emporium.editions.item_files.draft import ExportCells, FileCell

MAX_LINES_SHOWN: Final = 20


class CellError(ValueError):
    """An invalid value. The reader adds the file's name."""

    def __init__(self, cell: FileCell, cause: str) -> None:
        column = f"{cell.column}: " if cell.column else ""
        super().__init__(in_a_line(f"{cell.line}: {column}{cause}"))
        self.cell = cell


class ItemSource(NamedTuple):
    """What an import needs to know about an item's row."""

    line: int
    given: tuple[str, ...]  # the fields that the row specifies; the others have default values
    held: int  # units in open holds, which the `held` column lists separately from the stock
    other_ids: tuple[str, ...]  # ids that an earlier version of the row may have had


@dataclass(slots=True)
class ItemFile:
    """The items of a file, and how it was read. `skipped` and `warnings` map each cause to the line
    numbers of the affected rows."""

    name: str
    kind: str = "init lines"
    items: tuple[InitialItem, ...] = ()
    columns: dict[str, str] = field(default_factory=dict)
    skipped: dict[str, list[int]] = field(default_factory=lambda: defaultdict(list))
    warnings: dict[str, list[int]] = field(default_factory=lambda: defaultdict(list))
    sources: list[ItemSource] = field(default_factory=list)  # one for each item of an import
    # The line number of each row that is not for sale, by item id.
    inactive: dict[str, int] = field(default_factory=dict)
    names: dict[str, str] = field(default_factory=dict)  # the text that each derived id comes from
    invalid: dict[int, CellError] = field(default_factory=dict)  # by line
    exported: dict[int, ExportCells] = field(default_factory=dict)  # by line
    chosen: tuple[str, ...] = ()  # the fields whose column the user chose

    def summary(self) -> list[str]:
        """Return lines that report the item count, the columns used, skipped rows and warnings."""
        count = f"{len(self.items):,} item{'s' if len(self.items) != 1 else ''}"
        report = [f"Read {count} from {self.name} ({self.kind})"]
        if self.columns:
            used = "; ".join(f"{role} = {name}" for role, name in self.columns.items())
            report.append(f"  columns: {used}")
        for label, causes in (("skipped", self.skipped), ("warning", self.warnings)):
            report += [f"  {label}: {cause}{_listed(lines)}" for cause, lines in causes.items()]
        if count_invalid := len(self.invalid):
            report.append(f"  skipped: {count_invalid:,} invalid row{'s' * (count_invalid > 1)}")
            report += [f"    {line}" for line in invalid_rows.messages(self.name, self.invalid)]
        return [in_a_line(line) for line in report]


def _listed(lines: list[int]) -> str:
    if not lines:
        return ""
    shown = ", ".join(map(str, lines[:MAX_LINES_SHOWN]))
    more = f" and {len(lines) - MAX_LINES_SHOWN:,} more" if len(lines) > MAX_LINES_SHOWN else ""
    return f" (line{'s' if len(lines) > 1 else ''} {shown}{more})"
