"""Converts a stored array back to the Arrow type that a function returned. It is the inverse of arrays.py."""
from __future__ import annotations

from collections.abc import Mapping

import pyarrow as pa
from pyarrow import types

from . import intervals
from .unify import LIST_TYPES, is_marker, with_items
from .categories import Categories, Path, positions, storage_of


def restore(array: pa.Array, target: pa.DataType, categories: Mapping[Path, Categories], path: Path = ()) -> pa.Array:
    """Raises ValueError if the values don't fit. The array must not be a slice."""
    if is_marker(target) or array.type == target:
        return array
    if isinstance(target, pa.BaseExtensionType):
        if target.extension_name == 'pandas.period' and types.is_timestamp(array.type):
            return pa.array(array.to_pandas().dt.to_period(target.freq))
        return pa.ExtensionArray.from_storage(target, restore(array, target.storage_type, categories, path))
    array = storage_of(array)
    if types.is_dictionary(target):
        return _encode(restore(array, target.value_type, {}), target, categories.get(path))
    if types.is_run_end_encoded(target):
        ends = pa.array(range(1, len(array) + 1), target.run_end_type)
        return pa.RunEndEncodedArray.from_arrays(ends, restore(array, target.value_type, categories, path))
    if types.is_map(target) and types.is_map(array.type):
        keys = restore(array.keys, target.key_type, categories, (*path, target.key_field.name))
        items = restore(array.items, target.item_type, categories, (*path, target.item_field.name))
        fields = [target.key_field.with_type(keys.type), target.item_field.with_type(items.type)]
        return _with_values(array, pa.map_(*fields, target.keys_sorted), pa.StructArray.from_arrays([keys, items], fields=fields))
    if type(target) in LIST_TYPES and not types.is_list(array.type) and array.null_count == len(array):
        array = pa.nulls(len(array), pa.list_(array.type))  # An empty matrix has not shown its depth.
    if type(target) in LIST_TYPES and types.is_list(array.type):
        lists = _as_lists(array, with_items(target, array.type.value_type))
        items = restore(lists.values, target.value_type, categories, path)
        return _with_values(lists, with_items(target, items.type), items)
    if types.is_struct(target) and types.is_struct(array.type):
        originals = {field.name: field for field in target}
        fields = [originals.get(field.name, field) for field in array.type]
        children = [restore(child, field.type, categories, (*path, field.name)) for field, child in zip(fields, array.flatten())]
        fields = [field.with_type(child.type) for field, child in zip(fields, children)]
        return pa.StructArray.from_arrays(children, fields=fields, mask=array.is_null())
    return _restore_scalars(array, target)


def _restore_scalars(array: pa.Array, target: pa.DataType) -> pa.Array:
    # Without pandas, the type of a period is that of its number.
    if target.num_fields > 0 or types.is_timestamp(array.type) and types.is_integer(target):
        raise ValueError(f'{array.type} is not a stored form of {target}')
    if array.null_count == len(array):
        return pa.nulls(len(array), target)
    if types.is_duration(target) or types.is_interval(target):
        return intervals.from_texts(array, target)
    return array.cast(target)


def _as_lists(array: pa.Array, target: pa.DataType) -> pa.Array:
    if types.is_fixed_size_list(target) and array.null_count > 0:
        # A cast fills null lists with empty texts and zeros, which may be no values of the original type.
        lists, filler = array.cast(target), pa.nulls(target.list_size, target.value_type)
        return _with_values(lists, target, pa.concat_arrays([row.values if row.is_valid else filler for row in array]))
    if not isinstance(target, (pa.ListViewType, pa.LargeListViewType)):
        return array.cast(target)
    kind, width = (pa.ListViewArray, pa.int32()) if types.is_list_view(target) else (pa.LargeListViewArray, pa.int64())
    offsets, sizes = array.offsets[:-1].cast(width), array.value_lengths().fill_null(0).cast(width)
    return kind.from_arrays(offsets, sizes, array.values, mask=array.is_null())


def _with_values(lists: pa.Array, target: pa.DataType, values: pa.Array) -> pa.Array:
    return pa.Array.from_buffers(target, len(lists), lists.buffers()[: target.num_buffers], offset=lists.offset, children=[values])


def _encode(values: pa.Array, target: pa.DataType, categories: Categories | None) -> pa.Array:
    dictionary, has_order = categories.joined() if categories else (values[:0], True)
    indices = positions(values, dictionary)
    if indices.null_count > values.null_count:
        raise ValueError('a value is not among the categories')
    # The union of several batches may need wider indices.
    widths = (target.index_type, pa.int16(), pa.int32())
    index_type = next(each for each in widths if len(dictionary) <= 2 ** (each.bit_width - types.is_signed_integer(each)))
    return pa.DictionaryArray.from_arrays(indices.cast(index_type), dictionary, ordered=target.ordered and has_order)
