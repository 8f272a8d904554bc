"""Makes data from a seed, in each form that a function may return. A notebook writes it, and a job returns it from `make`."""
import dataclasses
import datetime as dt
import decimal
import random
import uuid
import zoneinfo

import numpy
import pandas
import polars
import pyarrow as pa

BERLIN = zoneinfo.ZoneInfo('Europe/Berlin')
EXACT = pandas.Timestamp('2026-01-01 01:02:03.123456789')
ROWS = 30


def moment(r):
    return dt.datetime(1990, 1, 1) + dt.timedelta(microseconds=r.randrange(10**15))


VALUES = {
    'int': lambda r: r.randint(-(2**63), 2**63 - 1),
    'number': lambda r: r.choice([r.randrange(9), r.random()]),
    'text': lambda r: r.choice(['007', '', '飞\n"', float('nan')]),
    'bytes': lambda r: r.randbytes(3),
    'flag': lambda r: r.random() < 0.5,
    'decimal': lambda r: decimal.Decimal(r.randint(-(10**9), 10**9)).scaleb(-r.randrange(5)),
    'day': lambda r: moment(r).date(),
    'time': lambda r: moment(r).time(),
    'moment': lambda r: r.choice([moment(r), EXACT, EXACT.to_datetime64()]),
    'zoned': lambda r: moment(r).replace(tzinfo=r.choice([BERLIN, dt.timezone.utc])),
    'duration': lambda r: dt.timedelta(milliseconds=r.randrange(10**10)),
    'uuid': lambda r: uuid.UUID(int=r.getrandbits(128)),
    'vector': lambda r: numpy.array([r.random(), 1], 'float32'),
    'object': lambda r: {key: r.randrange(9) for key in r.sample('abc', 2)},
}
SERIES = {
    'nullable': lambda r: pandas.array([r.choice([None, r.randrange(99)]) for _ in range(ROWS)], 'Int16'),
    'category': lambda r: pandas.Categorical(r.choices(['a', 'b', None], k=ROWS)),
    'band': lambda r: pandas.cut([r.random() for _ in range(ROWS)], [0, 0.5, 1]),
    'month': lambda r: pandas.period_range(f'{r.randint(1990, 2030)}-01', periods=ROWS, freq='M'),
    'half': lambda r: numpy.array([r.random() for _ in range(ROWS)], 'float16'),
    'exact': lambda r: pandas.date_range(EXACT, periods=ROWS, tz=BERLIN),
    'nothing': lambda r: [None] * ROWS,
}


@dataclasses.dataclass
class Reading:
    at: dt.datetime
    value: float


def records(r):
    kinds = r.sample(sorted(VALUES.items()), 9)
    return [{name: value(r) if r.random() < 0.9 else None for name, value in kinds} for _ in range(ROWS)]


def frame(r):
    objects = pandas.DataFrame(records(r), dtype=object)
    return objects.assign(**{name: series(r) for name, series in r.sample(sorted(SERIES.items()), 5)})


def plain(r):
    return {name: [VALUES[name](r) for _ in range(ROWS)] for name in ('int', 'flag', 'day', 'time', 'duration', 'bytes')}


FORMS = {
    'records': records,
    'frame': frame,
    'dated': lambda r: frame(r).set_axis(pandas.date_range(moment(r), periods=ROWS)),
    'grouped': lambda r: pandas.DataFrame(plain(r)).groupby(['flag', 'day']).size().rename('n'),
    'lazy': lambda r: polars.LazyFrame(plain(r)),
    'reader': lambda r: pa.table(plain(r)).to_reader(7),
    'dataclasses': lambda r: (Reading(moment(r), r.random()) for _ in range(ROWS)),
    'changing': lambda r: [pa.table({'n': [r.choice([i, i / 2])], r.choice('abc'): [str(i)]}) for i in range(ROWS)],
}
REFUSED = {
    'day_and_time': lambda r: pandas.DataFrame({'v': [moment(r).date(), moment(r)]}, dtype=object),
    'zone_and_none': lambda r: [{'v': moment(r)}, {'v': moment(r).replace(tzinfo=BERLIN)}],
    'zone_without_day': lambda r: [{'v': moment(r).time().replace(tzinfo=BERLIN)}],
    'exact_time': lambda r: [{'v': pa.scalar([1001], pa.list_(pa.time64('ns')))}],
    'text_and_bytes': lambda r: [{'v': 'a'}, {'v': b'a'}],
    'two_types': lambda r: [pa.table({'v': [1]}), pa.table({'v': ['a']})],
}


def make(form, seed):
    return {**FORMS, **REFUSED}[form](random.Random(f'{form} {seed}'))
