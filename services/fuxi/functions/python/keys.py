"""With `cache.by`, each row that a call returns must have a key of its batch. Otherwise a later run would keep or drop it by mistake."""
from __future__ import annotations

import uuid
from collections.abc import Mapping, Sequence
from typing import Any

import pyarrow as pa

from .failures import Refusal
from .recorder import Recorder
from .typed import Typed, untyped
from .writer import NO_SCHEMA, Collector, TableWriter

EXACT_BELOW = {pa.float16(): 2**11, pa.float32(): 2**24, pa.float64(): 2**53}
PANDAS_ADVICE = 'pandas does that to integers with nulls, unless it gets to_pandas(types_mapper=pandas.ArrowDtype)'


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
            if _may_be_rounded(columns[name]):
                raise Refusal(f'the function returned the key "{name}" as floats, which may have rounded it; {PANDAS_ADVICE}')
        for key in self._keys_of(columns):
            if key not in self._expected:
                example = f', such as {self._show(next(iter(self._expected)))}' if self._expected else ''
                raise Refusal(f'the function returned a row with {self._show(key)}, but with "cache.by" it needs a key of its batch{example}')

    def _show(self, key: tuple[object, ...]) -> str:
        return ', '.join(f'{name} = {value!r}' for name, value in zip(self._key, key))  # noqa: B905

    def _keys_of(self, columns: Mapping[str, Any]) -> list[tuple[object, ...]]:
        lists = (untyped(values) if isinstance(values, list) else values.to_pylist() for values in (columns[name] for name in self._key))
        return list(zip(*(map(_comparable, values) for values in lists)))  # noqa: B905


def _may_be_rounded(values: list[Any] | pa.Array) -> bool:
    """A rounded key can equal another one of the batch."""
    if isinstance(values, list):
        typed = [(each.value, each.type) if type(each) is Typed else (each, pa.float64()) for each in values]
    else:
        typed = [(each, values.type) for each in values.to_pylist()] if pa.types.is_floating(values.type) else []
    floats = ((value, EXACT_BELOW.get(kind, 0)) for value, kind in typed if isinstance(value, float) and value == value)
    return any(abs(value) >= limit or not value.is_integer() for value, limit in floats)


def _comparable(value: object) -> object:
    """pandas has NaN for a missing value. A UUID may come back as text, and a collection can't be hashed."""
    if isinstance(value, (uuid.UUID, list, dict, set, bytearray)):
        return str(value)
    return None if value != value else value
