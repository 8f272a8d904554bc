"""With `cache.by`, each row that a call returns must have a key of its batch. Otherwise a later run would keep or drop it by mistake."""
from __future__ import annotations

import uuid
from collections.abc import Mapping, Sequence
from typing import Any

import pyarrow as pa

from .failures import Refusal
from .recorder import Recorder
from .typed import untyped
from .writer import NO_SCHEMA, Collector, TableWriter


class KeyCheck(Collector):
    """Checks the rows, and passes them on to `collector`."""

    def __init__(self, collector: Recorder | TableWriter, key: Sequence[str], batch: pa.Table) -> None:
        super().__init__()
        self._collector = collector
        self._key = key
        self._expected = set(self._keys_of({name: batch[name] for name in key}))

    def put_row(self, row: dict[str, Any], size: int) -> None:
        self._check({name: [row[name]] for name in self._key if name in row})
        self._collector.put_row(row, size)

    def put_columns(self, columns: list[tuple[str, Any]], schema: pa.Schema = NO_SCHEMA) -> None:
        if len(columns[0][1]) > 0:
            self._check(dict(columns))
        self._collector.put_columns(columns, schema)

    def warn(self, message: str) -> None:
        self._collector.warn(message)

    def _check(self, columns: Mapping[str, Any]) -> None:
        for name in self._key:
            if name not in columns:
                raise Refusal(f'the function returned a row without the column "{name}", which "cache.by" needs in each row')
        for key in self._keys_of(columns):
            if key not in self._expected:
                shown = ', '.join(f'{name} = {value!r}' for name, value in zip(self._key, key))  # noqa: B905
                raise Refusal(f'the function returned a row with {shown}, but its batch has no such key; with "cache.by", a row keeps the key that it was made from')

    def _keys_of(self, columns: Mapping[str, Any]) -> list[tuple[object, ...]]:
        lists = (untyped(values) if isinstance(values, list) else values.to_pylist() for values in (columns[name] for name in self._key))
        return list(zip(*(map(_comparable, values) for values in lists)))  # noqa: B905


def _comparable(value: object) -> object:
    """pandas has NaN for a missing value. A UUID may come back as text, and a collection can't be hashed."""
    if isinstance(value, (uuid.UUID, list, dict, set, bytearray)):
        return str(value)
    return None if value != value else value
