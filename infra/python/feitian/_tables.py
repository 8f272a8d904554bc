"""Turns the results of queries into Arrow tables."""

from __future__ import annotations

from pathlib import Path

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq

# In microseconds.
DAY = 86_400_000_000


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
