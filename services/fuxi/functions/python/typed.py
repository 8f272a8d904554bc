"""Finds the Arrow type of a column of Python values. Only the values of NumPy and Arrow, and times, have more of a type than SQL keeps."""
from __future__ import annotations

import functools
from datetime import datetime, timedelta
from typing import Any

import pyarrow as pa

from .unify import AS_STORED, UNKNOWN, common_type


class Typed:
    """The plain copy of a value of NumPy or Arrow, with its type."""

    __slots__ = ('type', 'value')

    def __init__(self, value: object, arrow_type: pa.DataType) -> None:
        self.value = value
        self.type = arrow_type


def untyped(values: list[Any]) -> list[Any]:
    return [value.value if type(value) is Typed else value for value in values] if Typed in set(map(type, values)) else values


@functools.lru_cache(maxsize=1024)
def numpy_type(dtype: object, shape: tuple[int, ...]) -> pa.DataType:
    """A vector is a list, as in pyarrow. More dimensions are nested lists of fixed sizes, since `to_pylist` would flatten a tensor."""
    arrow_type = pa.from_numpy_dtype(dtype)
    for size in reversed(shape):
        arrow_type = pa.list_(arrow_type, size) if size > 0 and len(shape) > 1 else pa.list_(arrow_type)
    return arrow_type


def time_unit(values: list[Any]) -> str:
    """The timestamps and durations of pandas have nanoseconds."""
    if set(map(type, values)) <= {datetime, timedelta, type(None)}:
        return 'us'
    return 'ns' if any(getattr(value, 'nanosecond', 0) or getattr(value, 'nanoseconds', 0) for value in values) else 'us'


def type_of_values(values: list[Any], stored: pa.DataType) -> pa.DataType:
    """The values are snapshots that have been converted to the type `stored`."""
    classes = set(map(type, values)) - {type(None)}
    if not classes:
        return UNKNOWN
    if Typed in classes:
        found = {id(value.type): value.type for value in values if type(value) is Typed}
        return functools.reduce(common_type, found.values(), type_of_values([each for each in values if type(each) is not Typed], stored))
    if pa.types.is_list(stored):
        return pa.list_(type_of_values([item for value in _only(list, values) for item in value], stored.value_type))
    if pa.types.is_struct(stored):
        rows = _only(dict, values)
        return pa.struct({name: type_of_values([row.get(name) for row in rows], each) for name, each in _fields(stored)})
    if any(issubclass(each, datetime) for each in classes):
        return _type_of_times(_only(datetime, values))
    if any(issubclass(each, timedelta) for each in classes):
        return pa.duration(time_unit(values))
    return AS_STORED


def _only(kind: type, values: list[Any]) -> list[Any]:
    return [value for value in values if isinstance(value, kind)]


def _fields(struct: pa.DataType) -> list[tuple[str, pa.DataType]]:
    return [(field.name, field.type) for field in struct]


def _type_of_times(times: list[datetime]) -> pa.DataType:
    if times[0].tzinfo is None:
        return AS_STORED
    try:
        zones = {pa.scalar(each).type.tz for each in {repr(each.tzinfo): each for each in times}.values()}
    except (ValueError, TypeError, NotImplementedError):
        zones = set()
    return pa.timestamp(time_unit(times), zones.pop() if len(zones) == 1 and _is_zone(*zones) else 'UTC')


def _is_zone(name: str) -> bool:
    """Arrow names a zone of an unknown class by its `tzname`, which can be any text."""
    try:
        pa.scalar(0, pa.timestamp('s', name)).as_py()
    except (ValueError, LookupError):
        return False
    return True
