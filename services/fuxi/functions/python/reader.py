"""Reads a function's input. The runner fetches it in pieces: local Parquet files, each with the range of rows to read."""
import collections
import contextlib
import functools
import json
import os

import pyarrow as pa
import pyarrow.parquet as pq

from . import intervals
from .columns import HUGE_INTEGER, WIDE_INTEGER, stored_type, try_cast
from .failures import Refusal
from .frames import rows_within
from .originals import Originals
from .writer import naming_column

READ_ROWS_MAX = 65_536
READ_BYTES_MAX = 16 << 20
FILE_BUFFER_BYTES = 1 << 20
SAMPLE_ROWS = 64
VALUE_TEXT_MAX = 10_000
# The runner writes the descriptions of the table's original types to this file, one on each line.
ORIGINALS_FILE = 'originals'


class TableReader:
    def __init__(self, directory, columns, next_piece):
        self._directory = directory
        self.columns = columns
        self._next_piece = next_piece
        fields = []
        for column in columns:
            with naming_column(column['name']):
                fields.append((column['name'], stored_type(column['type'], WIDE_INTEGER)))
        self._schema = pa.schema(fields)
        # For `between`: the batches still to read, those in memory, and the first row of these.
        self._unread, self._held, self._first = None, collections.deque(), 0

    def whole(self):
        return self._table(list(self._read(READ_ROWS_MAX, READ_BYTES_MAX)))

    def empty(self):
        return self._table([])

    def from_rows(self, rows):
        return pa.Table.from_pylist(rows, self._schema)

    def batches(self, rows_max, bytes_max):
        return self._regroup(self._read(min(rows_max, READ_ROWS_MAX), min(bytes_max, READ_BYTES_MAX)), rows_max, bytes_max)

    def between(self, start, end, keeps_from, rows_max, bytes_max):
        """The batches of a range of rows. No later range begins before `keeps_from`."""
        self._unread = self._unread or self._read(READ_ROWS_MAX, min(bytes_max, READ_BYTES_MAX))
        return self._regroup(self._slices(start, end, keeps_from), rows_max, bytes_max)

    def _slices(self, start, end, keeps_from):
        position, index = self._first, 0
        while position < end:
            if index == len(self._held):
                self._held.append(next(self._unread))
            batch = self._held[index]
            first, position = position, position + batch.num_rows
            if position <= keeps_from:
                self._held.popleft()
                self._first = position
            else:
                index += 1
            if position > start:
                yield batch.slice(max(0, start - first), min(position, end) - max(start, first))

    def _regroup(self, batches, rows_max, bytes_max):
        waiting, rows, size = [], 0, 0
        for batch in batches:
            while batch.num_rows > 0:
                part = batch.slice(0, min(rows_max - rows, rows_within(bytes_max - size, batch.num_rows, batch.nbytes)))
                batch = batch.slice(part.num_rows)
                waiting.append(part)
                rows, size = rows + part.num_rows, size + part.nbytes
                if batch.num_rows > 0 or rows >= rows_max or size >= bytes_max:
                    yield self._table(waiting)
                    waiting, rows, size = [], 0, 0
        if waiting:
            yield self._table(waiting)

    def _read(self, rows_max, bytes_max):
        for piece in iter(self._next_piece, None):
            try:
                yield from self._read_piece(piece, rows_max, bytes_max)
            except (pa.ArrowInvalid, pa.ArrowNotImplementedError, OSError) as error:
                raise Refusal(f"{piece['source']} can't be read: {error}", 'InputCorrupt') from None

    def _read_piece(self, piece, rows_max, bytes_max):
        path = os.path.join(self._directory, piece['file'])
        with pq.ParquetFile(path, buffer_size=FILE_BUFFER_BYTES, pre_buffer=False, coerce_int96_timestamp_unit='us') as file:
            skip, left = piece['skip'], piece['rows']
            for batch in file.iter_batches(min(rows_max, _rows_to_read(file, bytes_max)), use_threads=pa.cpu_count() > 1):
                if piece.get('deleted'):
                    batch = batch.filter(_inverted(batch[piece['deleted']]))
                part = batch.slice(min(skip, batch.num_rows), left)
                skip, left = max(0, skip - batch.num_rows), left - part.num_rows
                if part.num_rows > 0:
                    yield self._conform(part, piece['source'])
                if left == 0:
                    return
        if left > 0:
            raise Refusal(f"{piece['source']} has fewer rows than its footer says", 'InputCorrupt')

    def _conform(self, batch, source):
        """Gives a batch the table's columns and types. A file may lack columns, or have narrower types."""
        stored = {name.lower(): array for name, array in zip(batch.schema.names, batch.columns)}
        arrays = []
        for column, field in zip(self.columns, self._schema):
            array = stored.get(column.get('key', field.name).lower())
            if array is None or array.null_count == len(array):
                arrays.append(pa.nulls(batch.num_rows, field.type))
            elif (cast := try_cast(array, field.type)) is not None:
                arrays.append(cast)
            else:
                raise Refusal(f'the column "{field.name}" of {source} has the type {array.type}, and {field.type} would change its values; cast it in SQL')
        return pa.RecordBatch.from_arrays(arrays, schema=self._schema)

    @functools.cached_property
    def _originals(self):
        """They are read late, because the function's module may register extension types."""
        originals = Originals()
        with contextlib.suppress(FileNotFoundError), open(os.path.join(self._directory, ORIGINALS_FILE), encoding='utf-8') as file:
            for line in file:
                originals.add_description(line)
        return originals

    def _table(self, batches):
        table = self._originals.restore(pa.Table.from_batches(batches, self._schema))
        for index, column in enumerate(self.columns):
            if table[index].type == self._schema[index].type and (natural := _natural(table[index], column['type'])) is not None:
                table = table.set_column(index, column['name'], natural)
        return table


def row_as_json(table):
    """Values that JSON lacks become text, and long ones are cut."""

    def plain(column):
        try:
            text = json.dumps(column[0].as_py(), default=str, ensure_ascii=False)
        except (ValueError, OverflowError):  # Python lacks this date or time.
            text = json.dumps(column.chunk(0).to_string(skip_new_lines=True).strip('[]'))
        return json.loads(text, parse_constant=str) if len(text) <= VALUE_TEXT_MAX else f'{text[:VALUE_TEXT_MAX]}…'

    return json.dumps(dict(zip(table.column_names, map(plain, table.columns))), ensure_ascii=False, separators=(',', ':'))


def _inverted(mask):
    import pyarrow.compute as pc  # Loading it takes time, and few inputs need it.

    return pc.invert(mask)


def _rows_to_read(file, bytes_max):
    """Estimates how many rows fit. The footer's sizes are too low for long values in a dictionary, so a few rows are sampled too."""
    groups = [file.metadata.row_group(index) for index in range(file.num_row_groups)]
    sizes = [(group.num_rows, group.total_byte_size) for group in groups if group.num_rows > 0]
    rows = min((rows_within(bytes_max, *size) for size in sizes), default=1)
    if min(rows, file.metadata.num_rows) <= SAMPLE_ROWS:
        return rows
    return min(rows, rows_within(bytes_max, 1, _sampled_row_bytes(file, next(group for group in groups if group.num_rows > 0))))


def _sampled_row_bytes(file, group):
    """Plain text has its true size in the footer. It is not sampled, since that would decompress its first page twice, which can be a whole group."""
    chunks = [group.column(index) for index in range(group.num_columns)]
    plain = {chunk.path_in_schema: chunk.total_uncompressed_size for chunk in chunks if _is_plain_text(chunk)}
    others = [chunk.path_in_schema for chunk in chunks if chunk.path_in_schema not in plain]
    sample = next(file.iter_batches(SAMPLE_ROWS, columns=others, use_threads=False))
    return sum(plain.values()) // group.num_rows + sample.nbytes // sample.num_rows


def _is_plain_text(chunk):
    return chunk.physical_type == 'BYTE_ARRAY' and '.' not in chunk.path_in_schema and set(chunk.encodings) <= {'PLAIN', 'RLE', 'BIT_PACKED'}


def _natural(column, column_type):
    """The column in a more convenient type, or None. Few libraries know decimals of 256 bits, so a UHUGEINT keeps them only for 39 digits."""
    convert = NATURAL_TYPES.get(column_type.get('name'))
    if convert and (natural := convert(column)) is not None:
        return natural
    narrow = stored_type(column_type, HUGE_INTEGER)
    return None if narrow == column.type else try_cast(column, narrow)


def _durations(column):
    try:
        return intervals.from_texts(column, pa.duration('us'))
    except (ValueError, OverflowError):
        return None


def _integers(column):
    return try_cast(column, pa.int64())


# Conversions to more convenient types than the stored ones. Each returns None if a value would change.
NATURAL_TYPES = {'HUGEINT': _integers, 'UHUGEINT': _integers, 'INTERVAL': _durations}
