"""Reads and writes the entry `pandas` of a schema's metadata, from which `to_pandas` restores dtypes and the index."""
from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

Metadata = dict[bytes, bytes]

KEY = b'pandas'
EMPTY = b'{"index_columns": [], "column_indexes": [], "columns": []}'


def dtypes_of(metadata: Metadata) -> dict[str, str]:
    return {_name_of(column): column['numpy_type'] for column in _parse(metadata)['columns']}


def with_dtypes(metadata: Metadata, dtypes: Mapping[str, str]) -> Metadata:
    """Every other column gets the default dtype of its Arrow type."""
    if KEY not in metadata and not dtypes:
        return metadata
    pandas = _parse(metadata)
    columns = {_name_of(column): column for column in pandas['columns']}
    for name in {**columns, **dtypes}:
        column = columns.setdefault(name, {'name': name, 'field_name': name})
        if name not in dtypes or column.get('numpy_type') != dtypes[name]:
            column.update(pandas_type='object', numpy_type=dtypes.get(name, 'object'), metadata=None)
    return {**metadata, KEY: json.dumps({**pandas, 'columns': list(columns.values())}).encode()}


def without_row_numbers(metadata: Metadata) -> Metadata:
    """Removes the default index. It has the number of rows, which would make the metadata of all batches differ."""
    return _with_index(metadata, [each for each in _index_of(metadata) if not _is_row_numbers(each)])


def merge(first: Metadata, later: Metadata) -> Metadata:
    """The first value of a key counts, as in `concat_tables`. A RangeIndex is in no column, so it holds only for its own batch."""
    if first == later or not first:
        return later
    return _with_index({**later, **first}, [each for each in _index_of(first) if each in _index_of(later)])


def _is_row_numbers(level: str | dict[str, Any]) -> bool:
    return isinstance(level, dict) and (level['name'], level['start'], level['step']) == (None, 0, 1)


def _index_of(metadata: Metadata) -> list[Any]:
    return list(_parse(metadata)['index_columns'])


def _with_index(metadata: Metadata, levels: list[Any]) -> Metadata:
    return {**metadata, KEY: json.dumps({**_parse(metadata), 'index_columns': levels}).encode()} if KEY in metadata else metadata


def _parse(metadata: Metadata) -> dict[str, Any]:
    return {**json.loads(EMPTY), **json.loads(metadata.get(KEY, EMPTY))}


def _name_of(column: dict[str, Any]) -> str:
    return str(column.get('field_name', column['name']))
