"""Records what a function returns, so that another attempt can give it to its writer as if it had made the call itself."""
from __future__ import annotations

import pickle
from typing import Any, BinaryIO, Callable

import pyarrow as pa

from .failures import Refusal
from .writer import Collector, TableWriter, naming_column

# The estimated size of the rows that are pickled together.
ROWS_BYTES = 1 << 20


class Recorder(Collector):
    """Without a file, it passes everything straight to the writer."""

    def __init__(self, writer: TableWriter, file: BinaryIO | None) -> None:
        super().__init__()
        self._writer = writer
        self._file = file
        self._rows: list[tuple[dict[str, Any], int]] = []
        self._bytes = 0

    def put_row(self, row: dict[str, Any], size: int) -> None:
        self._rows.append((row, size))
        self._bytes += size
        if self._bytes >= ROWS_BYTES:
            self.flush()

    def put_columns(self, columns: list[tuple[str, Any]]) -> None:
        self.flush([(name, _compact(name, values)) for name, values in columns])

    def flush(self, columns: list[tuple[str, Any]] | None = None) -> None:
        rows, self._rows, self._bytes = self._rows, [], 0
        if not self._file:
            _write(self._writer, rows, columns)
        elif rows or columns:
            try:
                _Pickler(self._file, 5).dump((rows, columns))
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


def _write(writer: TableWriter, rows: list[tuple[dict[str, Any], int]], columns: list[tuple[str, Any]] | None) -> None:
    for row, size in rows:
        writer.put_row(row, size)
    if columns:
        writer.put_columns(columns)


def _compact(name: str, values: object) -> object:
    """A slice of an array would be pickled with all its buffers."""
    with naming_column(name):
        return values if isinstance(values, list) else pa.concat_arrays([values])


class _Pickler(pickle.Pickler):
    def reducer_override(self, value: object) -> tuple[Any, ...]:
        """A subclass, such as a text of an HTML parser, may refer to much more than its value."""
        base: Any = next((each for each in (str, bytes, int, float) if isinstance(value, each)), None)
        return (base, base.__getnewargs__(value)) if base else NotImplemented
