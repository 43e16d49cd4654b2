"""Item files in .xlsx and .ods. The cells are written as LibreOffice, Excel and openpyxl do."""

import zipfile

import pytest

from emporium.core.ops.text_files import FileError
from emporium.editions.item_files import reader
from emporium.editions.item_files.formats import workbook_script as script
from emporium.editions.item_files.formats.workbook import read_table
from emporium.editions.item_files.options import ReadOptions

STYLES = (
    '<styleSheet><numFmts><numFmt numFmtId="164" formatCode="0000"/>'
    '<numFmt numFmtId="165" formatCode="[$¥-411]#,##0"/>'
    '<numFmt numFmtId="166" formatCode="#,##0.00\\ &quot;€&quot;;[Red]0"/></numFmts><cellXfs>'
    '<xf numFmtId="0"/><xf numFmtId="9"/><xf numFmtId="164"/><xf numFmtId="14"/>'
    '<xf numFmtId="165"/><xf numFmtId="166"/></cellXfs></styleSheet>'
)
RELATIONSHIPS = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
HEADER = ("sku", "title", "price", "stock")


def archive(path, parts):
    """Write a ZIP file."""
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as file:
        for name, content in parts.items():
            file.writestr(name, content)
    return path


def xlsx_cell(place, value):
    """A tuple has the cell's attributes and content."""
    if isinstance(value, str):
        value = ('t="inlineStr"', f"<is><t>{value}</t></is>")
    attributes, content = value if isinstance(value, tuple) else ('t="n"', f"<v>{value!r}</v>")
    return f'<c r="{place}" {attributes}>{content}</c>'


def xlsx(path, *sheets, hidden=(), settings="", merged=()):
    """A sheet is a list of rows, or a dictionary of rows by number."""
    parts, listed, targets = {"xl/styles.xml": STYLES}, "", ""
    for n, sheet in enumerate(sheets):
        rows = ""
        for number, row in sheet.items() if isinstance(sheet, dict) else enumerate(sheet, 1):
            cells = (xlsx_cell(f"{chr(65 + at)}{number}", each) for at, each in enumerate(row))
            rows += f'<row r="{number}">{"".join(cells)}</row>'
        ranges = "".join(f'<mergeCell ref="{each}"/>' for each in merged)
        parts[f"xl/worksheets/{n}.xml"] = (
            f"<worksheet><sheetData>{rows}</sheetData><mergeCells>{ranges}</mergeCells></worksheet>"
        )
        state = "hidden" if n in hidden else "visible"
        listed += f'<sheet name="Tab{n}" sheetId="{n + 1}" state="{state}" r:id="r{n}"/>'
        targets += f'<Relationship Id="r{n}" Type="{RELATIONSHIPS}/worksheet"'
        targets += f' Target="worksheets/{n}.xml"/>'
    parts["_rels/.rels"] = (
        f'<Relationships><Relationship Id="r" Type="{RELATIONSHIPS}/officeDocument"'
        ' Target="xl/workbook.xml"/></Relationships>'
    )
    parts["xl/_rels/workbook.xml.rels"] = f"<Relationships>{targets}</Relationships>"
    parts["xl/workbook.xml"] = (
        f'<workbook xmlns:r="{RELATIONSHIPS}"><sheets>{listed}</sheets>{settings}</workbook>'
    )
    return archive(path, parts)


def ods_cell(value):
    """A tuple has the cell's attributes and the text that it shows, and may have a comment."""
    if value is None:
        return "<table:covered-table-cell/>"
    if isinstance(value, str):
        value = ('office:value-type="string"', value)
    elif not isinstance(value, tuple):
        value = (f'office:value-type="float" office:value="{value!r}"', value)
    note = "".join(
        f"<office:annotation><text:p>{x}</text:p></office:annotation>" for x in value[2:]
    )
    return f"<table:table-cell {value[0]}>{note}<text:p>{value[1]}</text:p></table:table-cell>"


def ods(path, sheet, repeats=1):
    """One sheet, whose rows are each repeated."""
    rows = "".join(
        f'<table:table-row table:number-rows-repeated="{repeats}">'
        f"{''.join(map(ods_cell, row))}</table:table-row>"
        for row in sheet
    )
    content = f'<office:spreadsheet><table:table table:name="Tab0">{rows}</table:table>'
    parts = {
        "mimetype": "application/vnd.oasis.opendocument.spreadsheet",
        "META-INF/manifest.xml": "<manifest:manifest/>",
        "content.xml": f"{content}</office:spreadsheet>",
    }
    return archive(path, parts)


@pytest.fixture
def path(tmp_path):
    """A workbook is recognized by its content."""
    return tmp_path / "items.csv"


@pytest.mark.parametrize("write", [xlsx, ods])
def test_numbers_and_text_become_items(path, write):
    """Only an amount is made unambiguous; an id keeps its digits."""
    rows = [
        (9780306406157.0, 'A "big",\n kite; é', 19.990000000000002, 3.0),
        (90.751, 1.125, "1.299,50 €", 1000),
    ]
    items = reader.read(write(path, [HEADER, *rows]), ReadOptions()).items
    assert [(each.item, each.title, each.price, each.stock) for each in items] == [
        ("9780306406157", 'A "big", kite; é', 1999, 3),
        ("90.751", "1.125", 129950, 1000),
    ]


@pytest.mark.parametrize(
    ("header", "options"),
    [
        ("price", ReadOptions()),
        ("Price with tax", ReadOptions()),
        ("VK", ReadOptions(columns={"price": "VK"}, decimal_mark=",")),
    ],
)
def test_a_number_has_no_thousands_separator_and_errors_name_its_row(path, header, options):
    """Neither empty rows nor line breaks in a cell shift the numbers."""
    sheet = {3: ("title", header), 4: ("Box\nkite", "9,50"), 7: ("Reel", 1.299)}
    with pytest.raises(FileError, match=rf":7: {header}: .*two decimal places"):
        reader.read(xlsx(path, sheet), options)


def test_a_number_that_has_lost_digits_is_no_id(path):
    """A spreadsheet keeps 15 digits."""
    with pytest.raises(FileError, match=":2: sku"):
        reader.read(xlsx(path, [HEADER, (12345678901234567.0, "Kite", 1, 1)]), ReadOptions())


def test_ambiguous_text_among_numbers_stops_the_file(path):
    """The number 9.5 does not show that the text's dot is a decimal mark."""
    xlsx(path, [("sku", "price"), ("a", 9.5), ("b", "1.500")])
    with pytest.raises(FileError, match="B3"):
        reader.read(path, ReadOptions())
    assert reader.read(path, ReadOptions(decimal_mark=".")).items[1].price == 150


def shown(path):
    """The cells, and the warning."""
    lines, warning, *_ = read_table(path, ReadOptions())
    return "\n".join(lines).replace('"', "").split(), warning


def test_xlsx_cells_are_read_as_shown(path):
    """An error must not look like an empty cell, which has a default."""
    cells = {
        "TRUE": ('t="b"', "<v>1</v>"),
        "7%": ('s="1"', "<v>0.07</v>"),
        "0017": ('s="2" t="n"', "<v>17</v>"),
        "2026-01-02": ('s="3"', "<v>46024</v>"),
        "6.6": ('t="n"', "<f>2*3.3</f><v>6.6</v>"),
        "0": ('t="n"', "<f>1-1</f><v>0</v>"),
        "#DIV/0!": ('t="e" vm="1"', "<f>1/0</f><v>#DIV/0!</v>"),
        script.UNCALCULATED: ("", "<f>2*3</f><v />"),
    }
    blank = ('t="str"', '<f>""</f><v></v>')
    texts, warning = shown(xlsx(path, [[*cells.values(), blank]]))
    assert texts == list(cells)
    assert "G1" in warning and "H1" in warning


def test_a_placeholder_result_is_not_a_price_of_zero(path):
    """XlsxWriter stores 0 for every formula, and asks the spreadsheet to calculate."""
    xlsx(path, [[("", "<f>2*3</f><v>0</v>"), 0]], settings='<calcPr fullCalcOnLoad="1"/>')
    assert shown(path)[0] == [script.UNCALCULATED, "0"]


def test_ods_cells_are_read_as_shown(path):
    """As in .xlsx, also if they have comments."""
    cells = {
        "TRUE": '"boolean" office:boolean-value="true"',
        "7%": '"percentage" office:value="0.07"',
        "0017": '"float" office:value="17"',
        "#N/A": '"string" office:string-value="" calcext:value-type="error"',
    }
    row = [(f"office:value-type={kind}", text, "check") for text, kind in cells.items()]
    texts, warning = shown(ods(path, [row]))
    assert texts == list(cells)
    assert "D1" in warning


def test_a_second_visible_sheet_stops_the_file_unless_one_is_chosen(path):
    """Hidden sheets, empty sheets and a cover do not count."""
    old, new = ([HEADER, (name, "Kite", 1, 1)] for name in ("old", "new"))
    found = reader.read(xlsx(path, old, [], [["Price list"]], new, hidden=[0]), ReadOptions())
    assert found.items[0].item == "new"
    xlsx(path, old, [], new)
    assert reader.read(path, ReadOptions(sheet="tab0")).items[0].item == "old"
    for options in (ReadOptions(), ReadOptions(sheet="Tab9")):
        with pytest.raises(FileError, match="Tab2"):
            reader.read(path, options)


def test_an_invalid_table_is_not_replaced_by_the_next_sheet(path):
    """The error names that sheet."""
    with pytest.raises(FileError, match=r"(?s):2: price.*Tab1"):
        reader.read(xlsx(path, *([HEADER, ("a", "A", x, 1)] for x in ("?", 1))), ReadOptions())


def test_merged_cells_apply_to_every_row_that_they_cover(path):
    """They add no item to an empty row. A merged stock stops the file, because it is shared."""
    header, last = ("", "sku", "price", "stock", "limit_per_customer"), ("", "c", 1, 7)
    span = 'table:number-rows-spanned="3" office:value-type="float" office:value="4"', 4
    rows = [(), header, ("", "a", 1, 4, 4), ("", "b", 1), (), last]
    spans = [(None,), header, (None, "a", 1, span, span), (None, "b", 1, None, None), (None,), last]
    for file in (xlsx(path, rows, merged=("D3:D5", "E3:E5")), ods(path.with_name("b"), spans)):
        with pytest.raises(FileError, match="D3:D5"):
            reader.read(file, ReadOptions())
        for options in ReadOptions(stock=1), ReadOptions(ignored_columns=("Stock",)):
            assert [x.limit_per_customer for x in reader.read(file, options).items] == [4, 4, 0]


@pytest.mark.parametrize(
    ("write", "yen", "euros"),
    [
        (xlsx, ('s="4"', "<v>12000</v>"), ('s="5"', "<v>80</v>")),
        (
            ods,
            ('office:value-type="currency" office:currency="JPY" office:value="12000"', "¥12,000"),
            ('office:value-type="float" office:value="80"', "80,00 €"),
        ),
    ],
    ids=["xlsx", "ods"],
)
def test_the_format_of_a_price_gives_its_currency(path, write, yen, euros):
    """Other columns keep their numbers."""
    rows = [HEADER, (euros, "A", yen, euros)]
    found = reader.read(write(path, rows), ReadOptions())
    assert [(each.item, each.price, each.stock) for each in found.items] == [("80", 1200000, 80)]
    assert "--price-decimals 0" in "".join(found.warnings)
    with pytest.raises(FileError, match=r":3: price.*currency"):
        reader.read(write(path, [*rows, ("b", "B", euros, 1)]), ReadOptions())


def declared_large(path):
    """A highly compressed part, without the cost of compressing it."""
    with zipfile.ZipFile(xlsx(path, [HEADER]), "a") as file:
        file.writestr("large.xml", "")
        file.getinfo("large.xml").file_size = script.MAX_UNPACKED_BYTES


def large(path):
    """A sparse file."""
    with xlsx(path, [HEADER]).open("ab") as file:
        file.truncate(script.MAX_FILE_BYTES + 1)


@pytest.mark.full
@pytest.mark.parametrize(
    ("write", "cause"),
    [
        (large, "workbook is larger"),
        (declared_large, "unpacked"),
        (lambda path: xlsx(path, {1: HEADER, 1_000_000: [1] * 6}), "5,000,000 cells"),
        (lambda path: ods(path, [["x" * 100_000]], 1_000), "text is larger"),
        (lambda path: ods(path, [["x" * 100_000]], 1_000_000), "memory"),
        (lambda path: ods(path, [[1]], 500_001), "500,000 rows"),
        (lambda path: xlsx(path, []), "no visible sheet"),
        (lambda path: archive(path, {"a.csv": ""}), "not an .xlsx"),
        (lambda path: archive(path, {"xl/workbook.xml": "<"}), "cannot read"),
        (lambda path: path.write_bytes(xlsx(path, [HEADER]).read_bytes()[:200]), "cannot read"),
        (lambda path: path.write_bytes(b"\xd0\xcf\x11\xe0"), "encrypted"),
    ],
)
def test_an_excessive_or_corrupt_workbook_is_an_error(path, write, cause):
    """The reading process survives it."""
    write(path)
    with pytest.raises(FileError, match=cause):
        shown(path)
