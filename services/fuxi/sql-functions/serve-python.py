"""
Runs a user-defined SQL function. Reads requests from file descriptor 3 and responds on 4, as JSON with a four-byte length prefix. The first
message carries the source. Later messages carry arguments, one list per parameter.
"""
import datetime
import decimal
import io
import json
import os
import struct
import sys
import textwrap
import traceback

READ = {
    'bigint': int,
    'double': float,
    'decimal': decimal.Decimal,
    'date': datetime.date.fromisoformat,
    'timestamp': datetime.datetime.fromisoformat,
}


def write_double(value):
    number = float(value)
    if number != value and number == number:
        raise ValueError
    # JSON can't represent NaN and infinities.
    return number if abs(number) < float('inf') else {'nan': 'NaN', 'inf': 'Infinity', '-inf': '-Infinity'}[str(number)]


# Accepted Python types and the encoder for each result type. A bool is also an int, but `call` refuses it as a number.
WRITE = {
    'text': (str, str),
    'boolean': (bool, bool),
    'integer': (int, str),
    'bigint': (int, str),
    'double': ((float, int), write_double),
    'decimal': ((decimal.Decimal, int), lambda value: format(decimal.Decimal(value), 'f')),
    'date': (datetime.date, str),
    'timestamp': (datetime.datetime, str),
}


def receive():
    def read(length):
        parts = []
        while length > 0:
            part = os.read(3, length)
            if not part:
                os._exit(0)  # threads of the function may still run
            parts.append(part)
            length -= len(part)
        return b''.join(parts)

    return json.loads(read(struct.unpack('<I', read(4))[0]))


def send(answer):
    answer['printed'] = printed.getvalue()
    printed.seek(0)
    printed.truncate()
    text = json.dumps(answer).encode()
    rest = memoryview(struct.pack('<I', len(text)) + text)
    while rest:
        rest = rest[os.write(4, rest):]


def load(definition):
    file = definition['name'] + '.py'
    scope = {'__name__': definition['name']}
    exec(compile(textwrap.dedent(definition['program']), file, 'exec'), scope)
    for name, value in scope.items():
        if name.lower() == definition['name'] and callable(value):
            return value
    raise NameError('the program defines no function ' + definition['name'])


def call(function, definition, columns, rows):
    for i, kind in enumerate(definition['parameters']):
        read = READ.get(kind)
        if read:
            columns[i] = [None if value is None else read(value) for value in columns[i]]
    types, write = WRITE[definition['returns']]
    is_boolean = definition['returns'] == 'boolean'
    is_strict = definition['isStrict']
    values = []
    for arguments in zip(*columns) if columns else [()] * rows:
        value = None if is_strict and None in arguments else function(*arguments)
        if value is not None:
            try:
                if not isinstance(value, types) or isinstance(value, bool) != is_boolean:
                    raise ValueError
                value = write(value)
            except (ValueError, OverflowError):
                return {'wrong': '%.200r (%s)' % (value, type(value).__name__)}
        values.append(value)
    return {'values': values}


def explain(error, definition):
    """The error's message, with the line of the user's source that raised it."""
    file = definition['name'] + '.py'
    lines = [frame.lineno for frame in traceback.extract_tb(error.__traceback__) if frame.filename == file]
    if isinstance(error, SyntaxError) and error.filename == file:
        lines, error = [error.lineno], SyntaxError(error.msg)
    message = ''.join(traceback.format_exception_only(type(error), error)).strip()
    return message + (' (line %d)' % lines[-1] if lines else '')


# The function's stdout and stderr belong in the log. They are sent with the responses, because the parent drains no other pipe while it waits.
printed = sys.stdout = sys.stderr = io.StringIO()
definition = receive()
function = None
while True:
    try:
        if function is None:
            function = load(definition)
            answer = {}
        else:
            message = receive()
            answer = call(function, definition, message['columns'], message['rows'])
    except BaseException as error:
        answer = {'error': explain(error, definition)}
    send(answer)
