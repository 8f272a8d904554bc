"""Records what a function returns, so that another attempt can give it to its writer as if it had made the call itself."""
from __future__ import annotations

import pickle
from collections.abc import Sequence
from typing import Any, BinaryIO, Callable

import pyarrow as pa

from .failures import Refusal
from .writer import NO_SCHEMA, Collector, TableWriter, naming_column

# The estimated size of the rows that are pickled together.
ROWS_BYTES = 1 << 20

Rows = list[tuple[dict[str, Any], int]]
Columns = list[tuple[str, Any]]


class Recorder(Collector):
    """Without a file, it passes everything straight to the writer."""

    def __init__(self, writer: TableWriter, file: BinaryIO | None) -> None:
        super().__init__()
        self._writer = writer
        self._file = file
        self._rows: Rows = []
        self._bytes = 0
        self._warnings: set[str] = set()

    def put_row(self, row: dict[str, Any], size: int) -> None:
        self._rows.append((row, size))
        self._bytes += size
        if self._bytes >= ROWS_BYTES:
            self.flush()

    def put_columns(self, columns: Columns, schema: pa.Schema) -> None:
        self.flush([(name, _compact(name, values)) for name, values in columns], schema)

    def warn(self, message: str) -> None:
        self._warnings.add(message)

    def flush(self, columns: Columns | None = None, schema: pa.Schema = NO_SCHEMA) -> None:
        rows, self._rows, self._bytes = self._rows, [], 0
        entry = (rows, columns, schema, sorted(self._warnings))
        if not self._file:
            _write(self._writer, *entry)
        elif rows or columns:
            try:
                _Pickler(self._file, 5).dump(entry)
                self._file.flush()  # A process that the function forks would write the buffer again.
            except (pickle.PicklingError, AttributeError, TypeError) as error:
                raise Refusal(f"a value of the result can't be saved ({error}); convert it to a built-in type") from None


def replay(file: BinaryIO, end: int, writer: TableWriter, load_function: Callable[[], object]) -> None:
    while (offset := file.tell()) < end:
        try:
            entry = pickle.load(file)
        except ImportError:
            load_function()  # A value has a class of the project.
            file.seek(offset)
            entry = pickle.load(file)
        _write(writer, *entry)


def _write(writer: TableWriter, rows: Rows, columns: Columns | None, schema: pa.Schema = NO_SCHEMA, warnings: Sequence[str] = ()) -> None:
    """The records of version 0.3 have only rows and columns."""
    for message in warnings:
        writer.warn(message)
    for row, size in rows:
        writer.put_row(row, size)
    if columns:
        writer.put_columns(columns, schema)


def _compact(name: str, values: object) -> object:
    """A slice of an array would be pickled with all its buffers."""
    with naming_column(name):
        return values if isinstance(values, list) else pa.concat_arrays([values])


class _Pickler(pickle.Pickler):
    def reducer_override(self, value: object) -> tuple[Any, ...]:
        """A subclass, such as a text of an HTML parser, may refer to much more than its value."""
        base: Any = next((each for each in (str, bytes, int, float) if isinstance(value, each)), None)
        return (base, base.__getnewargs__(value)) if base else NotImplemented
