"""Reads tables with pyiceberg, as the manual says, and prints what they hold."""
import json
import os

import pyarrow.parquet
from pyiceberg.catalog import load_catalog

catalog = load_catalog("feitian", type="rest", uri=os.environ["CATALOGUE"], credential=os.environ["CREDENTIAL"])


def rows(table, **options):
    found = catalog.load_table(f"default.{table}").scan(**options).to_arrow().to_pylist()
    return [[str(value) for value in row.values()] for row in found]


sales = catalog.load_table("default.sales")
marked = catalog.load_table("default.marked")
pyarrow.parquet.write_table(catalog.load_table("default.generated").scan().to_arrow(), os.environ["GENERATED"])
print(json.dumps({
    "tables": [".".join(name) for name in catalog.list_tables("default")],
    "sales": sorted(rows("sales")),
    "columns": [f"{field.name} {field.field_type}" for field in sales.schema().fields],
    "first": sorted(rows("sales", snapshot_id=1, selected_fields=("id", "city"))),
    "history": [entry.snapshot_id for entry in sales.history()],
    "found": rows("sales", row_filter="town = 'Oslo'", selected_fields=("id",)),
    "day": sorted(rows("days", row_filter="day = '2024-01-02'")),
    "types": rows("types"),
    "without ids": rows("old"),
    "loaded": rows("loaded", snapshot_id=1) + rows("loaded", row_filter="id = 'x'"),
    "marked": {
        "deleteFiles": sum(len(task.delete_files) for task in marked.scan().plan_files()),
        "sums": [sum(marked.scan(snapshot_id=version).to_arrow()["id"].to_pylist()) for version in (1, 2, 3)],
        "count": marked.scan().count(),
    },
    "empty": rows("empty"),
    "unsigned": rows("ids", row_filter="id > 9223372036854775807 and small > 2147483647"),
    "nanoseconds": catalog.load_table("default.nanos").scan(row_filter="id < 3").to_arrow()["at"].cast("int64").to_pylist(),
}))
