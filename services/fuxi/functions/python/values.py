"""Converts the values of `forEach` that come from a task's row to Python's types. Each scalar arrives as text (see json-rows.ts)."""
import re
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
    decoded = dict(values)
    for column in columns or []:
        name = column['name']
        try:
            decoded[name] = _decode(values[name], column['type'])
        except ValueError:
            raise Refusal(f'Python has no value for {values[name]} in the column "{name}" of "forEach"; cast it to VARCHAR') from None
    return decoded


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
