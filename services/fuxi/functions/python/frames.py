"""Takes the columns out of the tables of Arrow, pandas and Polars. A library that the function has not imported is not imported here either."""
import re
import sys

import pyarrow as pa

from .failures import Refusal
from .metadata import with_dtypes

# Tables are converted in slices of about this size, which keeps the offsets of strings and lists within 32 bits.
SLICE_BYTES = 64 << 20
# In the text of a nested type of Polars, where the names of fields are quoted.
WIDE_INTEGER = re.compile(r'[( ]U?Int128[,)}]')


def batches_of(value):
    """
    Returns an iterable of batches, or None if the value is not a table. A batch is a list of pairs of a name and an Arrow array or a pandas Series,
    and a schema with what these don't show.
    """
    pandas, polars = sys.modules.get('pandas'), sys.modules.get('polars')
    if pandas and isinstance(value, (pandas.DataFrame, pandas.Series)):
        return _from_pandas(value.to_frame() if isinstance(value, pandas.Series) else value, pandas)
    if polars and isinstance(value, polars.LazyFrame):
        value = value.collect()
    if polars and isinstance(value, polars.DataFrame):
        value = _without_wide_integers(value, polars).to_arrow()
    if isinstance(value, pa.Table):
        return _from_arrow(value.schema, value.to_batches() or [_empty_batch(value)])
    if isinstance(value, pa.RecordBatch):
        return _from_arrow(value.schema, [value])
    return _from_arrow(value.schema, value) if isinstance(value, pa.RecordBatchReader) else None


def _without_wide_integers(frame, polars):
    """Arrow has no integers of 128 bits, so they become decimals."""
    for name, kind in frame.schema.items():
        if kind.is_nested() and WIDE_INTEGER.search(str(kind)):
            raise Refusal(f'the column "{name}" has nested integers of 128 bits; cast them to Int64 or Decimal')
        if str(kind) not in ('Int128', 'UInt128'):
            continue
        try:
            frame = frame.with_columns(frame[name].cast(polars.Decimal(38, 0)))
        except polars.exceptions.PolarsError:
            raise Refusal(f'the column "{name}" has integers of 39 digits; convert them to str') from None
    return frame


def rows_within(limit_bytes, rows, size_bytes):
    return max(1, rows * limit_bytes // max(1, size_bytes))


def is_dictionary_of_columns(row):
    """Whether all values are arrays of one length. Ray and `pyarrow.table` take such a dictionary as a table."""
    lengths = set()
    for value in row.values():
        shape = (len(value),) if isinstance(value, (list, pa.Array, pa.ChunkedArray)) else getattr(value, 'shape', None)
        if not shape or not hasattr(value, '__len__'):
            return False
        lengths.add(shape[0])
    return len(lengths) == 1


def _empty_batch(table):
    """An empty chunk still has its categories."""
    arrays = [column.chunk(0) if column.num_chunks else pa.nulls(0, column.type) for column in table.columns]
    return pa.RecordBatch.from_arrays(arrays, schema=table.schema)


def _size_of(batch):
    try:
        return batch.nbytes
    except pa.ArrowTypeError:  # Older versions can't measure a slice of views.
        return batch.get_total_buffer_size()


def _from_arrow(schema, batches):
    batch = None
    for batch in batches:
        step = rows_within(SLICE_BYTES, batch.num_rows, _size_of(batch))
        for start in range(0, max(1, batch.num_rows), step):
            yield list(zip(schema.names, batch.slice(start, step).columns)), schema
    if batch is None:
        yield [(field.name, pa.nulls(0, field.type)) for field in schema], schema


def _from_pandas(frame, pandas):
    columns = [(_column_name(label), series) for label, series in frame.items()]
    columns = _index_columns(frame.index, dict(columns), pandas) + columns
    step = rows_within(SLICE_BYTES, len(frame), sum(series.nbytes for _, series in columns))
    schema = pa.schema([], with_dtypes({}, {name: str(series.dtype) for name, series in columns if _needs_name(series.dtype, pandas)}))
    for start in range(0, max(1, len(frame)), step):
        yield [(name, series.iloc[start : start + step]) for name, series in columns] if len(frame) > step else columns, schema


def _needs_name(dtype, pandas):
    """Whether `to_pandas` restores the dtype only by its name. It would fail on a name that pandas can't parse, such as that of a nested ArrowDtype."""
    if not hasattr(dtype, '__from_arrow__') or isinstance(dtype, pandas.DatetimeTZDtype) or str(dtype) == 'str':
        return False
    try:
        pandas.api.types.pandas_dtype(str(dtype))
    except (TypeError, ValueError, NotImplementedError):
        return False
    return True


def _column_name(label):
    return '_'.join(str(level) for level in label if level != '') if isinstance(label, tuple) else str(label)


def is_left_out(level, pandas):
    """Whether a level of an index counts as row numbers."""
    return level.name is None and (len(level) == 0 or pandas.api.types.is_integer_dtype(level))


def _index_columns(index, columns, pandas):
    """The levels of an index become columns, except for row numbers and for copies of a column."""
    levels = []
    for number, label in enumerate(index.names):
        level = index.get_level_values(number)
        if is_left_out(level, pandas):
            continue
        name = _column_name(label) if label is not None else 'index' if index.nlevels == 1 else f'level_{number}'
        if name not in columns or not level.equals(pandas.Index(columns[name])):
            levels.append((name, level.to_series()))
    return levels


def series_values(series):
    """Returns an Arrow array, or a list for a column of arbitrary objects. In pandas, NaN means null."""
    if series.dtype == object and sys.modules['pandas'].api.types.infer_dtype(series, skipna=True) != 'string':
        return [None if is_null else value for value, is_null in zip(series.tolist(), series.isna().tolist())]
    array = pa.array(series, from_pandas=True)
    return array.combine_chunks() if isinstance(array, pa.ChunkedArray) else array
