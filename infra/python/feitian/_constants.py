"""Writes Python's values and names as SQL."""

from __future__ import annotations

import datetime
import decimal
import uuid


def name_sql(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def table_sql(name: str) -> str:
    return ".".join(name_sql(part) for part in name.split("."))


def _has_nanoseconds(value: object) -> bool:
    """Whether this is a time of pandas that has them."""
    return any(getattr(value, name, None) for name in ("nanosecond", "nanoseconds"))


def constant_sql(value: object) -> str:
    if value is None or type(value).__name__ in ("NAType", "NaTType"):
        return "null"
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, str):
        return "(" + " || chr(0) || ".join(map(constant_sql, value.split("\0"))) + ")" if "\0" in value else "'" + value.replace("'", "''") + "'"
    if isinstance(value, int):
        return f"({value:d})" if value < 0 else f"{value:d}"
    if isinstance(value, float):
        return f"cast('{float(value)!r}' as double)"
    if isinstance(value, decimal.Decimal):
        return f"({value:f})" if value.is_finite() else constant_sql(float(value))
    if isinstance(value, (datetime.datetime, datetime.timedelta)) and _has_nanoseconds(value):
        if not isinstance(value, datetime.datetime) or value.tzinfo:
            raise ValueError(f"SQL would cut off the nanoseconds of {value!r}; round it first")
        return f"timestamp_ns '{value.isoformat(' ')}'"
    if isinstance(value, datetime.datetime):
        return f"{'timestamp' if value.tzinfo is None else 'timestamptz'} '{value.isoformat(' ')}'"
    if isinstance(value, datetime.date):
        return f"date '{value.isoformat()}'"
    if isinstance(value, datetime.time):
        return f"{'time' if value.tzinfo is None else 'timetz'} '{value.isoformat()}'"
    if isinstance(value, datetime.timedelta):
        return f"(to_days({value.days}) + to_microseconds({value.seconds * 1_000_000 + value.microseconds}))"
    if isinstance(value, bytes):
        return f"unhex('{value.hex()}')"
    if isinstance(value, uuid.UUID):
        return f"uuid '{value}'"
    if isinstance(value, (list, tuple, set, frozenset, range)):
        return "[" + ", ".join(map(constant_sql, value)) + "]"
    # NumPy would give a time in nanoseconds as an integer.
    if getattr(getattr(value, "dtype", None), "kind", "") in ("M", "m") and hasattr(value, "astype") and not hasattr(value, "index"):
        rounded = value.astype(f"{value.dtype.kind}8[us]")  # type: ignore[attr-defined]
        if not ((rounded != value) & (rounded == rounded)).any():
            return constant_sql(rounded.tolist())
        if value.dtype.str[1:] != "M8[ns]":  # type: ignore[attr-defined]
            raise ValueError(f"SQL would cut off the nanoseconds of {value!r}; round it first")
        return constant_sql(list(value)) if value.ndim else f"timestamp_ns '{value}'"  # type: ignore[attr-defined,call-overload]
    for method in ("to_pylist", "to_list", "tolist"):
        if hasattr(value, method):
            return constant_sql(getattr(value, method)())
    raise TypeError(f"SQL has no constant for a {type(value).__name__}")
