"""
Converts the values of `forEach` to Python's types. Each scalar of a task's row arrives as text (see json-rows.ts). Values from the document may have
literals (see number-literals.ts).
"""
import re
from contextlib import suppress
from datetime import date, datetime, time
from decimal import Decimal
from uuid import UUID

from .failures import Refusal


def _iso(text):
    """Before Python 3.11, `fromisoformat` needs six digits of a fraction and the minutes of an offset."""
    text = re.sub(r'\.\d+', lambda fraction: fraction[0].ljust(7, '0'), text).replace('Z', '+00')
    return re.sub(r'([+-]\d\d)$', r'\1:00', text) if ':' in text else text


DECODERS = [
    (r'U?(\w*INT|INTEGER)|BIGNUM', int),
    ('FLOAT|DOUBLE', float),
    ('BOOLEAN', lambda text: text == 'true'),
    ('UUID', UUID),
    ('DATE', date.fromisoformat),
    ('TIME', lambda text: time.fromisoformat(_iso(text))),
    ('TIMESTAMP.*', lambda text: datetime.fromisoformat(_iso(text))),
]


def decode_values(values, columns):
    if not columns:
        return _decode_literals(values)
    decoded = {}
    for column in columns:
        name = column['name']
        try:
            decoded[name] = _decode(values[name], column['type'])
        except ValueError:
            raise Refusal(f'Python has no value for {values[name]} in the column "{name}" of "forEach"; cast it to VARCHAR') from None
    return decoded


def _decode_literals(value):
    if isinstance(value, list):
        return [_decode_literals(item) for item in value]
    if not isinstance(value, dict):
        return value
    text = value.get('$number')
    if len(value) == 1 and isinstance(text, str):
        with suppress(ValueError):
            return int(text, 0 if text.startswith(('0x', '0o')) else 10)
        with suppress(ValueError):
            return float(text)
    return {name: _decode_literals(field) for name, field in value.items()}


def _decode(value, column_type):
    kind = column_type['kind']
    if value is None:
        return None
    if kind == 'list':
        return [_decode(item, column_type['item']) for item in value]
    if kind == 'map':
        return {entry['f0']: _decode(entry['f1'], column_type['value']) for entry in value}
    if kind == 'struct':
        return {field['name']: _decode(value[f'f{index}'], field['type']) for index, field in enumerate(column_type['fields'])}
    if kind == 'decimal':
        return Decimal(value)
    return next((decode for pattern, decode in DECODERS if re.fullmatch(pattern, column_type.get('name', ''))), str)(value)
