"""Converts the objects for which Python or their library defines a dictionary of fields."""
from __future__ import annotations

import dataclasses
import sys
from typing import Any


def fields_of(value: Any) -> dict[str, Any] | None:  # noqa: ANN401
    """The fields of an instance of a dataclass, of attrs or of pydantic. None for any other value."""
    pydantic, attrs = sys.modules.get('pydantic'), sys.modules.get('attr')
    if pydantic and isinstance(value, pydantic.BaseModel):
        dumped = value.model_dump() if hasattr(value, 'model_dump') else value.dict()
        return dumped if isinstance(dumped, dict) else None
    if dataclasses.is_dataclass(type(value)):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if attrs and hasattr(type(value), '__attrs_attrs__'):
        return dict(attrs.asdict(value, recurse=False))
    return None


def as_row(value: Any) -> object:  # noqa: ANN401
    """A named tuple is a row too, as in pandas. Inside a row it is a list, as in JSON and Arrow."""
    if isinstance(value, tuple) and hasattr(value, '_asdict'):
        return value._asdict()
    fields = fields_of(value)
    return value if fields is None else fields
