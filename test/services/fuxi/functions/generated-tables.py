"""Two functions for original-types.test.ts. `make` returns a part of a table of many types, and `check` compares its input with a direct call."""
import datetime as dt
import decimal
import random
import zoneinfo

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa

ROWS = 12
UNITS = ('s', 'ms', 'us', 'ns')
INTEGERS = [f'{sign}int{bits}' for sign in ('', 'u') for bits in (8, 16, 32, 64)]
NUMBERS = [*INTEGERS, 'float16', 'float32', 'float64']
WORDS = ['low', 'mid', 'high', "it's", '', '飞天']


class Metres(pa.ExtensionType):
    def __init__(self):
        super().__init__(pa.float32(), 'test.metres')

    def __arrow_ext_serialize__(self):
        return b''

    @classmethod
    def __arrow_ext_deserialize__(cls, _storage, _serialized):
        return cls()


pa.register_extension_type(Metres())


class Generator(random.Random):
    def numbers(self, dtype, *shape):
        source = np.random.default_rng(self.getrandbits(32))
        if dtype in INTEGERS:
            return source.integers(np.iinfo(dtype).min, np.iinfo(dtype).max, shape, dtype, endpoint=True)
        return source.normal(size=shape).astype(dtype)

    def mask(self, count):
        return np.array([self.random() < 0.25 for _ in range(count)], bool)

    def some(self, values):
        return [None if self.random() < 0.25 else value for value in values]

    def counts(self, low, high, count, factor=1):
        return self.some(self.randint(low, high) * factor for _ in range(count))

    def leaves(self, count):
        for dtype in NUMBERS:
            yield pa.array(self.numbers(dtype, count), mask=self.mask(count))
        for kind in (pa.string(), pa.large_string(), pa.binary(), pa.large_binary()):
            yield pa.array(self.some(self.choices(WORDS, k=count)), kind)
        for unit in UNITS:
            for kind in (pa.duration(unit), *(pa.timestamp(unit, zone) for zone in (None, 'Asia/Tokyo', '-03:30'))):
                yield pa.array(self.counts(-(10**6), 10**6, count, self.choice([1, 1000])), kind)
            yield pa.array(self.counts(0, 86_399, count), pa.time32(unit) if unit in UNITS[:2] else pa.time64(unit))
        yield pa.array(self.counts(-9999, 9999, count), pa.date32())
        yield pa.array(self.counts(-9999, 9999, count, 86_400_000), pa.date64())
        for kind in (pa.decimal128(7, 2), pa.decimal256(50, 2)):
            yield pa.array(self.some(decimal.Decimal(self.randint(-9999, 9999)) / 100 for _ in range(count)), kind)
        yield pa.array(self.some(self.randbytes(3) for _ in range(count)), pa.binary(3))
        yield pa.array(self.mask(count), mask=self.mask(count))
        yield pa.nulls(count)
        spans = ((self.randint(-30, 30), self.randint(-40, 40), self.randint(-(10**12), 10**12) * 1000) for _ in range(count))
        yield pa.array(self.some(spans), pa.month_day_nano_interval())
        for values in (self.sample(WORDS, 6), self.numbers('int64', 6)):
            indices = pa.array(self.counts(0, 4, count), self.choice(['int8', 'uint16', 'int32']))
            yield pa.DictionaryArray.from_arrays(indices, pa.array(values), ordered=self.random() < 0.5)
        yield pa.ExtensionArray.from_storage(Metres(), pa.array(self.numbers('float32', count), mask=self.mask(count)))
        cells = pa.FixedSizeListArray.from_arrays(pa.array(self.numbers(self.choice(NUMBERS), count * 6)), 6, mask=pa.array(self.mask(count)))
        yield pa.ExtensionArray.from_storage(pa.fixed_shape_tensor(cells.type.value_type, [2, 3]), cells)

    def nested(self, count, depth):
        if depth == 0:
            return self.choice(list(self.leaves(count)))
        kind, mask = self.choice(['list', 'large', 'fixed', 'struct', 'map']), self.mask(count)
        if kind == 'struct':
            return pa.StructArray.from_arrays([self.nested(count, depth - 1), self.nested(count, 0)], ['a', 'b c'], mask=pa.array(mask))
        if kind == 'fixed':
            return pa.FixedSizeListArray.from_arrays(self.nested(count * 2, depth - 1), 2, mask=pa.array(mask))
        offsets = np.cumsum([0, *(0 if is_null else self.randint(0, 3) for is_null in mask)]).tolist()
        items = self.nested(offsets[-1], depth - 1)
        if kind == 'map':
            return pa.MapArray.from_arrays(offsets, pa.array(map(str, range(len(items))), pa.large_string()), items)
        return (pa.ListArray if kind == 'list' else pa.LargeListArray).from_arrays(offsets, items, mask=pa.array(mask))

    def arrow(self):
        columns = [*self.leaves(ROWS), *(self.nested(ROWS, self.randint(1, 2)) for _ in range(25))]
        columns.append(pa.array(self.some([n] * (n % 3) for n in range(ROWS)), pa.list_view(pa.int8())))
        fields = [pa.field('id', pa.int64(), False, {'unit': 'row'}), *((f'c{n}', each.type) for n, each in enumerate(columns))]
        return pa.table([pa.array(range(ROWS)), *columns], pa.schema(fields, {'model': b'\xff1'}))

    def pandas(self):
        times = pd.to_datetime(self.counts(0, 10**9, ROWS), unit='s')
        columns = [
            *(self.numbers(dtype, ROWS) for dtype in NUMBERS),
            *([self.numbers(dtype, 3) for _ in range(ROWS)] for dtype in NUMBERS),
            *(pd.array(self.counts(0, 1, ROWS), dtype) for dtype in ('Int8', 'UInt32', 'Float32', 'boolean', 'int16[pyarrow]')),
            pd.array(self.counts(2**60, 2**61, ROWS), 'Int64'),
            pd.array(self.some(self.choices(WORDS, k=ROWS)), 'string'),
            self.some(self.choices(WORDS, k=ROWS)),
            *(pd.Categorical(self.some(self.choices(WORDS[:4], k=ROWS)), self.sample(WORDS, 6), ordered) for ordered in (True, False)),
            pd.arrays.IntervalArray.from_breaks(range(ROWS + 1)),
            times,
            times.tz_localize('UTC').tz_convert('America/New_York'),
            times.to_period(self.choice('DMQ')),
            pd.to_timedelta(self.counts(-(10**15), 10**15, ROWS)),
        ]
        return pd.DataFrame({'id': range(ROWS), **{f'c{n}': each for n, each in enumerate(columns)}})

    def indexed(self):
        keys = [pd.CategoricalIndex(self.choices(WORDS, k=ROWS), WORDS, name='word'), pd.Index(self.numbers('int64', ROWS))]
        return pa.Table.from_pandas(self.pandas().set_index(keys))

    def polars(self):
        kinds = (pl.UInt8, pl.Float32, pl.Date, pl.Duration('ms'), pl.Datetime('ns', 'Asia/Tokyo'), pl.Datetime('ms'), pl.Time)
        columns = [
            *(pl.Series(self.counts(0, 255, ROWS)).cast(kind) for kind in kinds),
            *(pl.Series(self.some(self.choices(WORDS, k=ROWS)), dtype=kind) for kind in (pl.String, pl.Categorical, pl.Enum(WORDS))),
            pl.Series(self.numbers('float32', ROWS, 4)),
            pl.Series(self.some([n] * (n % 3) for n in range(ROWS)), dtype=pl.List(pl.Int16)),
        ]
        return pl.DataFrame({'id': range(ROWS), **{f'c{n}': each for n, each in enumerate(columns)}})

    def rows(self):
        zone = zoneinfo.ZoneInfo('Europe/Berlin')
        columns = [
            *(self.some(self.numbers(dtype, ROWS, *shape)) for dtype in NUMBERS for shape in ([], [3])),
            self.some({'box': box, 'name': 'a'} for box in self.numbers('float32', ROWS, 4)),
            self.some(dt.datetime.fromtimestamp(self.randint(0, 10**9), zone) for _ in range(ROWS)),
            self.some([dt.timedelta(seconds=self.uniform(-1e6, 1e6))] for _ in range(ROWS)),
        ]
        return [{'id': row, **{f'c{n}': each[row] for n, each in enumerate(columns)}} for row in range(ROWS)]


def make(seed, kind, bounds):
    whole = getattr(Generator(seed), kind)()
    for start, end in zip(bounds, bounds[1:]):
        yield whole[start:end]


def same(table):
    return table


def check(table, seed, kind):
    """Any consecutive rows must have the types of the whole table."""
    (whole,) = make(seed, kind, [0, ROWS])
    to_arrow = {'pandas': pa.Table.from_pandas, 'polars': pl.DataFrame.to_arrow, 'rows': pa.Table.from_pylist}.get(kind, same)
    start = table['id'][0].as_py() if table.num_rows else 0
    direct = to_arrow(whole).slice(start, table.num_rows)
    table.validate(full=True)
    assert table.column_names == direct.column_names
    for field, expected in zip(table.schema, direct.schema):
        assert field == expected and (field.metadata or {}) == (expected.metadata or {}), f'{field} is not {expected}'
        # Polars gives a Categorical only the categories of the rows at hand.
        if kind != 'polars':
            assert table[field.name].equals(direct[field.name]), f'{field}: {table[field.name]} is not {direct[field.name]}'
    if kind == 'arrow':
        assert table.schema.metadata == direct.schema.metadata
    elif kind == 'polars':
        frame, expected = pl.from_arrow(table), pl.from_arrow(direct)
        assert frame.schema == expected.schema and frame.rows() == expected.rows(), f'{frame.schema} is not {expected.schema}'
    elif kind != 'rows':
        pd.testing.assert_frame_equal(table.to_pandas(), direct.to_pandas(), check_exact=True)
    return {'rows': table.num_rows}


def check_named(other, seed, kind):
    return check(other, seed, kind)
