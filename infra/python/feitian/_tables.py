"""Turns data frames into Parquet files for the cluster, and its results into Arrow tables."""

from __future__ import annotations

import math
import sys
from pathlib import Path

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq

from ._constants import constant_sql, name_sql

# One upload has at most 1 GiB.
FILE_BYTES = 256 << 20
# In microseconds.
DAY = 86_400_000_000


def as_arrow(data: object) -> pa.Table:
    """A named index of pandas becomes columns. An unnamed one only numbers the rows."""
    if isinstance(data, list):
        return pa.Table.from_struct_array(pa.array(data)) if data else pa.table({})
    pandas = sys.modules.get("pandas")
    if pandas and isinstance(data, pandas.DataFrame):
        named = [name for name in data.index.names if name is not None]
        return pa.Table.from_pandas(data.reset_index(named) if named else data, preserve_index=False)
    return data.to_arrow() if hasattr(data, "to_arrow") else pa.table(data)


def write_files(table: pa.Table, directory: Path) -> str:
    """Returns a query for the rows of the files."""
    names = [name.lower() for name in table.column_names]
    if not names or "" in names or len(set(names)) < len(names):
        raise ValueError(f"a table needs columns whose names differ in more than their case, but these are {table.column_names}")
    columns, values = zip(*(_stored(table.column(i), field.name) for i, field in enumerate(table.schema)))
    stored = pa.table(list(columns), names=table.column_names)
    rows = max(1, math.ceil(len(stored) / max(1, math.ceil(stored.nbytes / FILE_BYTES))))
    queries = []
    for start in range(0, max(1, len(stored)), rows):
        path = directory / f"{start}.parquet"
        pq.write_table(stored.slice(start, rows), path, row_group_size=1 << 17, store_schema=False)
        queries.append(f"select {', '.join(values)} from read_parquet({constant_sql(str(path))})")
    return " union all ".join(queries)


def _stored(column: pa.ChunkedArray, name: str) -> tuple[pa.ChunkedArray, str]:
    """Returns the column in a type that Parquet has, and the SQL that restores it."""
    kind, quoted = column.type, name_sql(name)
    if pa.types.is_duration(kind):
        return column.cast(pa.duration("us")).cast(pa.int64()), f"to_days({quoted} // {DAY}) + to_microseconds({quoted} % {DAY}) as {quoted}"
    if pa.types.is_float16(kind):
        return column.cast(pa.float32()), quoted
    if pa.types.is_null(kind):
        return column.cast(pa.string()), quoted
    if pa.types.is_timestamp(kind) and kind.tz:
        # This fails for a finer value, which SQL would cut off.
        return column.cast(pa.timestamp("us", kind.tz)), quoted
    if _lacks_type(kind):
        raise TypeError(f"the column {name} has the type {kind}, which SQL lacks; convert it first")
    return column, quoted


def _lacks_type(kind: pa.DataType) -> bool:
    """Parquet would store these as plain numbers, or SQL would round them."""
    if isinstance(kind, pa.BaseExtensionType):
        return bool(kind.extension_name == "pandas.period") or _lacks_type(kind.storage_type)
    if pa.types.is_duration(kind) or (pa.types.is_decimal(kind) and kind.precision > 38):
        return True
    return any(_lacks_type(kind.field(i).type) for i in range(kind.num_fields))


def read_result(path: Path, columns: list[dict[str, str]]) -> pa.Table:
    with pq.ParquetFile(path) as file:
        table = file.read()
    arrays = [_interval(array) if column["type"] == "INTERVAL" else array for array, column in zip(table.columns, columns)]
    return pa.table(arrays, names=[column["name"] for column in columns])


def _interval(parts: pa.ChunkedArray) -> pa.ChunkedArray:
    """Only an interval without months has a fixed length."""
    months, days, microseconds = parts.flatten()
    if not pc.any(pc.not_equal(months, 0)).as_py():
        return pc.add_checked(pc.multiply_checked(days, DAY), microseconds).cast(pa.duration("us"))
    values = [part and (part["months"], part["days"], 1000 * part["microseconds"]) for part in parts.to_pylist()]
    return pa.chunked_array([pa.array(values, pa.month_day_nano_interval())])
