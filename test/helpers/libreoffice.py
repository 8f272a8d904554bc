"""Writes the rows on standard input with several libraries, and prints what LibreOffice finds in each file, also in its own copy of it."""

import datetime
import json
import pathlib
import subprocess
import sys
from xml.etree import ElementTree

import openpyxl
import xlsxwriter
from openpyxl.utils.datetime import CALENDAR_MAC_1904

OFFICE = "{urn:oasis:names:tc:opendocument:xmlns:office:1.0}"
TABLE = "{urn:oasis:names:tc:opendocument:xmlns:table:1.0}"
PARSERS = {"date": datetime.date, "datetime": datetime.datetime, "time": datetime.time}


def cells_of(rows):
    for row, cells in enumerate(rows):
        for column, cell in enumerate(cells):
            value = PARSERS[cell["kind"]].fromisoformat(cell["value"]) if "kind" in cell else cell["value"]
            if value is not None:
                yield row, column, value, cell.get("format")


def with_openpyxl(path, rows, is_1904):
    book = openpyxl.Workbook()
    if is_1904:
        book.epoch = CALENDAR_MAC_1904
    for row, column, value, pattern in cells_of(rows):
        book.active.cell(row + 1, column + 1, value).number_format = pattern or "General"
    book.save(path)


def with_xlsxwriter(path, rows, is_1904):
    # With constant memory, it writes inline strings.
    with xlsxwriter.Workbook(path, {"date_1904": is_1904, "constant_memory": is_1904}) as book:
        sheet = book.add_worksheet()
        for row, column, value, pattern in cells_of(rows):
            sheet.write(row, column, value, pattern and book.add_format({"num_format": pattern}))


def convert(paths, ending, target):
    profile = f"-env:UserInstallation={(directory / 'profile').as_uri()}"
    subprocess.run(["soffice", profile, "--headless", "--convert-to", ending, "--outdir", target, *paths], check=True, stdout=subprocess.PIPE)
    return [target / f"{path.stem}.{ending}" for path in paths]


def found_in(path, width):
    rows = []
    for row in ElementTree.parse(path).iter(f"{TABLE}table-row"):
        cells = []
        for cell in row.iter(f"{TABLE}table-cell"):
            kind = cell.get(f"{OFFICE}value-type")
            value = cell.get(f"{OFFICE}{kind}-value") or cell.get(f"{OFFICE}value")
            shown = "\n".join("".join(paragraph.itertext()) for paragraph in cell)
            cells += [{"kind": kind, "value": value, "shown": shown}] * min(width, int(cell.get(f"{TABLE}number-columns-repeated", 1)))
        if any(cell["kind"] for cell in cells):
            rows.append(cells[:width])
    return rows


directory = pathlib.Path(sys.argv[1])
sheets = json.load(sys.stdin)
written = []
for number, rows in enumerate(sheets):
    for write in with_openpyxl, with_xlsxwriter:
        written.append(directory / f"{number}-{write.__name__}.xlsx")
        write(written[-1], rows, number % 2 == 1)
width = len(sheets[0][0])
found = {}
for paths in written, convert(written, "xlsx", directory / "saved"):
    for path, converted in zip(paths, convert(paths, "fods", paths[0].parent)):
        found[str(path)] = found_in(converted, width)
json.dump(found, sys.stdout)
