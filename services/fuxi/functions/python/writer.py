"""
Writes what a function returns to Parquet files, called segments. A new segment begins whenever a column or a type changes, and the runner merges
them. So rows stream to disk, although the final columns are known only at the end.
"""
import contextlib
import functools
import json
import os
from collections.abc import Mapping

import pyarrow as pa
import pyarrow.parquet as pq

from .arrays import from_array
from .categories import Categories, dictionaries_in
from .columns import NULL, Unsupported, leaves_of, nulls, scalar, shown_type, stored_type, try_cast
from .failures import Refusal
from .footer import mark_times_as_local
from .frames import batches_of, is_dictionary_of_columns, rows_within, series_values
from .objects import SMALL_TYPES, VALUE_BYTES, Snapshots, from_objects, without_missing
from .originals import CATEGORIES_MIB_MAX, FOOTER_KEY, Original, Originals
from .metadata import dtypes_of
from .typed import type_of_values

# The estimated size of the dictionaries that are converted together.
ROWS_BYTES = 16 << 20
# Smaller batches are collected into one row group, and larger ones are split.
GROUP_BYTES_MIN = 4 << 20
GROUP_BYTES_MAX = 32 << 20
WAITING_BATCHES_MAX = 1000
WRITER_OPTIONS = {
    # A third smaller than Snappy for a tenth more time, which pays because each byte is uploaded to several replicas.
    'compression': 'zstd',
    'compression_level': 1,
    # A column falls back to plain encoding when its dictionary reaches this size. Hashing many distinct values would double the time.
    'dictionary_pagesize_limit': 64 << 10,
    'store_schema': False,
}
IMMUTABLE_TYPES = SMALL_TYPES | {str, bytes}
NO_SCHEMA = pa.schema([])
ONE_ROW = 'a dictionary of equally long arrays is one row; return pyarrow.table(dictionary) for a row of each item, or [dictionary] for one row'


@contextlib.contextmanager
def naming_column(name):
    try:
        yield
    except Unsupported as error:
        raise Refusal(f'the column "{name}" has {error}') from None
    except (RecursionError, pa.ArrowInvalid, pa.ArrowTypeError, pa.ArrowNotImplementedError, OverflowError, UnicodeError) as error:
        raise Refusal(f'the column "{name}" has values that SQL can\'t hold ({error}); convert them, for example to str') from None


class Collector:
    """Takes what a function returns, and passes it on as plain values and Arrow arrays, to `put_row`, `put_columns` and `warn` of a subclass."""

    def __init__(self):
        self._snapshots = Snapshots()

    def add_row(self, row):
        copy = dict(row)
        size, self._snapshots.bytes = VALUE_BYTES * (len(copy) + 1), 0
        for name, value in row.items():
            kind = type(value)
            if kind is str:
                size += len(value)
            elif kind not in SMALL_TYPES:
                try:
                    copy[name] = self._snapshots.copy(value)
                except (Unsupported, RecursionError):
                    with naming_column(name):  # Entering it for every value would be slow.
                        raise
        self.put_row(copy, size + self._snapshots.bytes)

    def add(self, value):
        """Adds a row or a table. Returns False for any other value."""
        if isinstance(value, Mapping):
            if is_dictionary_of_columns(value):
                self.warn(ONE_ROW)
            self.add_row(value)
            return True
        batches = batches_of(value)
        if batches is None:
            return False
        for columns, schema in batches:
            if columns:
                self.add_columns(columns, schema)
        return True

    def add_columns(self, columns, schema=NO_SCHEMA):
        """Takes pairs of a name and an Arrow array, a pandas Series or a list."""
        self.put_columns([(name, self._plain(name, values)) for name, values in columns], schema)

    def _plain(self, name, values):
        with naming_column(name):
            values = values if isinstance(values, (pa.Array, list)) else series_values(values)
            if not isinstance(values, list):
                return values
            return list(values) if set(map(type, values)) <= IMMUTABLE_TYPES else self._snapshots.copy(values)


class TableWriter(Collector):
    def __init__(self, directory, input_columns, metadata_key, readers=()):
        """`readers` are those of all input tables."""
        super().__init__()
        self.warnings = []
        self._readers = readers
        self._originals = Originals()
        self._directory = directory
        self._input_types = {column['name']: column['type'] for column in input_columns}
        self._metadata_key = metadata_key
        # The types that earlier values have shown, by column. A batch without values must not change those of others.
        self._shown_types = {}
        self._rows = []
        self._rows_bytes = 0
        self._segment = None
        self._segments = []
        # Empty dictionaries that came before any column was known.
        self._empty_rows = 0

    @property
    def path(self):
        """The file that is being written."""
        return self._segment and self._segment.path

    def put_row(self, row, size):
        self._rows.append(row)
        self._rows_bytes += size
        if self._rows_bytes >= ROWS_BYTES:
            self._flush_rows()

    def put_columns(self, columns, schema=NO_SCHEMA):
        self._flush_rows()
        self._add_batch(columns, len(columns[0][1]), schema)

    def warn(self, message):
        if message not in self.warnings:
            self.warnings.append(message)

    def close(self):
        """Returns the segments, for the runner. The last one describes the original types of all."""
        self._flush_rows()
        if self._empty_rows:
            raise Refusal('the function returned only empty dictionaries, but a table needs a column')
        if self._segment and (description := self._originals.describe(self._segment.schema)):
            self._segment.add_metadata(FOOTER_KEY, description)
        self._end_segment()
        return self._segments

    def _flush_rows(self):
        rows, self._rows, self._rows_bytes = self._rows, [], 0
        if rows:
            names = list(rows[0])
            if len(set().union(*rows)) > len(names):
                names = list({name: None for row in rows for name in row})
            hints = {column['name']: column['type'] for reader in reversed(self._readers) for column in reader.columns} | self._shown_types
            self._add_batch([(name, without_missing([row.get(name) for row in rows], hints.get(name, NULL))) for name in names], len(rows))

    def _add_batch(self, columns, count, schema=NO_SCHEMA):
        known = self._segment.types if self._segment else {}
        if not columns and not known:
            self._empty_rows += count
            return
        _check_names([name for name, _ in columns])
        # A column keeps its position, and is null where a batch lacks it.
        typed = dict.fromkeys(known)
        fields, dtypes = {field.name: field for field in schema}, dtypes_of(schema.metadata or {})
        for name, values in columns:
            with naming_column(name):
                typed[name] = self._convert(name, values, known.get(name, NULL))
                if (shown := shown_type(*typed[name])) != NULL:
                    self._shown_types[name] = shown
                self._originals.add(_original(fields.get(name, pa.field(name, pa.null())), values, typed[name][0].type, shown, dtypes.get(name)))
            if any('standsFor' in leaf for leaf in leaves_of(shown)):
                self.warn(f'the column "{name}" is text outside Python, because SQL would round its nanoseconds; round it to microseconds')
        self._originals.add_metadata(schema.metadata or {}, count > 0)
        for name in self._originals.limit_categories():
            self.warn(f'the next function gets the column "{name}" without its categories, because they exceed {CATEGORIES_MIB_MAX} MiB')
        typed = {name: column or nulls(count, known[name]) for name, column in typed.items()}
        _check_names(list(typed))
        types = {name: column_type for name, (_, column_type) in typed.items()}
        batch = pa.RecordBatch.from_arrays([array for array, _ in typed.values()], list(typed))
        if types != known:
            self._end_segment()
            self._segment = Segment(self._directory, f'{len(self._segments)}.parquet', batch.schema, types, self._metadata_key)
        if self._empty_rows:
            self._segment.add(pa.RecordBatch.from_arrays([pa.nulls(self._empty_rows, each) for each in batch.schema.types], list(typed)))
            self._empty_rows = 0
        self._segment.add(batch)

    def _convert(self, name, values, segment_type):
        earlier_type = self._shown_types.get(name, NULL)
        hint = self._input_types.get(name, NULL) if earlier_type == NULL else earlier_type
        if isinstance(values, list):
            return from_objects(values, hint)
        if segment_type != NULL and values.null_count == len(values):
            return nulls(len(values), segment_type)
        # pandas has floats in the batches where an integer column has nulls.
        if earlier_type.get('name') == 'DOUBLE' and pa.types.is_integer(values.type):
            if (floats := try_cast(values, pa.float64())) is not None:
                return floats, earlier_type
        array, column_type = from_array(values, hint)
        for given_type, input_type in self._narrowed.get(name, ()):
            if array.type == given_type and (wider := try_cast(array, stored_type(input_type))) is not None:
                return wider, input_type
        return array, column_type

    @functools.cached_property
    def _narrowed(self):
        """
        The input columns that the function gets in a narrower type than they have in SQL, such as NumPy's float32 in rows, with both types. A column
        that is passed on keeps its type in SQL.
        """
        narrowed = {}
        for reader in self._readers:
            for column, field in zip(reader.columns, reader.empty().schema):
                given, given_type = from_array(pa.nulls(0, field.type), column['type'])
                changed = [a for a, b in zip(leaves_of(column['type']), leaves_of(given_type)) if a != b]
                # Text stands for nanoseconds, which the function may have rounded.
                if changed and scalar('VARCHAR') not in changed:
                    narrowed.setdefault(field.name, []).append((given.type, column['type']))
        return narrowed

    def _end_segment(self):
        if self._segment:
            self._segments.append(self._segment.close())


def _original(field, values, stored, shown, dtype):
    has_values = any(leaf != NULL for leaf in leaves_of(shown))
    if isinstance(values, list):
        return Original(field.with_type(type_of_values(values, stored)), has_values)
    # `to_pandas` fails on categories of an extension type, such as the intervals of `pandas.cut`.
    if pa.types.is_dictionary(values.type) and isinstance(values.type.value_type, pa.BaseExtensionType):
        return Original(field.with_type(values.type.value_type), has_values)
    return Original(field.with_type(values.type), has_values, dtype, {path: Categories(each) for path, each in dictionaries_in(values)})


def _check_names(names):
    seen = set()
    for name in names:
        if not isinstance(name, str) or name == '':
            raise Refusal(f'the name of a column must be a str that is not empty, and not {name!r}')
        if name.lower() in seen:
            raise Refusal(f'two columns have the name "{name}", or differ from it only in case; rename one')
        seen.add(name.lower())


class Segment:
    def __init__(self, directory, file, schema, types, metadata_key):
        self.types = types
        self._file = file
        self.schema = schema
        self.path = os.path.join(directory, file)
        self._writer = pq.ParquetWriter(self.path, schema, **WRITER_OPTIONS)
        self.add_metadata(metadata_key, json.dumps([{'name': name, 'type': each} for name, each in types.items()]))
        self._waiting = []
        self._waiting_bytes = 0
        self._rows = 0
        self._bytes = 0

    def add_metadata(self, key, text):
        self._writer.add_key_value_metadata({key: text})

    def add(self, batch):
        if batch.num_rows == 0:
            return
        self._rows += batch.num_rows
        self._waiting_bytes += batch.nbytes
        if self._waiting_bytes >= GROUP_BYTES_MIN or len(self._waiting) >= WAITING_BATCHES_MAX:
            self._waiting.append(batch)
            self._flush()
        else:
            # The batch is copied, because it may share memory with a NumPy array that the function fills again.
            self._waiting.append(pa.RecordBatch.from_arrays([pa.concat_arrays([array]) for array in batch.columns], schema=self.schema))

    def close(self):
        self._flush()
        self._writer.close()
        if any(scalar('TIME_NS') in leaves_of(each) for each in self.types.values()):
            mark_times_as_local(self.path)
        return {'file': self._file, 'rows': self._rows, 'bytes': self._bytes}

    def _flush(self):
        if self._waiting:
            table = pa.Table.from_batches(self._waiting, self.schema)
            self._writer.write_table(table, row_group_size=rows_within(GROUP_BYTES_MAX, table.num_rows, self._waiting_bytes))
        self._bytes += self._waiting_bytes
        self._waiting, self._waiting_bytes = [], 0
