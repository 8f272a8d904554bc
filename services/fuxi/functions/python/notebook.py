"""
Converts the data of `cluster.write` as the result of a function. The Python package (infra/python) imports this file from the installation that its
command belongs to. pip keeps a copy of that package, which may be older, so `write_segments` must keep its signature.
"""
from __future__ import annotations

import contextlib
import sys
from collections.abc import Mapping
from typing import Any

import pyarrow as pa

from . import arrays
from .columns import NULL
from .failures import Refusal
from .frames import is_left_out
from .objects import without_missing
from .records import fields_of
from .results import add_result, is_collection
from .writer import TableWriter, naming_column

# A dictionary of columns is converted in slices, which keeps the offsets of strings and lists within 32 bits.
SLICE_ROWS = 1 << 16
INDEX_LEFT_OUT = (
    'the index has integers and no name, so it is not written; '
    'if it holds data, name it with rename_axis, and otherwise drop it with reset_index(drop=True)'
)


class RefusedData(TypeError, ValueError):
    """Callers catch either of its bases."""


def write_segments(data: object, directory: str, settings: Mapping[str, Any]) -> tuple[list[str], list[str]]:
    """Returns the names of the files, in the order of their rows, and warnings. `settings` come from ../python-conversion.ts."""
    arrays.TEXT_PATTERNS.update(settings['textPatterns'])
    writer = NotebookWriter(directory, [], settings['metadataKey'])
    try:
        if isinstance(data, Mapping) and data and all(map(_is_column, data.values())):
            _add_columns(data, writer)
        else:
            add_result(data, writer, lambda _rows: None)
        return [segment['file'] for segment in writer.close()], writer.warnings
    except Refusal as refusal:
        raise RefusedData(str(refusal).replace('the function returned', 'write got')) from None


class NotebookWriter(TableWriter):
    """Also takes the tables of other libraries that export Arrow, such as DuckDB."""

    def add(self, value: Any) -> bool:  # noqa: ANN401
        if _loses_index(value):
            self.warn(INDEX_LEFT_OUT)
        return bool(super().add(value) or super().add(_exported_table(value)))


def _exported_table(value: Any) -> pa.Table | None:  # noqa: ANN401
    if any(hasattr(value, name) for name in ('to_arrow', '__arrow_c_stream__', '__arrow_c_array__')):
        exported = value.to_arrow() if hasattr(value, 'to_arrow') else value
        with contextlib.suppress(TypeError, ValueError):  # It is a single column.
            return pa.table(exported)
    return None


def _loses_index(value: Any) -> bool:  # noqa: ANN401
    """The labels of a filtered frame can't be told from years or ids. Only those that could number its own rows are certainly no data."""
    pandas = sys.modules.get('pandas')
    if not pandas or not isinstance(value, (pandas.DataFrame, pandas.Series)) or len(value) == 0:
        return False
    levels = [value.index.get_level_values(number) for number in range(value.index.nlevels)]
    return any(level.hasnans or level.min() < 0 or level.max() >= len(value) for level in levels if is_left_out(level, pandas))


def _is_column(value: object) -> bool:
    is_scalar = isinstance(value, (bytearray, memoryview, pa.Scalar)) or getattr(value, 'shape', None) == ()
    return is_collection(value) and not is_scalar and fields_of(value) is None


def _add_columns(data: Mapping[str, object], writer: TableWriter) -> None:
    """A function's dictionary is always one row. Here it is a table, as for `pyarrow.table`."""
    columns = {}
    for name, values in data.items():
        with naming_column(name):
            columns[name] = _as_column(values)
    lengths = {name: len(values) for name, values in columns.items()}
    count = max(lengths.values())
    if min(lengths.values()) < count:
        raise Refusal(f'the columns have different lengths: {lengths}; for one row, pass [dictionary]')
    for start in range(0, max(1, count), SLICE_ROWS):
        writer.add_columns([(name, _slice(values, start)) for name, values in columns.items()])


def _as_column(values: Any) -> Any:  # noqa: ANN401
    """Returns an array of Arrow, a Series of pandas, or a list."""
    pandas = sys.modules.get('pandas')
    numpy = sys.modules.get('numpy')
    if isinstance(values, (pa.Array, pa.ChunkedArray)):
        return values
    if pandas and isinstance(values, (pandas.Series, pandas.Index, pandas.api.extensions.ExtensionArray)):
        return pandas.Series(values)
    if numpy and isinstance(values, numpy.ndarray) and values.ndim == 1 and values.dtype != object:
        return pa.array(values)
    if hasattr(values, 'to_arrow'):
        return values.to_arrow()
    return without_missing(list(values), NULL)


def _slice(column: Any, start: int) -> object:  # noqa: ANN401
    part = getattr(column, 'iloc', column)[start : start + SLICE_ROWS]
    return part.combine_chunks() if isinstance(part, pa.ChunkedArray) else part
