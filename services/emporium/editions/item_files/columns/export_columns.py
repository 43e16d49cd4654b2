"""Recognizes the store's own exports, and keeps the cells that an import needs to detect edits."""

from emporium.core.ledger.item_export import RECORD_COLUMN, RECORD_PREFIX
from emporium.editions.item_files.draft import ExportCells, FileCell
from emporium.editions.item_files.drafts import CellError
from emporium.editions.item_files.formats.sheet import Sheet


def read_export_columns(sheet: Sheet) -> bool:
    """Return whether the table is the store's own export, and if so, fill `ItemFile.exported`.

    An export has a `RECORD_COLUMN`, which encodes each row's values at export time. Some earlier
    exports instead have the id in both the first column, `name`, and the last, `id`. Raises
    CellError.
    """
    header, at = sheet.header, sheet.keys.get(RECORD_COLUMN)
    texts = () if at is None else sheet.distinct(at)
    if has_records := any(text.lower().startswith(RECORD_PREFIX) for text in texts):
        _keep_the_id_column(sheet)
    elif not ({"title", "topic"} <= {*header} and (header[0], header[-1]) == ("name", "id")):
        return False
    has_name = sheet.report.columns.get("title") != "name" and "id" not in sheet.options.columns
    for row in sheet.rows:
        sheet.report.exported[row.line] = ExportCells(
            sheet.column(row, RECORD_COLUMN).text if has_records else None,
            sheet.column(row, "name").text if has_name else "",
            sheet.field(row, "stock").text,
            sheet.cell(row, sheet.keys.get("held")).text,
        )
    return True


def _keep_the_id_column(sheet: Sheet) -> None:
    """Ensure that the export still has an id column. If staff deleted the title column, the ids in
    `name` would otherwise be read as titles. If they deleted the id column, new ids would be
    derived from the titles."""
    columns = sheet.report.columns
    if columns.get("title") == "name" and "title" not in sheet.options.columns:
        columns.setdefault("id", columns.pop("title"))
        sheet.fields.setdefault("id", sheet.fields.pop("title"))
    if "id" not in columns:
        cause = "the export has lost its id column; restore it, or pass --column id=NAME"
        raise CellError(FileCell("", sheet.rows[0].line, ""), cause)
