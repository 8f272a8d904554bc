"""Column types, as the trees of services/base/column-type.ts, and the Arrow types in which a task's table stores them."""
import itertools

import pyarrow as pa

NULL = {'kind': 'null'}
DECIMAL_WIDTH_MAX = 38
INTEGERS = {
    'TINYINT': pa.int8(),
    'SMALLINT': pa.int16(),
    'INTEGER': pa.int32(),
    'BIGINT': pa.int64(),
    'UTINYINT': pa.uint8(),
    'USMALLINT': pa.uint16(),
    'UINTEGER': pa.uint32(),
    'UBIGINT': pa.uint64(),
}
NATIVE = {
    **INTEGERS,
    'BOOLEAN': pa.bool_(),
    'FLOAT': pa.float32(),
    'DOUBLE': pa.float64(),
    'VARCHAR': pa.string(),
    'BLOB': pa.binary(),
    'DATE': pa.date32(),
    'TIME': pa.time64('us'),
    'TIME_NS': pa.time64('ns'),
    'TIMESTAMP': pa.timestamp('us'),
    'TIMESTAMP_NS': pa.timestamp('ns'),
    'TIMESTAMP WITH TIME ZONE': pa.timestamp('us', 'UTC'),
}
HUGE_INTEGER = pa.decimal128(DECIMAL_WIDTH_MAX, 0)
# It holds every UHUGEINT. Files have text in its place, because DuckDB would read it as a double.
WIDE_INTEGER = pa.decimal256(DECIMAL_WIDTH_MAX + 1, 0)
UHUGEINT_END = 2**128
STORED = {**NATIVE, 'HUGEINT': HUGE_INTEGER, 'UHUGEINT': pa.string(), 'TIMESTAMP_S': pa.timestamp('us'), 'TIMESTAMP_MS': pa.timestamp('us')}
# The first version that reads and writes UUID and JSON in Parquet.
EXTENSIONS_VERSION_MIN = 21


class Unsupported(Exception):
    """Describes values that no column can hold. The message completes "the column has …"."""


def scalar(name):
    return {'kind': 'scalar', 'name': name}


def exact_text(name):
    """Text in the place of a type of SQL that would round nanoseconds."""
    return {**scalar('VARCHAR'), 'standsFor': name}


def leaves_of(column_type):
    inner = [column_type[key] for key in ('item', 'key', 'value') if key in column_type] or field_types(column_type).values()
    return [leaf for each in inner for leaf in leaves_of(each)] or [column_type]


def stored_type(column_type, uhugeint=STORED['UHUGEINT']):
    """`uhugeint` is the Arrow type for each UHUGEINT in it."""
    kind, name = column_type['kind'], column_type.get('name')
    if kind == 'decimal':
        return pa.decimal128(column_type['width'], column_type['scale'])
    if kind == 'list':
        return pa.list_(stored_type(column_type['item'], uhugeint))
    if kind == 'map':
        return pa.map_(stored_type(column_type['key'], uhugeint), stored_type(column_type['value'], uhugeint))
    if kind == 'struct':
        return pa.struct([(field['name'], stored_type(field['type'], uhugeint)) for field in column_type['fields']])
    if name == 'UHUGEINT':
        return uhugeint
    if name not in ('UUID', 'JSON'):
        return STORED.get(name, pa.string())
    if int(pa.__version__.split('.')[0]) < EXTENSIONS_VERSION_MIN:
        raise Unsupported(f'the type {name}, which needs pyarrow {EXTENSIONS_VERSION_MIN} or newer; require that, or cast it to VARCHAR')
    return pa.uuid() if name == 'UUID' else pa.json_()


def nulls(count, column_type):
    return pa.nulls(count, stored_type(column_type)), column_type


def try_cast(array, arrow_type):
    """Returns None if a value would change."""
    try:
        return array.cast(arrow_type)
    except (pa.ArrowInvalid, pa.ArrowNotImplementedError):
        return None


def field_types(hint):
    return {field['name']: field['type'] for field in hint.get('fields', ())}


def _offsets_and_mask(lengths):
    offsets = pa.array(itertools.accumulate((length or 0 for length in lengths), initial=0), pa.int32())
    return offsets, pa.array([length is None for length in lengths], pa.bool_())


# The following functions take and return typed arrays: pairs of an array in its stored type and its column type.


def list_of(lengths, items, hint):
    """`lengths` has None for a null list."""
    offsets, mask = _offsets_and_mask(lengths)
    column_type = {'kind': 'list', 'item': items[1]}
    if 'size' in hint and set(lengths) <= {hint['size'], None}:
        column_type['size'] = hint['size']
    return pa.ListArray.from_arrays(offsets, items[0], mask=mask), column_type


def map_of(lengths, keys, values):
    if keys[0].null_count:
        raise Unsupported('a map with the key None; remove that entry')
    offsets, mask = _offsets_and_mask(lengths)
    return pa.MapArray.from_arrays(offsets, keys[0], values[0], mask=mask), {'kind': 'map', 'key': keys[1], 'value': values[1]}


def shown_type(array, column_type):
    """The type without the parts that have no value, such as the items of empty lists. Their type is often a library's default, such as a float."""
    if array.null_count == len(array):
        return NULL
    if column_type['kind'] == 'list':
        return {**column_type, 'item': shown_type(array.flatten(), column_type['item'])}
    if column_type['kind'] == 'struct':
        fields = zip(column_type['fields'], array.flatten())
        return {**column_type, 'fields': [{**field, 'type': shown_type(values, field['type'])} for field, values in fields]}
    return column_type


def struct_of(names, fields, mask, hint, missing=None):
    """`missing` counts, by name, the dictionaries that lack the key. The marks of earlier rows stay, so that no new segment begins."""
    if '' in names or len({name.lower() for name in names}) < len(names):
        raise Unsupported(f'the keys {names}, but SQL needs names that are not empty and differ in more than case; rename them')
    earlier = {field['name']: field for field in hint.get('fields', ())}
    column_type = {'kind': 'struct', 'fields': []}
    for name, (array, field_type) in zip(names, fields):
        lacking = missing[name] if missing else 0
        marks = {'isMissing': lacking > 0, 'hasNull': array.null_count > mask.true_count + lacking}
        marks = {mark: True for mark, is_set in marks.items() if is_set or mark in earlier.get(name, ())}
        column_type['fields'].append({'name': name, 'type': field_type, **marks})
    return pa.StructArray.from_arrays([field[0] for field in fields], names, mask=mask), column_type
