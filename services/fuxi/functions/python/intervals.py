"""Converts between Arrow's durations and intervals, and the text in which a task's table stores an INTERVAL."""
from __future__ import annotations

import re

import pyarrow as pa

UNIT_NANOS = {'s': 10**9, 'ms': 10**6, 'us': 10**3, 'ns': 1}
DAY_NANOS = 86_400 * 10**9
INTERVAL = re.compile(r'(?:(-?\d+) years? ?)?(?:(-?\d+) months? ?)?(?:(-?\d+) days? ?)?(?:(-?)(\d+):(\d\d):(\d\d)(?:\.(\d+))?)?')

# Months, days and nanoseconds.
Interval = tuple[int, int, int]


def to_texts(array: pa.Array) -> tuple[pa.Array, bool]:
    """Also returns whether a value has nanoseconds, which SQL would round."""
    if pa.types.is_duration(array.type):
        unit = UNIT_NANOS[array.type.unit]
        intervals = [None if count is None else _split(count * unit) for count in array.cast(pa.int64()).to_pylist()]
    else:
        intervals = array.to_pylist()
    return pa.array([each and _text(*each) for each in intervals], pa.string()), any(each and each[2] % 1000 for each in intervals)


def from_texts(texts: pa.Array, arrow_type: pa.DataType) -> pa.Array:
    """Raises ValueError or OverflowError if the type does not hold a value exactly."""
    intervals = [None if text is None else _parse(text) for text in texts.to_pylist()]
    if not pa.types.is_duration(arrow_type):
        return pa.array(intervals, arrow_type)
    unit = UNIT_NANOS[arrow_type.unit]
    return pa.array([each and _count(each, unit) for each in intervals], arrow_type)


def _split(nanos: int) -> Interval:
    sign, (days, rest) = -1 if nanos < 0 else 1, divmod(abs(nanos), DAY_NANOS)
    return 0, sign * days, sign * rest


def _count(interval: Interval, unit: int) -> int:
    """In SQL, 24 hours are not a day. So an interval is a duration only without months, with less than 24 hours, and with one sign."""
    count = (interval[1] * DAY_NANOS + interval[2]) // unit
    if _split(count * unit) != interval:
        raise ValueError('the interval is not a duration')
    return count


def _text(months: int, days: int, nanos: int) -> str:
    seconds, rest = divmod(abs(nanos), 10**9)
    fraction = f'.{rest:09}'.removesuffix('000') if rest else ''
    time = f"{'-' if nanos < 0 else ''}{seconds // 3600:02}:{seconds // 60 % 60:02}:{seconds % 60:02}{fraction}"
    return f'{months} months {days} days {time}' if months else f'{days} days {time}'


def _parse(text: str) -> Interval:
    match = INTERVAL.fullmatch(text)
    if not match:
        raise ValueError('the text is not an interval')
    years, months, days, sign, hours, minutes, seconds, fraction = match.groups('0')
    nanos = (int(hours) * 3600 + int(minutes) * 60 + int(seconds)) * 10**9 + int(fraction.ljust(9, '0'))
    return int(years) * 12 + int(months), int(days), -nanos if sign == '-' else nanos
