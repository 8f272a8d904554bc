"""
Converts Python's values to Arrow arrays. Arrow's own inference would silently mix types, such as dates with times or text with bytes, so each column
is checked here. The `hint` is the column's type in earlier rows or in the input. It is kept if all values fit.
"""
import sys
from collections.abc import Mapping
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from uuid import UUID

import pyarrow as pa

from .arrays import from_array
from .columns import DECIMAL_WIDTH_MAX, HUGE_INTEGER, INTEGERS, NULL, STORED, UHUGEINT_END, WIDE_INTEGER, Unsupported
from .columns import field_types, list_of, map_of, nulls, scalar, stored_type, struct_of, try_cast
from .records import fields_of
from .typed import Typed, numpy_type, time_unit, untyped

# Subclasses come before their base classes.
KINDS = (bool, int, float, str, bytes, Decimal, datetime, date, time, timedelta, UUID, list, dict)
SMALL_TYPES = frozenset({type(None), *KINDS}) - {str, bytes, list, dict}
VALUE_BYTES = 64
# Inferred decimals are at least this wide, so that the batches of a column usually agree.
DECIMAL_WIDTH_MIN = 18


class Snapshots:
    """Copies values, since a generator may change what it has yielded, and estimates their size. Copies have only the types in KINDS, or are Typed."""

    def __init__(self):
        self.bytes = 0

    def copy(self, value):
        self.bytes += VALUE_BYTES
        if type(value) in SMALL_TYPES:
            return value
        if isinstance(value, (str, bytes)):
            self.bytes += len(value)
            return value
        if isinstance(value, (list, tuple)):
            return [self.copy(item) for item in value]
        if isinstance(value, Mapping):
            return {key: self.copy(item) for key, item in value.items()}
        if isinstance(value, (bytearray, memoryview)):
            return self.copy(bytes(value))
        if isinstance(value, pa.Scalar):
            copy = self.copy(_as_python(value))
            return Typed(copy, value.type) if value.is_valid and pa.types.is_primitive(value.type) else copy
        numpy, pandas = sys.modules.get('numpy'), sys.modules.get('pandas')
        if pandas and (value is pandas.NA or value is pandas.NaT):
            return None
        if numpy and isinstance(value, (numpy.generic, numpy.ndarray)):
            if value.dtype.kind in 'mM':  # `tolist` would turn nanoseconds into plain integers.
                return self.copy(list(value) if value.ndim else pa.array(numpy.array([value]))[0])
            if value.dtype.kind in 'iu' or value.dtype.char in 'efd':
                self.bytes += VALUE_BYTES * value.size
                return Typed(value.tolist(), numpy_type(value.dtype, value.shape))
            if value.dtype.char not in 'gG':  # A long double has no equivalent.
                return self.copy(value.tolist())
        if isinstance(value, KINDS):
            return value
        if isinstance(value, Enum):
            return self.copy(value.value)
        if (fields := fields_of(value)) is not None:
            return self.copy(fields)
        raise Unsupported(f'a value of the type {type(value).__name__}; convert it to a str, a number, a list or a dict')


def _as_python(scalar_value):
    value = scalar_value.as_py()
    if 'time64[ns]' in str(scalar_value.type) and pa.scalar(value, scalar_value.type) != scalar_value:
        raise Unsupported('a time with nanoseconds as a scalar of Arrow; put it into a table of Arrow, or round it to microseconds')
    return value


def without_missing(values, hint):
    """pandas has NaN for a missing text or category. So NaN is null in a column that has no number, if other values or the hint show that."""
    classes = set(map(type, values)) - {type(None)}
    if float not in classes or any(type(value) is float and value == value for value in values):
        return values
    others = [None if type(value) is float else value for value in values]
    present = _present(untyped(others))
    is_numeric = any(type(value) is not bool and isinstance(value, (int, float)) for value in present) if present else not _is_text(hint)
    return values if is_numeric else others


def _is_text(column_type):
    return column_type['kind'] == 'enum' or column_type['kind'] == 'scalar' and column_type['name'] not in STORED.keys() - {'VARCHAR'}


def from_objects(values, hint):
    """Returns the stored array and its column type. The values are snapshots."""
    classes = set(map(type, values)) - {type(None)}
    if Typed in classes:
        return from_objects(untyped(values), hint)
    kinds = {next((kind for kind in KINDS if issubclass(each, kind)), each) for each in classes}
    if not kinds:
        return nulls(len(values), hint)
    if kinds <= {int, float} and (float in kinds or hint.get('name') in ('FLOAT', 'DOUBLE') and _are_exact_floats(values)):
        return _from_floats(values, hint)
    if kinds <= {int, Decimal} and (Decimal in kinds or hint['kind'] == 'decimal'):
        return _from_decimals(values, hint)
    convert = CONVERTERS.get(next(iter(kinds)))
    if len(kinds) > 1 or not convert:
        raise Unsupported(f"values of the types {' and '.join(sorted(kind.__name__ for kind in kinds))}; convert them to one type")
    return convert(values, hint)


def _present(values):
    return [value for value in values if value is not None]


def _are_exact_floats(values):
    return all(abs(value) <= 2**53 for value in values if isinstance(value, int))


def _from_floats(values, hint):
    if not _are_exact_floats(values):
        raise Unsupported('both fractions and integers that a float would round; convert them to one type, such as Decimal')
    array = pa.array(values, pa.float64())
    if hint.get('name') == 'FLOAT':
        narrow = array.cast(pa.float32(), safe=False)
        if all(rounded == value or value != value for rounded, value in zip(narrow.to_pylist(), values)):
            return narrow, hint
    return array, scalar('DOUBLE')


def _from_integers(values, hint):
    for arrow_type in (INTEGERS.get(hint.get('name'), pa.int64()), pa.int64()):
        try:
            return from_array(pa.array(values, arrow_type), hint)
        except (OverflowError, pa.ArrowInvalid):
            continue
    if hint.get('name') == 'UHUGEINT' and all(0 <= value < UHUGEINT_END for value in _present(values)):
        return from_array(pa.array(values, WIDE_INTEGER), hint)
    if any(abs(value) >= 10**DECIMAL_WIDTH_MAX for value in _present(values)):
        raise Unsupported(f'an integer of more than {DECIMAL_WIDTH_MAX} digits; convert it to a str')
    array = pa.array([None if value is None else Decimal(value) for value in values], HUGE_INTEGER)
    return from_array(array, scalar('HUGEINT'))


def _from_decimals(values, hint):
    decimals = [None if value is None else Decimal(value) for value in values]
    if not all(value.is_finite() for value in _present(decimals)):
        raise Unsupported('a Decimal that is not finite; replace it with None')
    array = pa.array(decimals)
    if hint['kind'] == 'decimal' or hint.get('name') in ('HUGEINT', 'UHUGEINT'):
        if (kept := try_cast(array, stored_type(hint, WIDE_INTEGER))) is not None:
            return from_array(kept, hint)
    if array.type.precision < DECIMAL_WIDTH_MIN:
        array = array.cast(pa.decimal128(DECIMAL_WIDTH_MIN, array.type.scale))
    return from_array(array, NULL)


def _have_zones(values):
    zoned = {value.utcoffset() is not None for value in _present(values)}
    if len(zoned) > 1:
        raise Unsupported('values with and without a time zone; give all of them one')
    return zoned.pop()


def _from_datetimes(values, hint):
    return from_array(pa.array(values, pa.timestamp(time_unit(values), 'UTC' if _have_zones(values) else None)), hint)


def _from_times(values, hint):
    if any(value.tzinfo is not None and value.utcoffset() is None for value in _present(values)):
        raise Unsupported('a time of day in a zone whose offset depends on the date; give it a date or a fixed offset')
    if _have_zones(values):
        return pa.array([None if value is None else value.isoformat() for value in values]), scalar('TIME WITH TIME ZONE')
    return from_array(pa.array(values, pa.time64('us')), hint)


def _from_uuids(values, _hint):
    return from_array(pa.array([None if value is None else value.bytes for value in values], pa.binary(16)), scalar('UUID'))


def _from_inner(values, hint):
    """For the values inside lists and dictionaries, whose integers stay integers in JSON (see json-documents.ts)."""
    values = untyped(without_missing(values, hint))
    array, column_type = from_objects(values, hint)
    if column_type.get('name') == 'DOUBLE' and ('hasIntegers' in hint or any(issubclass(each, int) for each in set(map(type, values)))):
        return array, {**column_type, 'hasIntegers': True}
    return array, column_type


def _lengths(values):
    return [None if value is None else len(value) for value in values]


def _from_lists(values, hint):
    items = [item for value in _present(values) for item in value]
    if hint['kind'] == 'map' and all(type(item) is list and len(item) == 2 for item in untyped(items)):
        return _from_entries(values, untyped(items), hint)  # Arrow gives a map as a list of pairs.
    return list_of(_lengths(values), _from_inner(items, hint.get('item', NULL)), hint)


def _from_entries(values, entries, hint):
    keys = from_objects([key for key, _ in entries], hint.get('key', NULL))
    return map_of(_lengths(values), keys, _from_inner([item for _, item in entries], hint.get('value', NULL)))


def _from_dicts(values, hint):
    hints = field_types(hint)
    names = list({key: None for value in _present(values) for key in value} or hints)
    if not names and hint['kind'] != 'map':
        return pa.array([None if value is None else '{}' for value in values]), {'kind': 'empty'}
    if hint['kind'] == 'map' or not all(isinstance(name, str) for name in names):
        return _from_entries(values, [entry for value in _present(values) for entry in value.items()], hint)
    present = _present(values)
    is_even = all(len(value) == len(names) for value in present)
    missing = None if is_even else {name: sum(name not in value for value in present) for name in names}
    fields = [_from_inner([None if value is None else value.get(name) for value in values], hints.get(name, NULL)) for name in names]
    return struct_of(names, fields, pa.array([value is None for value in values], pa.bool_()), hint, missing)


def _as(arrow_type):
    return lambda values, hint: from_array(pa.array(values, arrow_type), hint)


CONVERTERS = {
    bool: _as(pa.bool_()),
    int: _from_integers,
    str: _as(pa.large_string()),
    bytes: _as(pa.large_binary()),
    datetime: _from_datetimes,
    date: _as(pa.date32()),
    time: _from_times,
    timedelta: lambda values, hint: from_array(pa.array(values, pa.duration(time_unit(values))), hint),
    UUID: _from_uuids,
    list: _from_lists,
    dict: _from_dicts,
}
