"""Converts between Arrow's durations and intervals, and the text in which a task's table stores an INTERVAL."""
from __future__ import annotations

import re

import pyarrow as pa
import pyarrow.compute as pc

UNIT_NANOS = {'s': 10**9, 'ms': 10**6, 'us': 10**3, 'ns': 1}
DAY_NANOS = 86_400 * 10**9
INTERVAL = re.compile(r'(?:(-?\d+) years? ?)?(?:(-?\d+) months? ?)?(?:(-?\d+) days? ?)?(?:(-?)(\d+):(\d\d):(\d\d)(?:\.(\d+))?)?')

# Months, days and nanoseconds.
Interval = tuple[int, int, int]


def to_texts(array: pa.Array) -> tuple[pa.Array, bool]:
    """Also returns whether a value has nanoseconds, which SQL would round."""
    if pa.types.is_duration(array.type):
        return _durations_to_texts(array)
    intervals = array.to_pylist()
    return pa.array([each and _text(*each) for each in intervals], pa.string()), any(each and each[2] % 1000 for each in intervals)


def from_texts(texts: pa.Array, arrow_type: pa.DataType) -> pa.Array:
    """Raises ValueError or OverflowError if the type does not hold a value exactly."""
    intervals = [None if text is None else _parse(text) for text in texts.to_pylist()]
    if not pa.types.is_duration(arrow_type):
        return pa.array(intervals, arrow_type)
    unit = UNIT_NANOS[arrow_type.unit]
    return pa.array([each and _count(each, unit) for each in intervals], arrow_type)


def _durations_to_texts(array: pa.Array) -> tuple[pa.Array, bool]:
    """Gives the same texts as `_text`, without a loop in Python."""
    unit = UNIT_NANOS[array.type.unit]
    days, rest = _divide(array.cast(pa.int64()), DAY_NANOS // unit)
    seconds, nanos = _divide(pc.multiply(pc.abs(rest), unit), 10**9)
    minutes, seconds = _divide(seconds, 60)
    hours, minutes = _divide(minutes, 60)
    micros, below_micros = _divide(nanos, 1000)
    has_nanos = pc.not_equal(below_micros, 0)
    time = pc.binary_join_element_wise(_padded(hours, 2), _padded(minutes, 2), _padded(seconds, 2), ':')
    digits = pc.if_else(has_nanos, _padded(nanos, 9), _padded(micros, 6))
    time = pc.if_else(pc.equal(nanos, 0), time, pc.binary_join_element_wise(time, digits, '.'))
    separator = pc.if_else(pc.less(rest, 0), ' days -', ' days ')
    return pc.binary_join_element_wise(days.cast(pa.string()), time, separator), bool(pc.any(has_nanos).as_py())


def _divide(numbers: pa.Array, divisor: int) -> tuple[pa.Array, pa.Array]:
    """The quotient is rounded toward zero, so the remainder has the sign of the number."""
    quotient = pc.divide(numbers, divisor)
    return quotient, pc.subtract(numbers, pc.multiply(quotient, divisor))


def _padded(numbers: pa.Array, width: int) -> pa.Array:
    return pc.ascii_lpad(numbers.cast(pa.string()), width, '0')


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
