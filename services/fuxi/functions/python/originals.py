"""
The original types of a table: what its columns were in Arrow and pandas, before they were converted to the types of SQL. The writer
collects them from all batches, and describes them in its file's footer. The next function's reader merges the descriptions of all files by
the same rules, so that every batch in every instance gets the same types (see ../original-types.ts).
"""
from __future__ import annotations

import base64
import contextlib
import importlib
import json
from dataclasses import dataclass, field
from typing import Any

import pyarrow as pa

from . import metadata as pandas_metadata
from .unify import AS_STORED, common_type, is_as_stored
from .categories import Categories, Path
from .metadata import Metadata
from .restore import restore

FOOTER_KEY = 'feitian.originals'
# The limit for the categories of all columns of one file. Every reader of the file loads its footer.
CATEGORIES_MIB_MAX = 16


@dataclass
class Original:
    """The original type of one column."""

    arrow: pa.Field
    has_values: bool = True
    dtype: str | None = None
    categories: dict[Path, Categories] = field(default_factory=dict)

    def merge(self, other: Original) -> Original:
        """A batch without values changes no other batch's type, since its own is often a library's default."""
        a, b = self.arrow, other.arrow
        if a.type != b.type and not (self.has_values and other.has_values):
            return other if other.has_values or pa.types.is_null(a.type) else self
        for path, categories in other.categories.items():
            self.categories.setdefault(path, categories).add(categories)
        metadata = a.metadata if a.metadata == b.metadata else None
        arrow = pa.field(a.name, common_type(a.type, b.type), a.nullable or b.nullable, metadata)
        dtypes = {each.dtype for each in (self, other) if each.has_values} or {self.dtype}
        dtype = dtypes.pop() if len(dtypes) == 1 and a.type == b.type else None
        return Original(arrow, self.has_values or other.has_values, dtype, {} if arrow.type == AS_STORED else self.categories)

    def is_plain(self, stored: pa.DataType) -> bool:
        return is_as_stored(self.arrow.type, stored) and self.arrow.nullable and not self.arrow.metadata and not self.dtype

    def categories_bytes(self) -> int:
        return sum(each.size_bytes for each in self.categories.values())


class Originals:
    def __init__(self) -> None:
        self._columns: dict[str, Original] = {}
        self._metadata: Metadata = {}
        self._has_rows = False

    def add(self, column: Original) -> None:
        name = column.arrow.name
        self._columns[name] = self._columns[name].merge(column) if name in self._columns else column

    def add_metadata(self, metadata: Metadata, has_rows: bool) -> None:
        if has_rows >= self._has_rows:
            earlier = self._metadata if has_rows == self._has_rows else {}
            self._metadata, self._has_rows = pandas_metadata.merge(earlier, pandas_metadata.without_row_numbers(metadata)), has_rows

    def limit_categories(self) -> list[str]:
        """Returns the names of the columns that have lost theirs."""
        names = []
        while sum(each.categories_bytes() for each in self._columns.values()) > CATEGORIES_MIB_MAX << 20:
            names.append(max(self._columns.values(), key=Original.categories_bytes).arrow.name)
            self._columns[names[-1]] = _plain(names[-1])
        return names

    def describe(self, stored: pa.Schema) -> str | None:
        """None if the stored types say everything."""
        columns = {name: _describe(each) for name, each in self._columns.items() if not each.is_plain(stored.field(name).type)}
        if not columns and not self._metadata:
            return None
        plain = [name for name, each in self._columns.items() if each.has_values and name not in columns]
        metadata = {key.decode('latin1'): value.decode('latin1') for key, value in self._metadata.items()}
        return json.dumps({'columns': columns, 'plain': plain, 'metadata': metadata, 'hasRows': self._has_rows})

    def add_description(self, text: str) -> None:
        description = json.loads(text)
        for name in description['plain']:
            self.add(_plain(name))
        for name, column in description.get('columns', {}).items():
            self.add(_parse(name, column))
        if metadata := description.get('metadata'):
            self.add_metadata({key.encode('latin1'): value.encode('latin1') for key, value in metadata.items()}, description['hasRows'])

    def restore(self, table: pa.Table) -> pa.Table:
        """A column stays as it is stored if its values don't fit, as when another batch has empty lists in the place of vectors."""
        if not self._columns and not self._metadata:
            return table
        fields, columns, dtypes = list(table.schema), table.columns, {}
        for index, name in enumerate(table.column_names):
            original = self._columns.get(name) or _plain(name)
            with contextlib.suppress(ValueError, OverflowError, pa.ArrowNotImplementedError, pa.ArrowTypeError):
                column = columns[index] = _restore_column(columns[index], original)
                fields[index] = original.arrow.with_type(column.type).with_nullable(original.arrow.nullable or column.null_count > 0)
                if original.dtype:
                    dtypes[name] = original.dtype
        return pa.Table.from_arrays(columns, schema=pa.schema(fields, pandas_metadata.with_dtypes(self._metadata, dtypes) or None))


def _plain(name: str) -> Original:
    return Original(pa.field(name, AS_STORED))


def _restore_column(column: pa.ChunkedArray, original: Original) -> pa.ChunkedArray:
    if is_as_stored(original.arrow.type, column.type):
        return column
    # An empty column needs a chunk for its categories. A slice of a nested array would convert the items of all its neighbours.
    chunks = (pa.concat_arrays([each]) if each.type.num_fields else each for each in column.chunks or [pa.nulls(0, column.type)])
    return pa.chunked_array([restore(chunk, original.arrow.type, original.categories) for chunk in chunks])


def _describe(column: Original) -> dict[str, Any]:
    joined = [(path, *each.joined()) for path, each in column.categories.items()]
    categories = [(path, _encode(pa.table({'values': values})), has_order) for path, values, has_order in joined]
    arrow = _encode(pa.Table.from_batches([], pa.schema([column.arrow])))
    return {'arrow': arrow, 'hasValues': column.has_values, 'dtype': column.dtype, 'categories': categories}


def _parse(name: str, column: dict[str, Any]) -> Original:
    try:
        arrow = _decode(column['arrow']).field(0)
        categories = {tuple(path): Categories(_only_array(_decode(text)), has_order) for path, text, has_order in column['categories']}
    except (pa.ArrowInvalid, pa.ArrowNotImplementedError, TypeError):  # This task's pyarrow does not know the type.
        return _plain(name)
    return Original(arrow, column['hasValues'], column['dtype'], categories)


def _only_array(table: pa.Table) -> pa.Array:
    return table[0].chunk(0) if table.num_rows else pa.nulls(0, table[0].type)


def _encode(table: pa.Table) -> str:
    sink = pa.BufferOutputStream()
    with pa.ipc.new_stream(sink, table.schema) as writer:
        writer.write_table(table)
    return base64.b64encode(sink.getvalue()).decode()


def _decode(text: str) -> pa.Table:
    with contextlib.suppress(ImportError):
        importlib.import_module('pandas.core.arrays.arrow.extension_types')  # It registers periods and intervals.
    return pa.ipc.open_stream(base64.b64decode(text)).read_all()
