"""Compares and merges the Arrow types that the batches of a column had before they were stored."""
from __future__ import annotations

import pyarrow as pa
from pyarrow import types

from .intervals import UNIT_NANOS

# Two markers, which can stand at any depth of a type. No table holds a union, so they are never a real type.
# The values have no other type than their stored one: they were plain Python values, or their batches disagree.
AS_STORED = pa.sparse_union([])
# There were no Python values, as in empty lists.
UNKNOWN = pa.dense_union([])

VARIABLE_LISTS = {
    pa.ListType: pa.list_,
    pa.LargeListType: pa.large_list,
    pa.ListViewType: pa.list_view,
    pa.LargeListViewType: pa.large_list_view,
}
LIST_TYPES = (*VARIABLE_LISTS, pa.FixedSizeListType)


def is_marker(arrow_type: pa.DataType) -> bool:
    return bool(types.is_union(arrow_type))


def with_items(list_type: pa.DataType, item_type: pa.DataType) -> pa.DataType:
    field = list_type.value_field.with_type(item_type)
    return pa.list_(field, list_type.list_size) if types.is_fixed_size_list(list_type) else VARIABLE_LISTS[type(list_type)](field)


def is_as_stored(original: pa.DataType, stored: pa.DataType) -> bool:
    if is_marker(original) or original == stored:
        return True
    if original.id != stored.id or original.num_fields != stored.num_fields or not (types.is_list(stored) or types.is_struct(stored)):
        return False
    fields = [(original.field(index), stored.field(index)) for index in range(stored.num_fields)]
    return all(a.nullable and is_as_stored(a.type, b.type) for a, b in fields)


def common_type(a: pa.DataType, b: pa.DataType) -> pa.DataType:
    """A type that holds the values of both."""
    if a == b or b == UNKNOWN or types.is_null(b):
        return a
    if a == UNKNOWN or types.is_null(a):
        return b
    if types.is_dictionary(a) and types.is_dictionary(b) and a.value_type == b.value_type:
        return pa.dictionary(max(a.index_type, b.index_type, key=lambda each: each.bit_width), a.value_type, a.ordered and b.ordered)
    # The unit of Python's values depends on whether one of them has nanoseconds.
    if a.id == b.id and (types.is_duration(a) or types.is_timestamp(a) and a.tz == b.tz):
        return min(a, b, key=lambda each: UNIT_NANOS[each.unit])
    if type(a) in LIST_TYPES and type(b) in LIST_TYPES:
        item = common_type(a.value_type, b.value_type)
        return with_items(a, item) if with_items(a, item) == with_items(b, item) else pa.list_(item)
    if types.is_struct(a) and types.is_struct(b):
        fields = {field.name: field.type for field in a}
        return pa.struct({**fields, **{field.name: common_type(fields.get(field.name, UNKNOWN), field.type) for field in b}})
    return AS_STORED
