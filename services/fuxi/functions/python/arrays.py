"""
Converts the Arrow arrays that a function returns to their stored types. The `hint` is the column's type in earlier rows or in the input. It restores
the types that Arrow lacks, such as an enum, if all values fit.
"""
import json
import re

import pyarrow as pa
import pyarrow.compute as pc
from pyarrow import types

from . import intervals
from .unify import LIST_TYPES
from .columns import DECIMAL_WIDTH_MAX, HUGE_INTEGER, NATIVE, NULL, UHUGEINT_END, WIDE_INTEGER, Unsupported
from .columns import exact_text, field_types, list_of, map_of, nulls, scalar, stored_type, struct_of, try_cast

# The valid texts of the types that are stored as text, as regular expressions by type. The runner supplies them.
TEXT_PATTERNS = {}
NAMES = {arrow_type: name for name, arrow_type in NATIVE.items()}
TIMESTAMP_UNITS = {'TIMESTAMP_S': 's', 'TIMESTAMP_MS': 'ms', 'TIMESTAMP': 'us', 'TIMESTAMP_NS': 'ns'}
EQUIVALENTS = {
    pa.large_string(): pa.string(),
    pa.string_view(): pa.string(),
    pa.large_binary(): pa.binary(),
    pa.binary_view(): pa.binary(),
    pa.float16(): pa.float32(),
    pa.date64(): pa.date32(),
    pa.time32('s'): pa.time64('us'),
    pa.time32('ms'): pa.time64('us'),
}


def from_array(array, hint):
    """Returns the stored array and its column type."""
    arrow_type = array.type
    if types.is_null(arrow_type):
        return nulls(len(array), hint)
    if isinstance(arrow_type, pa.BaseExtensionType):
        return _from_extension(array, hint)
    if types.is_dictionary(arrow_type):
        return from_array(array.dictionary_decode(), hint)
    if types.is_run_end_encoded(arrow_type):
        return from_array(pc.run_end_decode(array), hint)
    if types.is_map(arrow_type):
        entries = pa.Array.from_buffers(pa.list_(array.values.type), len(array), array.buffers()[:2], offset=array.offset, children=[array.values])
        keys, values = _items(entries).flatten()
        lengths = entries.value_lengths().to_pylist()
        return map_of(lengths, from_array(keys, hint.get('key', NULL)), from_array(values, hint.get('value', NULL)))
    if isinstance(arrow_type, LIST_TYPES):
        return list_of(array.value_lengths().to_pylist(), from_array(_items(array), hint.get('item', NULL)), hint)
    if types.is_struct(arrow_type) and arrow_type.num_fields > 0:
        names, hints = [field.name for field in arrow_type], field_types(hint)
        return struct_of(names, [from_array(field, hints.get(name, NULL)) for name, field in zip(names, array.flatten())], array.is_null(), hint)
    if types.is_fixed_size_binary(arrow_type):
        array = array.cast(pa.binary())
    elif arrow_type in EQUIVALENTS:
        array = array.cast(EQUIVALENTS[arrow_type])
    return _restore_hint(array, hint) or _from_scalars(array)


def _items(lists):
    """Without items, `flatten` fails for extension types."""
    return lists.flatten() if pc.sum(lists.value_lengths()).as_py() else lists.values[:0]


def _from_extension(array, hint):
    extension = array.type.extension_name
    if extension == 'arrow.bool8':
        return from_array(array.storage.cast(pa.bool_()), hint)
    if extension == 'pandas.period':  # Its storage is a number that means nothing in SQL.
        starts = pa.array(array.type.to_pandas_dtype().__from_arrow__(array).to_timestamp())
        return from_array(starts, scalar('TIMESTAMP'))
    name = {'arrow.uuid': 'UUID', 'arrow.json': 'JSON'}.get(extension)
    if name is None:
        return from_array(array.storage, hint)
    stored = stored_type(scalar(name))
    return pa.ExtensionArray.from_storage(stored, array.storage.cast(stored.storage_type)), scalar(name)


def _restore_hint(array, hint):
    arrow_type, name = array.type, hint.get('name')
    restored = None
    if types.is_string(arrow_type) and (is_valid := _text_check(hint)):
        restored = array if all(map(is_valid, array.drop_null().unique().to_pylist())) else None
    elif name == 'UUID' and types.is_binary(arrow_type):
        restored = try_cast(array, pa.binary(16))
    elif name == 'HUGEINT' and (types.is_integer(arrow_type) or arrow_type == HUGE_INTEGER):
        restored = array.cast(HUGE_INTEGER)
    elif name == 'UHUGEINT' and (types.is_integer(arrow_type) or arrow_type in (HUGE_INTEGER, WIDE_INTEGER)):
        restored = array if all(0 <= value < UHUGEINT_END for value in array.drop_null().to_pylist()) else None
    elif name in TIMESTAMP_UNITS and types.is_timestamp(arrow_type) and arrow_type.tz is None:
        restored = try_cast(array, pa.timestamp(TIMESTAMP_UNITS[name]))
    elif name in ('TIME', 'TIME_NS') and types.is_time(arrow_type):
        restored = array
    stored = None if restored is None else try_cast(restored, stored_type(hint))
    return None if stored is None else (stored, hint)


def _text_check(hint):
    if hint['kind'] == 'enum':
        return set(hint['values']).__contains__
    if hint.get('name') == 'JSON':
        return _is_json
    pattern = TEXT_PATTERNS.get(hint.get('name'))
    return pattern and re.compile(pattern, re.ASCII).fullmatch


def _is_json(text):
    try:
        json.loads(text)
        return True
    except ValueError:
        return False


def _from_scalars(array):
    arrow_type = array.type
    if arrow_type in NAMES:
        return array, scalar(NAMES[arrow_type])
    if types.is_decimal(arrow_type):
        scale = max(0, arrow_type.scale)
        column_type = {'kind': 'decimal', 'width': min(DECIMAL_WIDTH_MAX, max(arrow_type.precision, scale)), 'scale': scale}
        stored = try_cast(array, stored_type(column_type)) if scale <= DECIMAL_WIDTH_MAX else None
        if stored is None:
            raise Unsupported(f'the type {arrow_type}, but a decimal has at most {DECIMAL_WIDTH_MAX} digits; round it, or cast it to string')
        return stored, column_type
    if types.is_timestamp(arrow_type):
        name = 'TIMESTAMP' if arrow_type.tz is None else 'TIMESTAMP WITH TIME ZONE'
        if (stored := try_cast(array, NATIVE[name])) is not None:
            return stored, scalar(name)
        if arrow_type.unit != 'ns':
            raise Unsupported(f'the type {arrow_type}, with values beyond the range of microseconds; cast them to string')
        return pc.binary_join_element_wise(array.cast(pa.timestamp('ns')).cast(pa.string()), '+00', ''), exact_text(name)
    if types.is_duration(arrow_type) or types.is_interval(arrow_type):
        texts, has_nanoseconds = intervals.to_texts(array)
        return texts, exact_text('INTERVAL') if has_nanoseconds else scalar('INTERVAL')
    raise Unsupported(f'the type {arrow_type}, which SQL lacks; cast it, for example to string')
