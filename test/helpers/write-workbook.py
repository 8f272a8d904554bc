"""Writes the workbook or the zip file that the JSON on standard input describes to standard output."""

import base64
import datetime
import io
import json
import stat
import sys
import zipfile

import openpyxl
from openpyxl.utils.datetime import CALENDAR_MAC_1904
from openpyxl.worksheet.table import Table

PARSERS = {"date": datetime.date, "datetime": datetime.datetime, "time": datetime.time}


def write_cell(cell, given):
    given = given if isinstance(given, dict) else {"value": given}
    cell.value = PARSERS[given["kind"]].fromisoformat(given["value"]) if "kind" in given else given["value"]
    if "format" in given:
        cell.number_format = given["format"]


def write_workbook(given, out):
    book = openpyxl.Workbook(iso_dates=given.get("isoDates", False))
    book.remove(book.active)
    if given.get("is1904"):
        book.epoch = CALENDAR_MAC_1904
    for name, rows in given["sheets"].items():
        sheet = book.create_sheet(name)
        sheet.sheet_state = "hidden" if name.startswith("hidden") else "visible"
        for row, cells in enumerate(rows, 1):
            for column, cell in enumerate(cells, 1):
                write_cell(sheet.cell(row, column), cell)
    for table in given.get("tables", []):
        book[table.pop("sheet", "data")].add_table(Table(**table))
    book.save(out)


class Entry(zipfile.ZipInfo):
    def _encodeFilenameFlags(self):
        if "nameEncoding" in given:
            return self.filename.encode(given["nameEncoding"]), self.flag_bits
        return super()._encodeFilenameFlags()


def entry_of(name):
    entry = Entry(name)
    entry.compress_type = zipfile.ZIP_DEFLATED
    if name in given.get("links", []):
        entry.external_attr = stat.S_IFLNK << 16
    return entry


given, out = json.load(sys.stdin), io.BytesIO()
if "sheets" in given:
    write_workbook(given, out)
else:
    with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as archive:
        if "like" in given:
            with zipfile.ZipFile(io.BytesIO(base64.b64decode(given["like"]))) as original:
                for name in set(original.namelist()) - set(given["files"]):
                    archive.writestr(name, original.read(name))
        for name, content in given["files"].items():
            archive.writestr(entry_of(name), base64.b64decode(content))
sys.stdout.buffer.write(out.getvalue())
